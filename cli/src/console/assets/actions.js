// Dialogs for what changes the cluster. The server decides which actions need a preview.
import { failure, get, post, session, warnings } from "./api.js";
import { checkbox, currentParams, field, h, name, navigate, notice, query, select, setting, table } from "./dom.js";
import { count, printable } from "./format.js";

const TOAST_MS = 8000;
let toastTimer;

export function toast(text) {
  const element = document.querySelector("#toast");
  element.textContent = printable(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => element.replaceChildren(), TOAST_MS);
}

export function refreshAll() {
  document.querySelectorAll(".live").forEach((region) => region.refresh());
}

/** Hiding the button is only a courtesy: the server rejects actions when it is read-only. */
export function actionButton(label, onclick, attributes = {}) {
  return !session.is_read_only && h("button", { type: "button", onclick, ...attributes }, label);
}

function outcome(response, cell) {
  const column = (key) => ({ title: key[0].toUpperCase() + key.slice(1), cell: (row) => (row[key] == null ? null : cell(row[key])) });
  const rows = response.rows ?? [];
  return [
    h("p", { class: "summary" }, printable(response.summary[0].toUpperCase() + response.summary.slice(1)), "."),
    warnings(response),
    rows.length > 0 && table("Preview", response.columns.map(column), rows),
    Number(response.total) > rows.length && h("p", { class: "muted" }, `The first ${rows.length} of ${count(response.total)} rows.`),
  ];
}

/**
 * Opens a dialog that posts `params(values of its fields)` to `route`. With `confirmLabel` it shows a preview first, and with `typedName`
 * the user must type that name to confirm. `cell` shows a value of the preview.
 */
