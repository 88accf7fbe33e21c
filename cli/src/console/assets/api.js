// Requests to the console's API, and regions of the page that refresh themselves.
import { h, notice, patch, query } from "./dom.js";
import { duration } from "./format.js";

export const REFRESH_MS = 3000;

// Data that is older than this is marked, because a broker is slow to respond.
const STALE_MS = 15000;

/** The response of /api/session. */
export const session = {};

async function send(path, options) {
  let response, body;
  try {
    response = await fetch(`/api/${path}`, options);
    body = await response.json();
  } catch {
    throw Object.assign(new Error("Check that the console's process is running."), { status: 0 });
  }
  if (response.status === 401 && session.user) dispatchEvent(new Event("session-ended"));
  if (!response.ok) throw Object.assign(new Error(body.error), { status: response.status });
  return body;
}

export function get(path, params = {}) {
  return send(path + query(params));
}

export function post(path, params = {}) {
  const given = Object.entries(params).filter(([, value]) => value != null);
  const body = JSON.stringify(Object.fromEntries(given.map(([name, value]) => [name, String(value)])));
  return send(path, { method: "POST", headers: { "Content-Type": "application/json" }, body });
}

export function failure(error) {
  const titles = { 0: "The console does not respond", 503: "The cluster is unreachable" };
  return notice("bad", titles[error.status], error.message);
}

export function warnings(data) {
  return h("div", {}, (data.warnings ?? []).map((line) => notice("warn", null, line)));
}

/** Returns what stands above a view. A user with few rights has a warning for each broker, so several are folded. */
function caveats(data) {
  const count = data.warnings.length;
  return h(
    "div",
    {},
    count > 1 ? h("details", { class: "caveats" }, h("summary", {}, `Some data is missing (${count} warnings)`), warnings(data)) : warnings(data),
    data.data_age_ms > STALE_MS && notice("warn", null, `This data is ${duration(data.data_age_ms)} old.`),
  );
}

/** Calls `step` now, and again after each pause, while `element` is on the page and the tab is visible. */
export function repeat(element, pauseMs, step) {
  const next = async () => {
    if (!element.isConnected) return;
    if (!document.hidden) await step();
    setTimeout(next, pauseMs);
  };
  step().then(() => setTimeout(next, pauseMs));
}

/** Returns an element that shows `render(await load())`, and keeps it current. Its `refresh` loads at once. */
export function live(load, render) {
  const region = h("div", { class: "live", "aria-busy": "true" }, h("p", { class: "muted" }, "Loading…"));
  let latest = 0;
  region.refresh = async () => {
    const mine = ++latest;
    // A request to a hung console may never fail, and the previous result must not pass for a current one.
    const overdue = () => h("div", { class: "live", "aria-busy": "true" }, notice("warn", "The current state is unknown", "The console has not responded yet."));
    const timer = setTimeout(() => mine === latest && patch(region, overdue()), STALE_MS);
    const content = await load().then((data) => [caveats(data), h("div", {}, render(data))], failure);
    clearTimeout(timer);
    // A slow response must not replace that to a later filter.
    if (mine === latest) patch(region, h("div", { class: "live" }, content));
  };
  repeat(region, REFRESH_MS, region.refresh);
  return region;
}
