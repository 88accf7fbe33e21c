// The list of ACLs.
import { get, live } from "./api.js";
import { badge, currentParams, empty, filterBox, h, heading, name, pager, table } from "./dom.js";

const COLUMNS = [
  { title: "Principal", cell: (row) => name(row.principal) },
  { title: "Permission", cell: (row) => badge(row.permission === "Allow" ? "good" : "bad", row.permission) },
  { title: "Operation", cell: (row) => row.operation },
  { title: "Resource", cell: (row) => row.resource },
  { title: "Name", cell: (row) => [name(row.name), row.pattern === "Prefixed" && [" ", badge("", "prefix")]] },
  { title: "Host", cell: (row) => name(row.host) },
];

export function acls() {
  const load = () => get("acls", { q: currentParams().q, page: currentParams().page });
  const nothing = () => empty(currentParams().q ? "No ACL matches." : "The cluster has no ACLs.");
  const region = live(load, (data) => (data.total === "0" ? nothing() : [table("ACLs", COLUMNS, data.rows), pager(data)]));
  return [heading(null, "ACLs"), h("div", { class: "toolbar" }, filterBox("Filter by principal or name", region)), region];
}