function ask({ title, route, fields = [], params = (values) => values, label = "Preview", confirmLabel, typedName, previewsAtOnce, cell = name, onDone = refreshAll }) {
  const result = h("div", { "aria-live": "polite" });
  const submit = h("button", { class: "primary" }, label);
  const cancel = h("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const controls = h("fieldset", {}, fields);
  let confirm = null;
  // The name is typed as it is shown, with its control characters escaped.
  const isBlocked = () => confirm != null && typedName != null && typed.value.trim() !== printable(typedName).trim();
  const ontype = (event) => {
    event.stopPropagation();
    submit.disabled = controls.disabled || isBlocked();
  };
  const typed = input(null, { oninput: ontype });
  const setConfirm = (value) => {
    confirm = value;
    submit.textContent = value == null ? label : confirmLabel;
    submit.className = value == null ? "primary" : "danger";
  };
  const onsubmit = async (event) => {
    event?.preventDefault();
    const values = Object.fromEntries(new FormData(form));
    submit.disabled = controls.disabled = true;
    // The server finishes an action in any case, so only a preview can be cancelled.
    cancel.disabled = confirm != null || !confirmLabel;
    try {
      const response = await post(route, { ...params(values), confirm });
      result.replaceChildren(h("div", {}, outcome(response, cell), typedName && response.confirm != null && field(["Type ", name(typedName), " to confirm"], typed)));
      setConfirm(response.confirm);
      if (confirm == null) finish(response, values);
    } catch (error) {
      const mayBeDone = error.status === 0 && cancel.disabled;
      result.replaceChildren(failure(error), mayBeDone ? notice("warn", null, "The change may have been made. Check that before you repeat it.") : "");
      if (!dialog.open) toast(error.message);
      setConfirm(null);
    }
    controls.disabled = cancel.disabled = false;
    submit.disabled = isBlocked();
    // A second Enter must not confirm what the user has not read.
    (confirm == null && submit.isConnected ? submit : cancel).focus();
  };
  const finish = (response, values) => {
    // A browser lets a second Escape close any dialog.
    if (!dialog.open) {
      toast([response.summary, ...response.warnings].join("; "));
      return onDone(values);
    }
    toast(response.summary);
    dialog.addEventListener("close", () => onDone(values));
    if (response.warnings.length === 0) return dialog.close();
    controls.remove();
    submit.remove();
    cancel.textContent = "Close";
  };
  // A preview is only good for the values that it was made with.
  const oninput = () => {
    setConfirm(null);
    submit.disabled = false;
    result.replaceChildren();
  };
  const form = h("form", { onsubmit, oninput }, h("h2", { id: "dialog-title" }, title), controls, result, h("div", { class: "buttons" }, cancel, submit));
  const dialog = h("dialog", { "aria-labelledby": "dialog-title" }, form);
  dialog.addEventListener("cancel", (event) => cancel.disabled && event.preventDefault());
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  if (previewsAtOnce) onsubmit();
}

function input(name, attributes = {}) {
  return h("input", { name, autocomplete: "off", spellcheck: "false", ...attributes });
}

function textarea(name, rows, placeholder) {
  return h("textarea", { name, rows, placeholder, spellcheck: "false" });
}

export function createTopic() {
  const number = { type: "number", min: 1, placeholder: "The broker's default" };
  ask({
    title: "Create a topic",
    route: "create-topic",
    label: "Create",
    fields: [
      field("Name", input("name", { required: true })),
      field("Partitions", input("partitions", number)),
      field("Replicas", input("replicas", number)),
      field("Configs", textarea("configs", 3, "retention.ms=1d"), "One NAME=VALUE on each line."),
    ],
    onDone: ({ name }) => navigate(`/topic${query({ name })}`),
  });
}

export function createQueue() {
  const number = (placeholder) => ({ type: "number", min: 1, placeholder });
  ask({
    title: "Create a queue",
    route: "create-queue",
    label: "Create",
    fields: [
      field("Name", input("name", { required: true })),
      field("Job timeout", input("job_timeout", { placeholder: "12h" }), "After this time another worker gets the job."),
      field("Deliveries", input("max_deliveries", number("5")), "After this many, a job becomes a dead letter."),
      field("Backoff", input("backoff", { placeholder: "5s" }), "The wait after a job's first failure."),
      field("Partitions", input("partitions", number("1"))),
      field("Replicas", input("replicas", number("The broker's default"))),
    ],
    onDone: ({ name }) => navigate(`/queue${query({ name })}`),
  });
}

export function purgeQueue(name) {
  ask({
    title: "Purge the queue",
    route: "purge-queue",
    fields: [
      checkbox("Only the finished jobs, to free their disk space", { name: "finished", value: "true" }),
      checkbox("Also the records that other groups have not read", { name: "force", value: "true" }),
    ],
    params: (values) => ({ name, ...values }),
    confirmLabel: "Purge queue",
    typedName: name,
    previewsAtOnce: true,
  });
}

export function remove(kind, name) {
  ask({
    title: `Delete the ${kind}`,
    route: `delete-${kind}`,
    params: () => ({ name }),
    confirmLabel: `Delete ${kind}`,
    typedName: name,
    previewsAtOnce: true,
    onDone: () => navigate(`/${kind}s`),
  });
}

export function changeConfig(kind, name, { config, value, is_own: isOwn }) {
  ask({
    title: `Change ${printable(config)}`,
    route: "change-config",
    fields: [
      field("Value", input("value", { value }), "A time or a size can have a unit, as in 3d or 10GiB."),
      isOwn && checkbox("Remove the override", { name: "unset", value: "true" }),
    ],
    params: (values) => ({ kind, name, config, ...values }),
    confirmLabel: "Change config",
    cell: (text) => setting(config, text),
  });
}

/** Returns the controls that choose the schemas. They start with the topic's own, because a key as text would not match an encoded one. */
function schemaFields(schemas) {
  const control = (part, label) => {
    const name = `${part}_subject`;
    if (schemas[part]?.is_file) return checkbox(`Encode the ${part} with its schema file`, { name, value: "file", checked: true });
    return schemas[part] && field(label, input(name, { value: schemas[part].subject, placeholder: "None" }));
  };
  const hint = (schemas.key || schemas.value) && h("small", {}, "With a schema, write JSON. A subject can name a Protobuf message, as in orders-value#Order.");
  return [h("div", { class: "encoding" }, control("key", "Key subject"), control("value", "Value subject"), hint), warnings(schemas)];
}

/** Shows the topic's records after one was produced. A list keeps its filter, and one that follows the topic gets the record by itself. */
function showRecords(topic) {
  const { tab = "records", offset, follow } = currentParams();
  if (tab !== "records" || offset) navigate(`/topic${query({ name: topic })}`);
  else if (!follow) navigate(location.pathname + location.search);
}

export async function produce(topic) {
  const schemas = await get("subjects", { topic }).catch((error) => ({ warnings: [`The topic's schemas are unknown: ${error.message}`] }));
  // The button may have been pressed twice meanwhile.
  if (document.querySelector("dialog")) return;
  const header = (line) => {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`Write the header "${line}" as NAME=VALUE.`);
    return { name: line.slice(0, at).trim(), value: line.slice(at + 1).trim() };
  };
  const params = ({ partition, key, value, headers, encoding, key_subject, value_subject }) => {
    if (encoding === "base64" && value_subject) throw new Error("A binary value is stored as it is. Clear the value's subject or schema, or choose JSON.");
    const content = { text: { value }, base64: { value_base64: value.trim() }, tombstone: { value: null } }[encoding];
    const record = { key: key || null, ...content, headers: headers.split("\n").filter(Boolean).map(header) };
    return { topic, partition, record: JSON.stringify(record), key_subject, value_subject: encoding === "text" ? value_subject : null };
  };
  const hashHint = "The hash is the Java producer's. For a key from librdkafka, enter the partition that holds it, or a tombstone deletes nothing.";
  const encodings = [["text", "Text or JSON"], ["base64", "Binary, written as base64"], ["tombstone", "Tombstone (null)"]];
  ask({
    title: "Produce a record",
    route: "produce",
    label: "Produce",
    fields: [
      field("Key", input("key", { placeholder: "No key" })),
      field("Value", textarea("value", 5)),
      field("Format", select({ name: "encoding" }, encodings)),
      schemaFields(schemas),
      field("Headers", textarea("headers", 2), "One NAME=VALUE on each line."),
      field("Partition", input("partition", { type: "number", min: 0, placeholder: "By the key's hash" }), hashHint),
    ],
    params,
    onDone: () => showRecords(topic),
  });
}

export function produceAgain(topic, { partition, offset }) {
  ask({
    title: "Produce the record again",
    route: "produce-again",
    params: () => ({ topic, partition, offset }),
    confirmLabel: "Produce again",
    previewsAtOnce: true,
    onDone: () => showRecords(topic),
  });
}

export function resetOffsets(name) {
  ask({
    title: "Reset offsets",
    route: "reset-offsets",
    fields: [
      field("To", input("to", { required: true }), "start, end, an offset, a time such as 2026-12-17T09:30:00Z, or an age such as 15m."),
      field("Topic", input("topic", { placeholder: "All topics of the group" }), "A topic, or some of its partitions as in orders:0,1."),
    ],
    params: (values) => ({ name, ...values }),
    confirmLabel: "Reset offsets",
  });
}

export function redrive(name) {
  ask({
    title: "Redrive dead letters",
    route: "redrive",
    fields: [
      h("p", {}, "Each dead letter becomes a new record in the partition that it came from, so the topic's other groups read it again too."),
      checkbox("Skip dead letters that cannot be sent", { name: "skip_failed", value: "true" }),
    ],
    params: (values) => ({ name, ...values }),
    confirmLabel: "Redrive",
    previewsAtOnce: true,
  });
}
