// The list of ACLs.
import { get, live } from "./api.js";
import { badge, currentParams, empty, filterBox, h, heading, name, notice, pager, table } from "./dom.js";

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
  const toolbar = h("div", { class: "toolbar" });
  const region = live(load, (data) => {
    toolbar.hidden = Boolean(data.lacks_authorizer);
    if (data.lacks_authorizer) return notice("info", "This cluster has no authorizer", "Every client that can connect may do everything. ACLs need authorizer.class.name.");
    return data.total === "0" ? nothing() : [table("ACLs", COLUMNS, data.rows), pager(data)];
  });
  toolbar.append(filterBox("Filter by principal or name", region));
  return [heading(null, "ACLs"), toolbar, region];
}
