// Browses, follows and searches the records of a topic.
import { failure, get, post, repeat, warnings } from "./api.js";
import { badge, empty, field, h, link, name, navigate, notice, query, select } from "./dom.js";
import { bytes, count, hex, hexDump, indentJson, printable, time } from "./format.js";

const FOLLOW_MS = 1000;
const MAX_SHOWN = 500;
const PREVIEW_CHARACTERS = 200;
const BUDGETS = ["1MiB", "16MiB", "64MiB", "256MiB"];
const STOPS = { budget: "The byte budget is used up.", time: "The time limit is reached.", error: "A partition could not be read." };

/** Returns the bytes of a field as a binary string, or null if they are text. Valid UTF-8 with control characters is binary too. */
function binaryOf(object, key) {
  if (object[`${key}_base64`] != null) return atob(object[`${key}_base64`]);
  if (!/[\0-\x08\x0e-\x1f]/.test(object[key] ?? "")) return null;
  return Array.from(new TextEncoder().encode(object[key]), (byte) => String.fromCharCode(byte)).join("");
}

export function short(object, key, ifNull) {
  const binary = binaryOf(object, key);
  if (binary != null) return [badge("", "binary"), " ", hex(binary.slice(0, PREVIEW_CHARACTERS / 3))];
  if (object[key] == null) return ifNull;
  return object[key] === "" ? badge("", "empty") : name(object[key].slice(0, PREVIEW_CHARACTERS).replace(/\s+/g, " "));
}

function full(object, key) {
  const binary = binaryOf(object, key);
  if (binary != null) return h("pre", { class: "dump" }, hexDump(binary));
  if (object[key] == null) return h("p", { class: "muted" }, "null");
  return h("pre", {}, printable(indentJson(object[key]) ?? object[key], "\n\t"));
}

function content(topic, record, isSingle) {
  const { partition, offset, headers } = record;
  const header = (one) => h("tr", {}, h("th", { scope: "row" }, short(one, "name")), h("td", {}, full(one, "value")));
  const shortened = isSingle ? "Only the first MiB is shown. `highwater consume` prints all of it." : "This record is shortened here.";
  return h(
    "div",
    { class: "content" },
    h("h3", {}, "Key"),
    full(record, "key"),
    h("h3", {}, "Value", record.value_bytes && ` (${bytes(record.value_bytes)})`),
    full(record, "value"),
    headers.length > 0 && [h("h3", {}, "Headers"), h("table", { "aria-label": "Headers" }, h("tbody", {}, headers.map(header)))],
    record.is_shortened && notice("warn", null, shortened),
    !isSingle && link("/topic", { name: topic, partition, offset }, "Open this record"),
  );
}

function entry(topic, record, isSingle = false) {
  const summary = h(
    "summary",
    {},
    h("span", { class: "position" }, `${record.partition} @ ${record.offset}`),
    h("span", { class: "muted" }, time(record.timestamp)),
    h("span", { class: "key" }, short(record, "key", h("span", { class: "muted" }, "no key"))),
    h("span", { class: "value" }, short(record, "value", badge("warn", "tombstone"))),
  );
  const details = h("details", { class: "record", open: isSingle }, summary);
  details.addEventListener("toggle", () => details.append(content(topic, record, isSingle)), { once: true });
  return details;
}

function controls(params) {
  const go = (form, follow) => navigate(`/topic${query({ name: params.name, ...Object.fromEntries(new FormData(form)), follow })}`);
  const onsubmit = (event) => {
    event.preventDefault();
    go(event.target, params.follow);
  };
  const follow = ({ target }) => go(target.form, !params.follow);
  const from = { name: "from", value: params.from, disabled: Boolean(params.follow), placeholder: "Offset, time or 15m" };
  return h(
    "form",
    { class: "toolbar search", onsubmit },
    field("Contains", h("input", { type: "search", name: "search", value: params.search, placeholder: "Text in a key, value or header" })),
    field("From", h("input", from)),
    field("Partition", h("input", { type: "number", min: 0, name: "partition", value: params.partition, placeholder: "All" })),
    field("Budget", select({ name: "budget" }, BUDGETS, params.budget ?? "16MiB")),
    h("button", { class: "primary" }, "Show"),
    h("button", { type: "button", onclick: follow }, params.follow ? "Stop following" : "Follow"),
  );
}

