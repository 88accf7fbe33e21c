// Shows JSON indented, in colours, and with objects and arrays that fold. Only white space changes, so numbers and keys stay as written.
import { h } from "./dom.js";
import { printable } from "./format.js";

// Deeper JSON is indented no further and does not fold, so that a hostile record cannot grow quadratically.
const MAX_INDENT = 20;
// Longer JSON is only indented, because an element for each token would stall the page.
const MAX_STYLED_CHARACTERS = 100_000;
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

function isObjectOrArray(text) {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  return /^\s*[[{]/.test(text);
}

function kind(token, next) {
  if (token[0] === '"') return next === ":" ? "name" : "string";
  return /^[-\d]/.test(token) ? "numeric" : /^[a-z]/.test(token) ? "literal" : null;
}

function toggle({ currentTarget: button }) {
  button.setAttribute("aria-expanded", button.getAttribute("aria-expanded") === "false");
}

/** Returns a `pre` element, or null if `text` is no object or array. */
export function jsonView(text) {
  if (!isObjectOrArray(text)) return null;
  const [tokens, isStyled] = [text.match(TOKENS), text.length <= MAX_STYLED_CHARACTERS];
  const open = [h("pre", { class: "json" })];
  let [depth, plain] = [0, ""];
  const newline = () => "\n" + "  ".repeat(Math.min(depth, MAX_INDENT));
  const folds = () => isStyled && depth <= MAX_INDENT;
  const append = (...elements) => {
    open.at(-1).append(plain, ...elements);
    plain = "";
  };
  tokens.forEach((token, index) => {
    if (token === "{" || token === "[") {
      depth += 1;
      if (folds()) {
        const content = h("span");
        append(h("button", { type: "button", class: "fold", "aria-label": "Fold", "aria-expanded": "true", onclick: toggle }, token), content);
        open.push(content);
      } else plain += token;
      plain += newline();
    } else if (token === "}" || token === "]") {
      const wasFolding = folds();
      depth -= 1;
      plain += newline();
      if (wasFolding) {
        append();
        open.pop();
      }
      plain += token;
    } else if (token === "," || token === ":") {
      plain += token + (token === "," ? newline() : " ");
    } else if (isStyled) {
      append(h("span", { class: kind(token, tokens[index + 1]) }, printable(token, "\n\t")));
    } else plain += printable(token, "\n\t");
  });
  append();
  return open[0];
}
