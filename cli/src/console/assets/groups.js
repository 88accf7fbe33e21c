// The lists of groups and of queues, and the page of one group. A queue is a share group.
import { actionButton, createQueue, purgeQueue, redrive, remove, resetOffsets } from "./actions.js";
import { get, live, REFRESH_MS, repeat, session } from "./api.js";
import { chart } from "./chart.js";
import { configs } from "./configs.js";
import {
  badge, currentParams, empty, filterBox, h, heading, link, name, notice, numberColumn, pager, patch, section, select, setsParam, stats, table, tabs,
} from "./dom.js";
import { short } from "./fields.js";
import { bounded, count, duration } from "./format.js";

const TYPES = [["", "All types"], "classic", "consumer", "share", "streams"];

function age({ age_ms, is_age_partial, lag_bound }) {
  // Without a commit, the age is that of the log's first record, which the group may have passed.
  const mayBeLower = ["at_most", "roughly"].includes(lag_bound);
  return bounded(duration(age_ms), mayBeLower ? "roughly" : is_age_partial && "at_least");
}

/** The offsets of a group without members can still move, if its consumers assign their partitions themselves. */
function trend({ trend, is_stopped }) {
  const tones = { "caught up": "good", "catching up": "info", "falling behind": "bad", steady: "warn" };
  if (is_stopped && (!trend || trend.direction === "steady")) return badge("warn", "stopped");
  return trend && badge(tones[trend.direction], trend.direction);
}

function state({ state, is_stopped }) {
  if (is_stopped) return badge("", "stopped");
  return state ? badge(state === "stable" ? "good" : "warn", state) : null;
}

function topicLinks(row) {
  const more = row.topic_count - row.topics.length;
  return row.topics.length ? [row.topics.map((name, index) => [index > 0 && ", ", link("/topic", { name })]), more > 0 && ` and ${more} more`] : null;
}

function nothingListed({ type, topic }, { has_all_groups }) {
  if (!has_all_groups) return empty("The groups are unknown.", "Some of their coordinators are unavailable.");
  const { q, type: chosen } = currentParams();
  const bootstrap = `-b ${session.bootstrap.split(",")[0]}`;
  if (q || chosen) return empty("No group matches.");
  if (topic) return empty("No group has offsets in this topic.");
  const none = (kind) => (session.user ? `There is no ${kind} that you may describe.` : `No ${kind}s yet.`);
  if (type) return empty(none("queue"), "A queue is a topic that a share group reads. Create one:", `highwater queues create jobs ${bootstrap}`);
  return empty(none("group"), "A group appears when its first consumer joins:", `highwater consume TOPIC --group NAME ${bootstrap}`);
}

/** `fixed` limits the list to a `type` or to the readers of a `topic`. */
export function groupList(fixed) {
  const isQueues = fixed.type === "share";
  const columns = [
    { title: isQueues ? "Queue" : "Group", sort: "name", cell: (row) => link(row.type === "share" ? "/queue" : "/group", { name: row.group }) },
    !isQueues && { title: "Type", isMinor: true, cell: (row) => row.type },
    { title: "State", isMinor: true, cell: state },
    !isQueues && !fixed.topic && { title: "Topics", isMinor: true, cell: topicLinks },
    numberColumn(isQueues ? "Backlog" : "Lag", "lag", { sort: "lag", cell: (row) => bounded(count(row.lag), row.lag_bound) }),
    isQueues && numberColumn("In flight", "in_flight", { isMinor: true }),
    isQueues && numberColumn("Delayed", "delayed", { isMinor: true }),
    isQueues && numberColumn("Waiting dead letters", "waiting_dead_letters"),
    { title: "Time behind", isNumber: true, isMinor: isQueues, cell: age },
    { title: "Trend", isMinor: true, cell: trend },
  ];
  const load = () => {
    const { q, sort, page, type } = currentParams();
    return get("groups", { q, sort, page, type, ...fixed });
  };
  const label = isQueues ? "Queues" : "Groups";
  const render = (data) => (data.total === "0" ? nothingListed(fixed, data) : [table(label, columns, data.rows, currentParams().sort ?? "lag"), pager(data)]);
  const region = live(load, render);
  const types = !isQueues && select({ "aria-label": "Type", onchange: setsParam("type", region) }, TYPES, currentParams().type);
  return [h("div", { class: "toolbar" }, filterBox(`Filter ${label.toLowerCase()}`, region), types), region];
}

export function groups() {
  return [heading(null, "Groups"), groupList({})];
}

export function queues() {
  return [heading(null, "Queues", actionButton("Create queue", createQueue, { class: "primary" })), groupList({ type: "share" })];
}

function offsets(data) {
  if (data.offsets.total === "0") return empty("The group has no offsets yet.");
  const isShare = data.type === "share";
  const next = ({ topic, partition, committed }) => committed && link("/topic", { name: topic, partition, from: committed }, count(committed));
  const columns = [
    { title: "Topic", cell: (row) => link("/topic", { name: row.topic }) },
    numberColumn("Partition", "partition"),
    numberColumn(isShare ? "Start offset" : "Committed", "committed", { isMinor: true, cell: next }),
    numberColumn("End offset", "end", { isMinor: true }),
    numberColumn(isShare ? "Backlog" : "Lag", "lag", { cell: (row) => bounded(count(row.lag), row.lag_bound) }),
    { title: "Time behind", isNumber: true, isMinor: isShare, cell: age },
    isShare && numberColumn("In flight", "in_flight", { isMinor: true }),
    isShare && numberColumn("Delayed", "delayed", { isMinor: true }),
    isShare && numberColumn("Redeliveries", "redeliveries", { isMinor: true }),
    isShare && numberColumn("Dead letters so far", "dead_letters", { isMinor: true }),
    isShare && numberColumn("Pending dead letters", "pending_dead_letters"),
    !isShare && { title: "Client", isMinor: true, cell: (row) => row.client && name(row.client) },
  ];
  return [table("Offsets", columns, data.offsets.rows), pager(data.offsets)];
}