function recordList() {
  const head = h("div", { class: "head", "aria-hidden": "true" }, ["Partition @ offset", "Time", "Key", "Value"].map((text) => h("span", {}, text)));
  const list = h("div", { class: "list" });
  return [h("div", { class: "records" }, head, list), list];
}

function uncommitted({ offsets_uncommitted: offsets }) {
  return offsets === "0" ? "" : `The last ${count(offsets)} offsets are hidden until an open transaction ends.`;
}

function follow({ name: topic, partition, search, budget }) {
  const [[element, list], status] = [recordList(), h("div", { role: "status" }, "Loading…")];
  let [cursor, hasSkipped] = [null, false];
  repeat(element, FOLLOW_MS, async () => {
    try {
      const data = await post("records", { topic, partition, search, budget, cursor, from: cursor || search ? "end" : null });
      [cursor, hasSkipped] = [data.cursor, hasSkipped || data.has_skipped];
      list.prepend(...data.records.map((record) => entry(topic, record)).reverse());
      [...list.children].slice(MAX_SHOWN).forEach((old) => old.remove());
      const skipped = hasSkipped && " Records arrive faster than this page shows them, so some are left out.";
      const behind = search && data.offsets_left > 0 && ` The search is ${count(data.offsets_left)} offsets behind.`;
      status.replaceChildren(h("p", { class: "muted" }, "Following, newest first.", skipped, behind, ` ${uncommitted(data)}`), warnings(data));
    } catch (error) {
      status.replaceChildren(failure(error));
    }
  });
  return [status, element];
}

function browse({ name: topic, partition, search, budget, from }) {
  const [[element, list], status] = [recordList(), h("div", { role: "status" })];
  const isNewest = !from && !search;
  const scanned = { bytes: 0n, records: 0n };
  const summary = (data) => {
    const shown = list.children.length;
    const hidden = uncommitted(data);
    if (isNewest && data.stopped) return notice("warn", null, `${STOPS[data.stopped]} Newer records may be missing: show more, or choose a partition.`);
    if (isNewest && !shown) return empty("There are no recent records.", hidden || 'Produce one, follow the topic, or set "From" to see older ones.');
    if (isNewest) return h("p", { class: "muted" }, `The newest ${shown} records. Set "From" to see older ones. ${hidden}`);
    const end = data.offsets_left === "0" ? hidden || "This is the end of the log." : `${count(data.offsets_left)} offsets are left.`;
    const searched = search ? `Searched ${count(scanned.records)} records, ${bytes(scanned.bytes)}.` : "";
    return h("p", { class: "muted" }, `Records shown: ${shown}. ${searched} ${STOPS[data.stopped] ?? ""} ${end}`);
  };
  const more = h("button", { hidden: true });
  const load = async (cursor) => {
    more.onclick = null;
    status.replaceChildren(h("p", { class: "muted", "aria-busy": "true" }, "Reading…"));
    try {
      const data = await post("records", { topic, partition, search, budget, cursor, from });
      const entries = data.records.map((record) => entry(topic, record));
      if (isNewest) list.prepend(...entries.reverse());
      else list.append(...entries);
      while (list.children.length > MAX_SHOWN) (isNewest ? list.lastChild : list.firstChild).remove();
      scanned.bytes += BigInt(data.scanned_bytes);
      scanned.records += BigInt(data.scanned_records);
      status.replaceChildren(summary(data), warnings(data));
      Object.assign(more, { hidden: data.offsets_left === "0", textContent: search ? "Search further" : "Show more" });
      cursor = data.cursor;
    } catch (error) {
      status.replaceChildren(failure(error));
      Object.assign(more, { hidden: false, textContent: "Try again" });
    }
    more.onclick = () => load(cursor);
  };
  load(null);
  return [element, status, more];
}

function single({ name: topic, partition, offset }) {
  const [[element, list], status] = [recordList(), h("div", { "aria-busy": "true" })];
  const show = (record) => {
    list.append(entry(topic, record, true));
    return h("p", {}, link("/topic", { name: topic, partition, from: offset }, "Browse from this record"));
  };
  get("record", { topic, partition, offset }).then(show, failure).then((result) => status.replaceWith(result));
  return [element, status];
}

export function records(params) {
  if (params.offset) return single(params);
  return [controls(params), params.follow ? follow(params) : browse(params)];
}
