// Shows the key, the value or a header of a record, in the form that the user has chosen.
import { badge, h, name } from "./dom.js";
import { hex, hexDump, printable } from "./format.js";
import { jsonView } from "./json.js";

const PREVIEW_CHARACTERS = 200;
const CONTROLS = /[\0-\x08\x0e-\x1f]/;

export const FORMS = [["", "Automatic"], ["text", "Text"], ["hex", "Hex"], ["integer", "Integer"], ["float", "Float"], ["uuid", "UUID"]];

// Each returns the text, or nothing if the size is wrong. Numbers are big-endian, as Kafka's serializers write them.
const READERS = new Map([
  ["text", (view) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(view)],
  ["integer", (view) => view[{ 1: "getInt8", 2: "getInt16", 4: "getInt32", 8: "getBigInt64" }[view.byteLength]]?.(0).toString()],
  ["float", (view) => view[{ 4: "getFloat32", 8: "getFloat64" }[view.byteLength]]?.(0).toString()],
  ["uuid", (_, binary) => hex(binary).replaceAll(" ", "").match(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/)?.slice(1).join("-")],
]);

/** Returns the bytes of a field as a binary string, or null. */
function binaryOf(object, key) {
  if (object[`${key}_base64`] != null) return atob(object[`${key}_base64`]);
  return object[key] == null ? null : Array.from(new TextEncoder().encode(object[key]), (byte) => String.fromCharCode(byte)).join("");
}

/** Expands the escapes of non-ASCII characters in JSON, which Python writes by default. */
function unescaped(text, isShortened) {
  if (!text.includes("\\u")) return text;
  try {
    JSON.parse(text);
  } catch {
    // Shortened JSON does not parse, so its first characters decide.
    if (!isShortened || !/^[\s[]*\{\s*"/.test(text)) return text;
  }
  return text.replace(/\\(?:u(?!00[0-7])([0-9a-fA-F]{4})|.)/g, (escape, code) => (code ? String.fromCharCode(parseInt(code, 16)) : escape));
}

/** Returns `text` or `binary`, or neither for null, and a `label` if the form is not plain text. `original` is `text` with its escapes. */
export function read(object, key, form) {
  const automatic = (original) => ({ text: unescaped(original, object.is_shortened), original });
  if (!form && object[`${key}_decoded`] != null) return automatic(object[`${key}_decoded`]);
  if (!form && object[key] != null && !CONTROLS.test(object[key])) return automatic(object[key]);
  const binary = binaryOf(object, key);
  if (binary == null) return {};
  if (!READERS.has(form)) return { binary, label: !form && object[`${key}_error`] ? "not decoded" : "binary" };
  const text = READERS.get(form)(new DataView(Uint8Array.from(binary, (c) => c.charCodeAt(0)).buffer), binary);
  return text == null ? { binary, label: `no ${form}` } : { text };
}

export function short(object, key, ifNull, form) {
  const { text, binary, label } = read(object, key, form);
  if (binary != null) return [badge("", label), " ", hex(binary.slice(0, PREVIEW_CHARACTERS / 3))];
  if (text == null) return ifNull;
  return text === "" ? badge("", "empty") : name(text.slice(0, PREVIEW_CHARACTERS).replace(/\s+/g, " "));
}

export function full(object, key, form) {
  const { text, binary } = read(object, key, form);
  if (binary != null) return h("pre", { class: "dump" }, hexDump(binary));
  if (text == null) return h("p", { class: "muted" }, "null");
  return (form ? null : jsonView(text)) ?? h("pre", {}, printable(text, "\n\t"));
}
