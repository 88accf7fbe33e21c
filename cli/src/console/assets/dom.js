// Builds the page. Every string becomes a text node, and the content security policy rejects the APIs that parse HTML.
import { configValue, count, printable } from "./format.js";

const HANDLERS = ["onclick", "oninput", "onchange", "onsubmit"];

function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (HANDLERS.includes(name)) element[name] = value;
    else if (value != null && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter((child) => child != null && child !== false));
  return element;
}

export function h(tag, attributes = {}, ...children) {
  return build(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes, ...children) {
  return build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/** Makes `old` look like `fresh`. It keeps the nodes that it can, so that a refresh loses neither the focus nor a selection. */
export function patch(old, fresh) {
  if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  if (old.open) fresh.open = true;
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const handler of HANDLERS) old[handler] = fresh[handler];
  const [before, after] = [[...old.childNodes], [...fresh.childNodes]];
  after.forEach((node, index) => (before[index] ? patch(before[index], node) : old.append(node)));
  before.slice(after.length).forEach((node) => node.remove());
}

export function query(params) {
  const given = Object.entries(params).filter(([, value]) => value != null && value !== "" && value !== false);
  return given.length ? `?${new URLSearchParams(given)}` : "";
}

export function currentParams() {
  return Object.fromEntries(new URLSearchParams(location.search));
}

/** Returns the current URL with some parameters changed. */
export function withParams(changes) {
  return location.pathname + query({ ...currentParams(), ...changes });
}

export function navigate(url) {
  // Either way the entry loses its state, so that the view is loaded again.
  history[url === location.pathname + location.search ? "replaceState" : "pushState"](null, "", url);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Shows a name that another user has chosen. */
export function name(text) {
  return h("bdi", {}, printable(text));
}

/** Shows the value of a config, and below it what that is in a readable unit. */
export function setting(config, value) {
  const readable = configValue(config, value);
  return value == null ? null : [name(value), readable && h("small", { class: "about" }, readable)];
}

export function link(path, params, text = params.name) {
  return h("a", { href: path + query(params) }, name(String(text)));
}

export function badge(tone, text) {
  return h("span", { class: `badge ${tone}` }, text);
}

export function notice(tone, title, text) {
  const role = tone === "bad" ? "alert" : null;
  return h("div", { class: `notice ${tone}`, role }, title && h("strong", {}, title), h("span", {}, printable(text)));
}

export function heading(kind, title, ...buttons) {
  document.title = `${printable(title)} · Highwater`;
  const text = h("div", {}, kind && h("div", { class: "muted" }, kind), h("h1", {}, name(title)));
  return h("div", { class: "heading" }, text, h("div", { class: "buttons" }, buttons));
}

export function section(title, ...content) {
  return h("section", {}, h("h2", {}, title), content);
}

/** Each item is a label, a value and an optional remark. */
export function stats(...items) {
  const stat = ([label, value, remark]) => h("div", {}, h("dt", {}, label), h("dd", {}, value, remark && h("small", {}, remark)));
  return h("dl", { class: "stats" }, items.filter(Boolean).map(stat));
}

export function empty(title, text, command) {
  return h("div", { class: "empty" }, h("strong", {}, title), text && h("p", {}, text), command && h("pre", {}, command));
}

export function field(label, control, hint) {
  return h("label", { class: "field" }, h("span", {}, label), control, hint && h("small", {}, hint));
}

export function checkbox(label, attributes) {
  return h("label", { class: "check" }, h("input", { type: "checkbox", ...attributes }), label);
}

/** Each option is a value, or a value and its label. */
export function select(attributes, options, chosen) {
  const option = ([value, label = value]) => h("option", { value, selected: value === chosen }, label);
  return h("select", attributes, options.map((one) => option([one].flat())));
}

/** Returns a handler for a control that sets a parameter in the URL, and then refreshes `region`. */
export function setsParam(parameter, region) {
  let timer;
  return ({ target }) => {
    history.replaceState(null, "", withParams({ [parameter]: target.type === "checkbox" ? target.checked : target.value, page: null }));
    clearTimeout(timer);
    timer = setTimeout(region.refresh, 150);
  };
}

export function filterBox(label, region) {
  const attributes = { type: "search", placeholder: label, "aria-label": label, "aria-keyshortcuts": "/" };
  return h("input", { ...attributes, value: currentParams().q, oninput: setsParam("q", region) });
}

export function tabs(params, chosen, labels) {
  const tab = ([tab, label]) => h("a", { href: query({ ...params, tab }), "aria-current": tab === chosen && "page" }, label);
  return h("nav", { class: "tabs", "aria-label": "Views" }, Object.entries(labels).map(tab));
}

/** A column has a `title` and a `cell` function, and optionally `isNumber`, `isMinor` (hidden on narrow screens) and a `sort` key. */
export function table(label, columns, rows, sorted) {
  const shown = columns.filter(Boolean);
  const classes = (column) => [column.isNumber && "number", column.isMinor && "minor"].filter(Boolean).join(" ") || null;
  const head = (column) => {
    const order = column.sort && column.sort === sorted && (sorted === "name" ? "ascending" : "descending");
    const title = column.sort ? h("a", { href: withParams({ sort: column.sort, page: null }) }, column.title) : column.title;
    return h("th", { scope: "col", class: classes(column), "aria-sort": order }, title);
  };
  const line = (row) => h("tr", {}, shown.map((column) => h("td", { class: classes(column) }, column.cell(row) ?? "–")));
  const content = h("table", { "aria-label": label }, h("thead", {}, h("tr", {}, shown.map(head))), h("tbody", {}, rows.map(line)));
  return h("div", { class: "scroll" }, content);
}

export function numberColumn(title, key, more = {}) {
  return { title, isNumber: true, cell: (row) => count(row[key]), ...more };
}

export function pager({ page, pages, total }, parameter = "page") {
  if (pages === "1") return null;
  const step = (label, to) => to >= 1 && to <= Number(pages) && h("a", { class: "button", href: withParams({ [parameter]: to }) }, label);
  const position = h("span", { class: "muted" }, `Page ${count(page)} of ${count(pages)}, ${count(total)} rows`);
  return h("nav", { class: "pager", "aria-label": "Pages" }, position, step("Previous", page - 1), step("Next", Number(page) + 1));
}
