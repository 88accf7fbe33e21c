// The faults of a sandbox. Each button calls the route of the same name in its API.
import { actionButton, refreshAll, toast } from "./actions.js";
import { failure, get, live, post, session } from "./api.js";
import { badge, empty, field, h, heading, section, select, table } from "./dom.js";

const DELAY_MS = 200;

export function faults() {
  if (!session.is_sandbox) return [heading(null, "Faults"), empty("Only a sandbox has faults.", null, "highwater sandbox --console 127.0.0.1:8080")];
  const problem = h("div");
  let isBusy = false;
  const inject = async (fault, params) => {
    if (isBusy) return;
    isBusy = true;
    problem.replaceChildren();
    await post("fault", { fault, ...params }).then(({ summary }) => toast(summary), (error) => problem.append(failure(error)));
    isBusy = false;
    refreshAll();
  };
  const nodeButtons = ({ id, running }) => {
    // The second click of a double click would repeat the fault, or hit the button that undoes it.
    const button = (label, fault, params) => actionButton(label, ({ detail }) => detail < 2 && inject(fault, params), { class: "small", "aria-label": `${label} node ${id}` });
    return h(
      "div",
      { class: "buttons" },
      running ? button("Kill", "kill", { node: id }) : button("Restart", "restart", { node: id }),
      button("Partition", "partition", { nodes: id }),
      button("Isolate", "isolate", { node: id }),
      button("Delay", "delay", { node: id, ms: DELAY_MS }),
    );
  };
  const render = (status) => {
    const states = (node) => [
      node.running ? badge("good", "running") : badge("bad", "killed"),
      node.id === status.controller && badge("info", "controller"),
      status.network_partitions.flat().includes(node.id) && badge("warn", "partitioned"),
      node.isolated && badge("warn", "isolated"),
      node.delay_ms > 0 && badge("warn", `delayed ${node.delay_ms} ms`),
    ];
    const columns = [
      { title: "Node", cell: (node) => node.id },
      { title: "Address", isMinor: true, cell: (node) => node.address },
      { title: "State", cell: (node) => h("div", { class: "buttons" }, states(node)) },
      { title: "Inject", cell: nodeButtons },
    ];
    const drops = `Responses dropped: ${status.dropped_responses}. Waiting to drop: ${status.pending_drops.join(", ") || "none"}.`;
    return [table("Nodes", columns, status.nodes), h("p", { class: "muted" }, drops)];
  };
  const form = (label, fault, ...fields) => {
    const onsubmit = (event) => {
      event.preventDefault();
      inject(fault, Object.fromEntries(new FormData(event.target)));
    };
    return h("form", { class: "toolbar", onsubmit }, fields, h("button", {}, label));
  };
  const input = (name, more) => h("input", { name, required: true, ...more });
  return [
    heading(null, "Faults", actionButton("Heal the network", () => inject("heal"), { class: "primary" })),
    h("p", { class: "muted" }, "Partition cuts a node off from the other nodes. Isolate cuts it off from clients too, and the console is one."),
    problem,
    live(() => get("sandbox"), render),
    !session.is_read_only &&
      section(
        "Leaders and responses",
        form("Move the leader", "move-leader", field("Topic", input("topic")), field("Partition", input("partition", { type: "number", min: 0, value: 0 }))),
        form("Move the coordinator", "move-coordinator", field("Group", input("group"))),
        form("Drop the next response", "drop-response", field("API", select({ name: "api" }, ["produce", "offset-commit", "txn-offset-commit", "end-txn"]))),
      ),
  ];
}
