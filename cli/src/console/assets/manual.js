// A section of the manual's page on troubleshooting, which the overview links to. The binary has it, so it needs no other host.
import { failure } from "./api.js";
import { empty, h, heading } from "./dom.js";

/** Shows the inline Markdown of the manual. A link becomes its text and the path of its page. */
function inline(text) {
  const plain = text.replace(/\[([^\]]+)\]\(([^)]+)\)/g, (_, label, target) => (target.startsWith("#") ? label : `${label} (docs/${target})`));
  const code = (part) => part.split("`").map((piece, index) => (index % 2 ? h("code", {}, piece) : piece));
  return plain.split("**").map((part, index) => (index % 2 ? h("strong", {}, code(part)) : code(part)));
}

function block(text) {
  if (text.startsWith("|")) {
    const [head, , ...rows] = text.split("\n").map((line) => line.split(" | ").map((cell) => inline(cell.replace(/^\| | \|$/g, ""))));
    const line = (tag) => (cells) => h("tr", {}, cells.map((cell) => h(tag, {}, cell)));
    return h("div", { class: "scroll" }, h("table", {}, h("thead", {}, line("th")(head)), h("tbody", {}, rows.map(line("td")))));
  }
  return text.split(/\n(?=- |\d+\. )/).map((paragraph) => h("p", {}, inline(paragraph)));
}

function show(page, problem) {
  const found = page.split(/^#{2,3} /m).find((part) => part.toLowerCase().startsWith(`${problem}\n`));
  if (!found) return empty("The manual has no such section.");
  const parts = found.slice(problem.length).split(/^ *```.*$/m);
  return parts.map((part, index) => (index % 2 ? h("pre", { class: "commands" }, part.trim()) : part.trim().split("\n\n").map(block)));
}

export function manual({ name }) {
  const content = h("div", { class: "manual" });
  const page = fetch("/assets/troubleshooting.txt").then((response) => response.text());
  page.then((text) => show(text, name), failure).then((shown) => content.append(h("div", {}, shown)));
  return [heading("Troubleshooting", name[0].toUpperCase() + name.slice(1)), content];
}
