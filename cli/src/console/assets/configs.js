// The configs of a topic, a group or a broker.
import { actionButton, changeConfig } from "./actions.js";
import { get, live } from "./api.js";
import { badge, currentParams, empty, filterBox, h, name, table } from "./dom.js";
import { bytes, duration } from "./format.js";

const UNIT_MS = new Map([["ms", 1], ["seconds", 1000], ["minutes", 60_000], ["hours", 3_600_000]]);

/** Returns a time or a size in a readable unit, or null. The last word of a config's name is its unit. */
function readable({ config, value }) {
  const unit = config.split(".").at(-1);
  if (!UNIT_MS.has(unit) && unit !== "bytes") return null;
  if (value === "9223372036854775807" || (value === "-1" && /retention\.\w+$/.test(config))) return "no limit";
  if (!/^\d+$/.test(value)) return null;
  if (unit === "bytes") return bytes(value);
  const ms = value * UNIT_MS.get(unit);
  return ms < 60_000 ? `${ms / 1000} s` : duration(ms);
}

/** Apache Kafka's descriptions contain HTML. */
function description(row) {
  return row.description && h("small", { class: "about" }, name(row.description.replace(/<\/?[a-z][^>]*>/g, "").replace(/\s+/g, " ")));
}

export function configs(kind, resource) {
  const change = (row) => actionButton("Change", () => changeConfig(kind, resource, row), { class: "small", "aria-label": `Change ${row.config}` });
  const columns = [
    { title: "Config", cell: (row) => [name(row.config), " ", description(row)] },
    { title: "Value", cell: (row) => (row.value == null ? null : [name(row.value), readable(row) && h("small", { class: "about" }, readable(row))]) },
    { title: "Source", isMinor: true, cell: (row) => badge(row.source === "default" ? "" : "info", row.source) },
    { title: "", isNumber: true, cell: (row) => !row.is_read_only && change(row) },
  ];
  const render = ({ rows }) => {
    const shown = rows.filter((row) => row.config.includes(currentParams().q?.trim().toLowerCase() ?? ""));
    shown.sort((a, b) => (a.source === "default") - (b.source === "default"));
    return shown.length ? table("Configs", columns, shown) : empty("No config matches.");
  };
  const region = live(() => get("configs", { kind, name: resource }), render);
  return [h("div", { class: "toolbar" }, filterBox("Filter configs", region)), region];
}