function members(data) {
  if (data.members.total === "0") return h("p", { class: "muted" }, "No consumer is running.");
  const list = (title, key, isMinor) => ({ title, isMinor, cell: (row) => (row[key].length ? name(row[key].join(", ")) : null) });
  const tasks = [list("Active tasks", "active_tasks"), list("Standby tasks", "standby_tasks", true), list("Warm-up tasks", "warmup_tasks", true)];
  const columns = [
    { title: "Client", cell: (row) => name(row.client) },
    { title: "Host", isMinor: true, cell: (row) => name(row.host) },
    { title: "Member", isMinor: true, cell: (row) => name(row.member) },
    ...(data.type === "streams" ? tasks : [list("Partitions", "partitions")]),
  ];
  return [table("Members", columns, data.members.rows), pager(data.members, "members")];
}

function deadLetters(data) {
  if (data.is_dead_letter_topic_missing) {
    return section("Dead letters", notice("bad", null, `The topic ${data.dead_letter_topic} does not exist, so failed jobs stay pending.`));
  }
  const waiting = `. Waiting there: ${count(data.waiting_dead_letters) ?? "unknown"}.`;
  const topic = link("/topic", { name: data.dead_letter_topic });
  const button = actionButton("Redrive…", () => redrive(data.group));
  return section("Dead letters", h("div", { class: "toolbar" }, h("span", {}, "Records that fail too often go to ", topic, waiting), button));
}

function progress(data) {
  const lag = data.type === "share" ? "Backlog" : "Lag";
  const left = data.trend?.seconds_left;
  return [
    stats(
      ["State", state(data) ?? "–", `${data.type} group`],
      [lag, bounded(count(data.total_lag), data.lag_bound) ?? "–", "records"],
      ["Time behind", age(data) ?? "–", "age of the next record"],
      ["Trend", trend(data) ?? "–", left == null ? "last two minutes" : `about ${duration(left * 1000)} left`],
    ),
    section(`${lag} over time`, chart(lag, data.history)),
    data.dead_letter_topic && deadLetters(data),
    section("Partitions", offsets(data)),
    section("Members", members(data)),
  ];
}

function jobs({ rows, is_complete, in_flight }, queue) {
  if (rows.length === 0 && in_flight > 0) return empty("No job can be shown.", `In flight: ${count(in_flight)}. A purged job counts until its worker is done with it.`);
  if (rows.length === 0) return empty(is_complete ? "The queue has no unfinished jobs." : "The available partitions have no unfinished jobs.");
  const columns = [
    { title: "Job", cell: ({ partition, offset }) => link("/topic", { name: queue, partition, offset }, `${partition} @ ${offset}`) },
    { title: "State", cell: (row) => badge(row.state === "waiting" ? "" : "info", row.state) },
    numberColumn("Deliveries", "delivery_count", { isMinor: true }),
    { title: "Key", isMinor: true, cell: (row) => short(row, "key") },
    { title: "Value", cell: (row) => short(row, "value") },
  ];
  return [table("Jobs", columns, rows), h("p", { class: "muted" }, "The oldest unfinished jobs. Showing them takes none.")];
}

export function group({ name, tab, page, members }) {
  const load = () => get("group", { name, page, members });
  const views = new Map([
    ["progress", () => live(load, progress)],
    ["jobs", () => live(() => get("jobs", { name }), (data) => jobs(data, name))],
    ["configs", () => configs("group", name)],
  ]);
  const chosen = views.has(tab) ? tab : "progress";
  const top = ({ is_queue: isQueue, why_kind_is_unknown: why }) => [
    heading(
      isQueue ? "Queue" : why ? "Share group" : "Group",
      name,
      actionButton("Reset offsets", () => resetOffsets(name)),
      isQueue && actionButton("Purge", () => purgeQueue(name), { class: "destructive" }),
      !why && actionButton("Delete", () => remove(isQueue ? "queue" : "group", name), { class: "destructive" }),
    ),
    viewTabs(isQueue),
    why && notice("warn", "It is unknown whether this is a queue, so Jobs, Purge and Delete are not offered", why),
  ];
  const viewTabs = (isQueue) => tabs({ name }, chosen, { progress: "Progress", ...(isQueue && { jobs: "Jobs" }), configs: "Configs" });
  // Only the server knows whether the group is a queue, and Delete depends on that. The view below reports a failure.
  const frame = h("div", {}, heading("Group", name), viewTabs(false));
  let isKnown = false;
  repeat(frame, REFRESH_MS, async () => {
    const data = !isKnown && (await load().catch(() => null));
    if (!data || !frame.isConnected) return;
    isKnown = !data.why_kind_is_unknown;
    patch(frame, h("div", {}, top(data)));
  });
  return [frame, views.get(chosen)()];
}
