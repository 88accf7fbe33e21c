// The list of topics, and the page of one.
import { actionButton, createTopic, produce, remove } from "./actions.js";
import { get, live, REFRESH_MS, repeat } from "./api.js";
import { configs } from "./configs.js";
import { badge, checkbox, currentParams, empty, filterBox, h, heading, link, notice, numberColumn, pager, patch, setsParam, stats, table, tabs } from "./dom.js";
import { bounded, bytes, count, duration, rate } from "./format.js";
import { groupList } from "./groups.js";
import { noTopics } from "./overview.js";
import { records } from "./records.js";

function topicName(row) {
  const problem = row.offline > 0 ? badge("bad", "offline") : row.short_of_replicas > 0 && badge("warn", "out of sync");
  return [link("/topic", { name: row.topic }), " ", row.internal && badge("", "internal"), row.is_mirror && badge("", "mirror"), problem];
}

function bytesColumn(title, key, more) {
  return numberColumn(title, key, { cell: (row) => bytes(row[key]), ...more });
}

export function topics(params) {
  const load = () => {
    const { q, sort, page, internal } = currentParams();
    return get("topics", { q, sort, page, internal });
  };
  const render = (data) => {
    if (data.total === "0") return currentParams().q ? empty("No topic matches.") : noTopics();
    const columns = [
      { title: "Topic", sort: "name", cell: topicName },
      numberColumn("Partitions", "partitions", { isMinor: true }),
      numberColumn("Replicas", "replicas", { isMinor: true }),
      numberColumn("Records", "records", { sort: "records" }),
      bytesColumn("Local size", "bytes", { sort: "bytes", isMinor: true }),
      data.rows.some((row) => row.remote_bytes) && bytesColumn("Remote size", "remote_bytes", { isMinor: true }),
      numberColumn("Records/s", "rate", { sort: "rate", isMinor: true, cell: (row) => rate(row.rate) }),
      numberColumn("Groups", "groups", { isMinor: true, cell: (row) => bounded(count(row.groups), !data.has_all_groups && "at_least") }),
      numberColumn("Largest lag", "max_lag", { sort: "lag", cell: (row) => bounded(count(row.max_lag), row.lag_bound) }),
    ];
    return [table("Topics", columns, data.rows, params.sort ?? "name"), pager(data)];
  };
  const region = live(load, render);
  const internal = checkbox("Internal topics", { checked: params.internal === "true", onchange: setsParam("internal", region) });
  return [
    heading(null, "Topics", actionButton("Create topic", createTopic, { class: "primary" })),
    h("div", { class: "toolbar" }, filterBox("Filter topics", region), internal),
    region,
  ];
}

function mirror({ state, source, problem, lag_records, lag_ms, offsets_age_ms, offsets_problem }) {
  if (state === "promoted") return notice("warn", `The way back is open to ${source}`, "Retention and compaction are suspended until highwater mirror release.");
  if (state === "stopped") return notice("bad", `This mirror of ${source} has stopped`, problem);
  const known = (value, format) => (value === null ? "unknown" : format(value));
  return [
    stats(
      ["Mirror", "Read-only", `of ${source}`],
      ["Lag in records", known(lag_records, count)],
      ["Lag in time", known(lag_ms, duration)],
      ["Age of group offsets", known(offsets_age_ms, duration)],
    ),
    lag_records === null && !problem && notice("warn", null, "Its lag is unknown, because no copier has reported it lately."),
    problem && notice("warn", "Records are held back", problem),
    offsets_problem && notice("warn", "Group offsets are held back", offsets_problem),
  ];
}

/** Shows a mirror's state above every tab. While it has the class `read-only`, the style sheet hides what offers to produce. */
function mirrorBanner(name) {
  const banner = h("div");
  repeat(banner, REFRESH_MS, async () => {
    // The tab below reports a failed request.
    const data = await get("mirror", { name }).catch(() => ({}));
    const isReadOnly = data.mirror && data.mirror.state !== "promoted";
    patch(banner, h("div", { class: isReadOnly ? "read-only" : "" }, data.mirror && mirror(data.mirror)));
  });
  return banner;
}

function partitions({ name, page }) {
  const isr = (row) => [row.in_sync.join(","), " ", row.in_sync.length < row.replicas.length && badge("warn", "out of sync")];
  const render = (data) => {
    const isTiered = data.rows.some((row) => row.remote_bytes);
    const columns = [
      { title: "Partition", cell: (row) => link("/topic", { name, partition: row.partition }, row.partition) },
      { title: "Leader", cell: (row) => row.leader ?? badge("bad", "offline") },
      { title: "Replicas", isMinor: true, cell: (row) => row.replicas.join(",") },
      { title: "ISR", cell: isr },
      numberColumn("Start offset", "start", { isMinor: true }),
      numberColumn("End offset", "end"),
      bytesColumn("Local size", "bytes"),
      isTiered && bytesColumn("Remote size", "remote_bytes"),
      isTiered && bytesColumn("Upload lag", "upload_lag"),
    ];
    return [table("Partitions", columns, data.rows), pager(data)];
  };
  return live(() => get("topic", { name, page }), render);
}

export function topic(params) {
  const { name } = params;
  const views = new Map([
    ["records", () => records(params)],
    ["partitions", () => partitions(params)],
    ["groups", () => groupList({ topic: name })],
    ["configs", () => configs("topic", name)],
  ]);
  const tab = views.has(params.tab) ? params.tab : "records";
  return [
    heading("Topic", name, actionButton("Produce", () => produce(name), { class: "produces" }), actionButton("Delete", () => remove("topic", name), { class: "destructive" })),
    mirrorBanner(name),
    tabs({ name }, tab, { records: "Records", partitions: "Partitions", groups: "Groups", configs: "Configs" }),
    views.get(tab)(),
  ];
}
