// Browses, follows and searches the records of a topic.
import { actionButton, produceAgain, toast } from "./actions.js";
import { failure, get, post, repeat, session, warnings } from "./api.js";
import { badge, currentParams, empty, field, h, link, name, navigate, notice, query, select } from "./dom.js";
import { FORMS, full, read, short } from "./fields.js";
import { bytes, count, hex, time } from "./format.js";

const FOLLOW_MS = 1000;
const MAX_FOLLOWED = 500;
// The status of a request whose cursor belongs to an earlier topic of the same name.
const GONE = 410;
const BUDGETS = ["1MiB", "16MiB", "64MiB", "256MiB"];
const STOPS = { budget: "The byte budget is used up.", time: "The time limit is reached.", error: "A partition could not be read." };

/** Returns the record with all its bytes, because a list has only the first ones. */
async function whole(topic, record) {
  const found = record.is_shortened ? await get("record", { topic, partition: record.partition, offset: record.offset }) : record;
  if (found.is_shortened) throw new Error("The record is larger than 1 MiB. `highwater consume` prints all of it.");
  return found;
}

async function copy(topic, record) {
  if (!navigator.clipboard) throw new Error("The browser allows copying only over HTTPS or on localhost.");
  const { original, text, binary } = read(await whole(topic, record), "value", currentParams().values);
  await navigator.clipboard.writeText(original ?? text ?? hex(binary));
  toast("Copied the value.");
}

/** Saves the record in the form of `produce --input json`. Its integers are written by hand, so that they stay exact. */
async function download(topic, record) {
  const { partition, offset, timestamp, key, key_base64, value, value_base64, headers } = await whole(topic, record);
  const rest = JSON.stringify({ topic, key, key_base64, value, value_base64, headers }).slice(1);
  const href = URL.createObjectURL(new Blob([`{"partition":${partition},"offset":${offset},"timestamp":${timestamp},${rest}\n`]));
  h("a", { href, download: `${topic}-${partition}-${offset}.json` }).click();
  URL.revokeObjectURL(href);
}

function content(topic, record, isSingle) {
  const { partition, offset, headers } = record;
  const { keys, values } = currentParams();
  const button = (label, act) => h("button", { class: "small", onclick: () => act(topic, record).catch((error) => toast(error.message)) }, label);
  const header = (one) => h("tr", {}, h("th", { scope: "row" }, short(one, "name")), h("td", {}, full(one, "value")));
  const format = (part) => {
    const id = record[`${part}_schema_id`] ?? record[`${part}_schema_guid`];
    return [record[`${part}_format`], record[`${part}_type`], id && `schema ${id}`].filter(Boolean).map((text) => [" ", badge("", name(text))]);
  };
  const reason = (part) => record[`${part}_error`] && notice("warn", `The ${part} cannot be decoded`, record[`${part}_error`]);
  const shortened = isSingle ? "Only the first MiB is shown. `highwater consume` prints all of it." : "This record is shortened here.";
  return h(
    "div",
    { class: "content" },
    h("h3", {}, "Key", format("key")),
    reason("key"),
    full(record, "key", keys),
    h("h3", {}, "Value", record.value_bytes && ` (${bytes(record.value_bytes)})`, format("value")),
    reason("value"),
    full(record, "value", values),
    headers.length > 0 && [h("h3", {}, "Headers"), h("table", { "aria-label": "Headers" }, h("tbody", {}, headers.map(header)))],
    record.is_shortened && notice("warn", null, shortened),
    h(
      "div",
      { class: "buttons" },
      record.value_bytes != null && button("Copy value", copy),
      button("Download", download),
      actionButton("Produce again…", () => produceAgain(topic, record), { class: "small produces" }),
      !isSingle && link("/topic", { name: topic, partition, offset, keys, values }, "Open this record"),
    ),
  );
}

