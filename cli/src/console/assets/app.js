// The frame of every page: the navigation, the theme and the login. Each view is a function from the URL's parameters to elements.
import { acls } from "./acls.js";
import { toast } from "./actions.js";
import { failure, get, post, session } from "./api.js";
import { broker } from "./broker.js";
import { badge, currentParams, empty, field, h, heading, name, navigate, notice, select } from "./dom.js";
import { faults } from "./faults.js";
import { group, groups, queues } from "./groups.js";
import { manual } from "./manual.js";
import { overview } from "./overview.js";
import { topic, topics } from "./topics.js";

// Each path has its view, and the entry of the navigation that it belongs to. assets.rs lists the paths too.
const VIEWS = new Map([
  ["/", [overview, "/"]],
  ["/broker", [broker, "/"]],
  ["/topics", [topics, "/topics"]],
  ["/topic", [topic, "/topics"]],
  ["/groups", [groups, "/groups"]],
  ["/group", [group, "/groups"]],
  ["/queues", [queues, "/queues"]],
  ["/queue", [group, "/queues"]],
  ["/acls", [acls, "/acls"]],
  ["/faults", [faults, "/faults"]],
  ["/manual", [manual, "/"]],
]);
const NEEDS_NAME = [broker, topic, group, manual];

const main = document.querySelector("main");
let hasSessionEnded = false;

function notFound() {
  return [heading(null, "Page not found"), empty("The console has no page at this address.")];
}

function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "system";
}

/** A new page has nothing of the user's left, such as the last toast. */
function logOut() {
  post("logout").then(() => location.reload(), (error) => toast(`You are still logged in. ${error.message}`));
}

function header(current) {
  const entries = [["/", "Overview"], ["/topics", "Topics"], ["/groups", "Groups"], ["/queues", "Queues"], ["/acls", "ACLs"]];
  if (session.is_sandbox) entries.push(["/faults", "Faults"]);
  const entry = ([href, label]) => h("a", { href, "aria-current": href === current && "page" }, label);
  const onchange = ({ target }) => {
    localStorage.setItem("theme", target.value);
    applyTheme();
  };
  const themes = [["system", "System theme"], ["light", "Light"], ["dark", "Dark"]];
  return [
    h("a", { class: "brand", href: "/" }, h("img", { src: "/assets/icon.svg", alt: "" }), "Highwater"),
    h("span", { class: "cluster" }, session.bootstrap && name(session.cluster_name ?? session.bootstrap.split(",")[0])),
    h("nav", { "aria-label": "Main" }, !session.needs_login && entries.map(entry)),
    h(
      "div",
      { class: "account" },
      session.is_read_only && badge("warn", "read-only"),
      session.user && name(session.user),
      session.user && h("button", { onclick: logOut }, "Log out"),
      select({ "aria-label": "Theme", onchange }, themes, document.documentElement.dataset.theme),
    ),
  ];
}

function login() {
  const result = h("div");
  const onsubmit = (event) => {
    event.preventDefault();
    post("login", Object.fromEntries(new FormData(event.target))).then(start, (error) => result.replaceChildren(failure(error)));
  };
  return h(
    "form",
    { class: "login", onsubmit },
    heading(null, "Log in"),
    hasSessionEnded && notice("warn", "Your session has ended", "It had timed out or was replaced, your password has changed, or the console was restarted."),
    h("p", { class: "muted" }, "Use your Kafka credentials. You can see and do what your ACLs allow."),
    field("User", h("input", { name: "user", required: true, autocomplete: "username", autocapitalize: "none" })),
    field("Password", h("input", { name: "password", type: "password", required: true, autocomplete: "current-password" })),
    field("Mechanism", select({ name: "mechanism" }, session.mechanisms)),
    result,
    h("button", { class: "primary" }, "Log in"),
  );
}

function show() {
  const params = currentParams();
  const [known, entry] = VIEWS.get(location.pathname) ?? [notFound];
  const view = NEEDS_NAME.includes(known) && !params.name ? notFound : known;
  document.querySelectorAll("dialog").forEach((dialog) => dialog.remove());
  document.querySelector("header").replaceChildren(...header(entry));
  main.replaceChildren(h("div", {}, session.needs_login ? login() : view(params)));
  if (session.needs_login) main.querySelector("input").focus();
}

async function start() {
  try {
    Object.assign(session, await get("session"));
    show();
  } catch (error) {
    main.replaceChildren(failure(error));
  }
}

addEventListener("click", (event) => {
  const anchor = event.target.closest("a[href]");
  if (!anchor || anchor.hash || event.button || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  navigate(anchor.pathname + anchor.search);
});
addEventListener("popstate", () => {
  main.focus({ preventScroll: true });
  show();
  scrollTo(0, 0);
});
addEventListener("keydown", (event) => {
  const box = main.querySelector("input[type=search]");
  if (event.key !== "/" || !box || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  box.focus();
});
addEventListener("session-ended", () => {
  hasSessionEnded = true;
  toast("");
  start();
});
document.querySelector(".skip").onclick = (event) => {
  event.preventDefault();
  main.focus();
};
applyTheme();
start();
