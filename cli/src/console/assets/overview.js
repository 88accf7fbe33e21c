// The health of the cluster.
import { actionButton, createTopic } from "./actions.js";
import { get, live, session } from "./api.js";
import { chart } from "./chart.js";
import { badge, empty, h, heading, link, name, numberColumn, section, stats, table } from "./dom.js";
import { bounded, bytes, count, printable, rate } from "./format.js";

const MAX_NAMED = 8;

export function noTopics() {
  const bootstrap = session.bootstrap.split(",")[0];
  const title = session.user ? "There is no topic that you may describe." : "This cluster has no topics yet.";
  const element = empty(title, "Create one here, or in a terminal:", `highwater topics create greetings -b ${bootstrap}`);
  element.append(actionButton("Create your first topic", createTopic, { class: "primary" }) || "");
  return element;
}

function verdict({ health, counts }) {
  if (health.is_unknown) {
    const why = "The check is overdue, as it is when the quorum is lost or a broker hangs.";
    return h("div", { id: "health", class: "notice warn", role: "status" }, h("strong", {}, "The cluster's health is unknown"), why);
  }
  const listed = (label, items, total) => {
    const more = total > MAX_NAMED ? ` and ${count(total - MAX_NAMED)} more` : "";
    const named = items.filter(Boolean).slice(0, MAX_NAMED).map((item) => printable(item));
    return `${label[0].toUpperCase()}${label.slice(1)}${named.length > 0 ? ": " : ""}${named.join(", ")}${more}`;
  };
  const part = (it) => listed(it.problem, it.findings.map((finding) => finding.text), it.count);
  const diagnosis = (it) => {
    const consequences = it.consequences.map((consequence) => h("li", {}, part(consequence)));
    // A sandbox's nodes are not processes of their own.
    const isRestart = (command) => session.is_sandbox && command.startsWith("highwater start");
    const commands = it.commands.filter((command) => !isRestart(command)).map((command) => printable(command));
    return h(
      "div",
      { class: "diagnosis" },
      h("b", {}, part(it)),
      consequences.length > 0 && [h("p", { class: "muted" }, "As a result:"), h("ul", {}, consequences)],
      commands.length > 0 && h("pre", { class: "commands" }, commands.join("\n")),
      it.commands.some(isRestart) && h("p", {}, "Restart the node or heal the network under ", link("/faults", {}, "Faults"), "."),
      h("p", {}, link("/manual", { name: it.problem }, `What to do about ${it.problem}`)),
    );
  };
  const unchecked = counts.incomplete_checks > 0 && h("p", {}, listed("not fully checked", health.incomplete_checks, 0));
  const healthy = health.is_quorum_denied ? "The brokers and your partitions are healthy" : "The cluster is healthy";
  return h(
    "div",
    { id: "health", class: `notice ${health.healthy ? "good" : "bad"}`, role: "status" },
    h("strong", {}, health.healthy ? healthy : `The cluster is unhealthy: ${health.problems.join(", ")}`),
    health.diagnoses.map(diagnosis),
    unchecked,
  );
}

function brokers(health) {
  const state = (row) => (health.is_unknown ? "unknown" : health.unreachable_brokers.includes(row.broker) ? "unreachable" : row.state);
  const columns = [
    { title: "Broker", cell: (row) => link("/broker", { name: row.broker }) },
    { title: "Address", cell: (row) => row.address && name(row.address) },
    { title: "Rack", isMinor: true, cell: (row) => row.rack && name(row.rack) },
    { title: "State", cell: (row) => badge({ up: "good", unknown: "warn" }[state(row)] ?? "bad", state(row)) },
  ];
  const rows = health.brokers.toSorted((a, b) => a.broker - b.broker);
  return [table("Brokers", columns, rows), h("p", { class: "muted" }, "Cluster ID ", name(health.cluster), " · ", link("/broker", { name: "all" }, "Configs of all brokers"))];
}

function quorum(health) {
  if (health.is_unknown) return empty("The state of the quorum is unknown.");
  if (health.is_quorum_denied) return empty("You may not describe the quorum.", "That needs the Describe operation on the cluster.");
  if (health.voters.length === 0) return empty("No controller describes the quorum.");
  const role = ({ node }) => {
    if (health.silent_voters.includes(node)) return badge("bad", "silent");
    return node === health.controller ? badge("info", "leader") : badge("", "follower");
  };
  const known = (key) => (row) => (row.log_end < 0 ? null : count(row[key]));
  const columns = [
    { title: "Voter", cell: (row) => row.node },
    { title: "Role", cell: role },
    numberColumn("Log end", "log_end", { isMinor: true, cell: known("log_end") }),
    numberColumn("Behind", "behind", { cell: known("behind") }),
    { title: "Last contact", isNumber: true, cell: (row) => row.last_contact_ms && `${count(row.last_contact_ms)} ms` },
  ];
  return table("Quorum", columns, health.voters);
}

function moves({ health, counts }) {
  if (!health.moves || health.is_unknown) return h("p", { class: "muted" }, "The reassignments are not known.");
  if (health.moves.length === 0) return h("p", { class: "muted" }, "No reassignment is in progress.");
  const columns = [
    { title: "Partition", cell: (row) => link("/topic", { name: row.topic, tab: "partitions" }, `${row.topic}-${row.partition}`) },
    { title: "Adding", cell: (row) => row.adding.join(", ") },
    { title: "Removing", isMinor: true, cell: (row) => row.removing.join(", ") },
    { title: "Left to copy", isNumber: true, cell: (row) => (row.is_size_unknown ? "unknown" : bytes(row.bytes_left)) },
    { title: "State", cell: (row) => (row.stuck ? [badge("bad", "stuck"), " ", row.stuck] : badge("info", row.is_progress_unknown ? "measuring" : "copying")) },
  ];
  const more = counts.moves > health.moves.length && h("p", { class: "muted" }, `The first ${health.moves.length} of ${count(counts.moves)}.`);
  return [table("Moves", columns, health.moves), more];
}

export function overview() {
  const paused = () => h("p", { class: "muted" }, "The chart is paused, because the end of a partition is unknown.");
  const render = (data) => [
    verdict(data),
    stats(
      ["Brokers up", data.health.is_unknown ? "unknown" : `${data.counts.live_brokers} of ${data.health.brokers.length}`],
      ["Topics", count(data.topics), `${count(data.partitions)} partitions`],
      ["Groups", bounded(count(data.groups), !data.has_all_groups && "at_least")],
      ["Records per second", bounded(rate(data.rate), data.is_rate_partial && "at_least") ?? "–"],
    ),
    data.topics === "0" ? noTopics() : section("Records produced per second", chart("Records per second", data.history), data.is_rate_partial && paused()),
    h("div", { class: "columns" }, section("Brokers", brokers(data.health)), section("Metadata quorum", quorum(data.health))),
    section("Moves in progress", moves(data)),
  ];
  return [heading(null, "Overview"), live(() => get("overview"), render)];
}