function entry(topic, record, isSingle = false) {
  const { keys, values } = currentParams();
  const summary = h(
    "summary",
    {},
    h("span", { class: "position" }, `${record.partition} @ ${record.offset}`),
    h("span", { class: "muted" }, time(record.timestamp)),
    h("span", { class: "key" }, short(record, "key", h("span", { class: "muted" }, "no key"), keys)),
    h("span", { class: "value" }, record.value_type && !values && [badge("", name(record.value_type.split(".").at(-1))), " "], short(record, "value", badge("warn", "tombstone"), values)),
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
    field("Where", h("input", { type: "search", name: "where", value: params.where, placeholder: "A field, as in customer.id = 7" })),
    field("From", h("input", from)),
    field("Partition", h("input", { type: "number", min: 0, name: "partition", value: params.partition, placeholder: "All" })),
    field("Read at most", select({ name: "budget" }, BUDGETS, params.budget ?? "16MiB")),
    field("Keys as", select({ name: "keys" }, FORMS, params.keys)),
    field("Values as", select({ name: "values" }, FORMS, params.values)),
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

function follow({ name: topic, partition, search, where, budget }) {
  const isSearch = Boolean(search || where);
  const [[element, list], status] = [recordList(), h("div", { role: "status" }, "Loading…")];
  let [cursor, start, hasSkipped, hasDropped, replaced] = [null, isSearch ? "end" : null, false, false, ""];
  repeat(element, FOLLOW_MS, async () => {
    try {
      const data = await post("records", { topic, partition, search, where, budget, cursor, from: cursor ? "end" : start });
      list.prepend(...data.records.map((record) => entry(topic, record)).reverse());
      [cursor, hasSkipped, hasDropped] = [data.cursor, hasSkipped || data.has_skipped, hasDropped || list.children.length > MAX_FOLLOWED];
      [...list.children].slice(MAX_FOLLOWED).forEach((old) => old.remove());
      const skipped = hasSkipped && " Records arrive faster than this page shows them, so some are left out.";
      const dropped = hasDropped && ` The page keeps the last ${MAX_FOLLOWED}.`;
      const behind = data.offsets_left > 0 && ` It is ${count(data.offsets_left)} offsets behind.`;
      status.replaceChildren(h("p", { class: "muted" }, "Following, newest first.", skipped, dropped, behind, ` ${uncommitted(data)}`), replaced, warnings(data));
    } catch (error) {
      if (error.status !== GONE) return status.replaceChildren(failure(error));
      [cursor, start, hasSkipped, hasDropped] = [null, isSearch ? "start" : null, false, false];
      replaced = notice("warn", "The topic was deleted and created again", "The page now shows the newest records of the new topic.");
      list.replaceChildren();
      status.replaceChildren(replaced);
    }
  });
  return [status, element];
}

/**
 * Returns a status and a button that read one page after another from `route`. `onPage` shows a page and returns the status.
 * Without `cursor` the first page is read at once.
 */
function pages(route, request, label, onPage, cursor) {
  const [status, more] = [h("div", { role: "status" }), h("button", { hidden: !cursor }, label)];
  const load = async () => {
    more.onclick = null;
    status.replaceChildren(h("p", { class: "muted", "aria-busy": "true" }, "Reading…"));
    try {
      const data = await post(route, { ...request, cursor });
      status.replaceChildren(onPage(data), warnings(data));
      Object.assign(more, { hidden: data.offsets_left === "0", textContent: label });
      cursor = data.cursor;
    } catch (error) {
      status.replaceChildren(failure(error));
      Object.assign(more, { hidden: error.status === GONE, textContent: "Try again" });
    }
    more.onclick = load;
  };
  if (cursor) more.onclick = load;
  else load();
  return [status, more];
}

function browse({ name: topic, partition, search, where, budget, from }) {
  const [[element, list], above] = [recordList(), h("div", { class: "earlier" })];
  const [isNewest, isSearch] = [!from, Boolean(search || where)];
  const request = { topic, partition, search, where, budget };
  const entries = (data) => data.records.map((record) => entry(topic, record));
  const scanned = { bytes: 0n, records: 0n, pages: 0 };
  const totals = h("span");
  const add = (data) => {
    scanned.bytes += BigInt(data.scanned_bytes);
    scanned.records += BigInt(data.scanned_records);
    const searched = isSearch ? ` Searched ${count(scanned.records)} records, ${bytes(scanned.bytes)}.` : "";
    totals.textContent = `Records shown: ${count(list.children.length)}.${searched}`;
  };
  const left = (data) => `${STOPS[data.stopped] ?? ""} ${count(data.offsets_left)} offsets are left.`;
  const onEarlierPage = (data) => {
    list.prepend(...entries(data));
    add(data);
    return h("p", { class: "muted" }, data.offsets_left === "0" ? "This is the start of the log." : left(data));
  };
  const onPage = (data) => {
    list.append(...(isNewest ? entries(data).reverse() : entries(data)));
    add(data);
    if (++scanned.pages === 1 && data.earlier_cursor) {
      above.append(...pages("older-records", request, isSearch ? "Search earlier" : "Show earlier", onEarlierPage, data.earlier_cursor).reverse());
    }
    const [hidden, isDone] = [uncommitted(data), data.offsets_left === "0"];
    if (isNewest && isDone && !list.children.length && !isSearch && !data.warnings.length) return empty("There are no records.", hidden || "Follow the topic to see new ones.");
    const older = `Newest first. ${isDone ? "This is the start of the log." : left(data)} ${hidden}`;
    const order = data.stopped && !partition ? " Other partitions may have earlier records among them." : "";
    return h("p", { class: "muted" }, totals, " ", isNewest ? older : isDone ? hidden || "This is the end of the log." : left(data) + order);
  };
  const label = isSearch ? "Search further" : isNewest ? "Show older" : "Show more";
  return [above, element, pages(isNewest ? "older-records" : "records", { ...request, from: from || null }, label, onPage)];
}

// The last list, so that Back from one of its records finds it as it was.
let kept = {};

function browseOrRestore(params) {
  if (kept.view && history.state?.list === kept.id && kept.user === session.user) {
    requestAnimationFrame(() => scrollTo(0, kept.scrollY));
    return kept.view;
  }
  const view = h("div", { onclick: () => void (kept.scrollY = scrollY) }, browse(params));
  kept = { id: Math.random(), user: session.user, view, scrollY: 0 };
  history.replaceState({ list: kept.id }, "");
  return view;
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
  return [controls(params), params.follow ? follow(params) : browseOrRestore(params)];
}
