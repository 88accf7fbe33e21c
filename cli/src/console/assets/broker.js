// The page of one broker.
import { get, live } from "./api.js";
import { configs } from "./configs.js";
import { h, heading, link, name, section, stats, table } from "./dom.js";
import { bytes, count } from "./format.js";

function summary(data) {
  const size = (title, key) => ({ title, isNumber: true, cell: (row) => bytes(row[key]) });
  const columns = [{ title: "Directory", cell: (row) => name(row.directory) }, size("Logs", "log_bytes"), size("Free", "free_bytes"), size("Disk", "total_bytes")];
  return [
    stats(
      ["Version", name(data.version ?? "unknown")],
      ["Leaders", count(data.leaders), "partitions"],
      ["Replicas", count(data.replicas), "in the topics that you may see"],
      ["Out of sync", count(data.out_of_sync), "replicas"],
    ),
    data.directories.length > 0 && section("Disks", table("Disks", columns, data.directories)),
  ];
}

export function broker({ name }) {
  if (name === "all") {
    const about = h("p", { class: "muted" }, "A value here applies to every broker that has no override of its own, in place of its file's.");
    return [heading(null, "All brokers"), about, configs("broker", name)];
  }
  const shared = h("p", { class: "muted" }, "A change here is an override for this broker. See also the ", link("/broker", { name: "all" }, "configs of all brokers"), ".");
  return [heading(null, `Broker ${name}`), live(() => get("broker", { name }), summary), section("Configs", shared, configs("broker", name))];
}
