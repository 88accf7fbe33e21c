// The configs of a topic, a group or a broker.
import { actionButton, changeConfig } from "./actions.js";
import { get, live } from "./api.js";
import { badge, currentParams, empty, filterBox, h, name, setting, table } from "./dom.js";

/** Apache Kafka's descriptions contain HTML. */
function description(row) {
  return row.description && h("small", { class: "about" }, name(row.description.replace(/<\/?[a-z][^>]*>/g, "").replace(/\s+/g, " ")));
}

function isUnset({ source }) {
  return source === "default" || source === "not set";
}

export function configs(kind, resource) {
  const change = (row) => actionButton("Change", () => changeConfig(kind, resource, row), { class: "small", "aria-label": `Change ${row.config}` });
  const columns = [
    { title: "Config", cell: (row) => [name(row.config), " ", description(row)] },
    { title: "Value", cell: (row) => setting(row.config, row.value) },
    { title: "Source", isMinor: true, cell: (row) => badge(isUnset(row) ? "" : "info", row.source) },
    { title: "", isNumber: true, cell: (row) => !row.is_read_only && change(row) },
  ];
  const render = ({ rows }) => {
    const shown = rows.filter((row) => row.config.includes(currentParams().q?.trim().toLowerCase() ?? ""));
    shown.sort((a, b) => isUnset(a) - isUnset(b));
    return shown.length ? table("Configs", columns, shown) : empty("No config matches.");
  };
  const region = live(() => get("configs", { kind, name: resource }), render);
  return [h("div", { class: "toolbar" }, filterBox("Filter configs", region)), region];
}
