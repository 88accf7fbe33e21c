// Formats values. The API sends every integer as a string, and they stay exact here.

// Control characters, and those that reorder the text around them or are invisible.
const UNPRINTABLE = /[\0-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

/** Escapes the characters with which a name could pass for another. Those in `kept` stay. */
export function printable(text, kept = "") {
  return text.replace(UNPRINTABLE, (c) => (kept.includes(c) ? c : `\\u{${c.codePointAt(0).toString(16)}}`));
}

export function count(integer) {
  return integer == null ? null : BigInt(integer).toLocaleString("en-US");
}

/** Marks a value that is not exact. `bound` is a `lag_bound` of the API. */
export function bounded(text, bound) {
  if (text == null) return bound === "unknown" ? "unknown" : null;
  return ({ at_least: "≥ ", at_most: "≤ ", roughly: "≈ " }[bound] ?? "") + text;
}

export function bytes(integer) {
  if (integer == null) return null;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  const power = Math.max(0, Math.floor(Math.log2(Math.max(1, Number(integer))) / 10));
  return `${(Number(integer) / 1024 ** power).toFixed(power ? 1 : 0)} ${units[power]}`;
}

export function rate(perSecond) {
  return perSecond?.toLocaleString("en-US", { maximumFractionDigits: perSecond < 10 ? 1 : 0 });
}

export function duration(ms) {
  if (ms == null) return null;
  const seconds = Math.round(Number(ms) / 1000);
  const [minutes, hours, days] = [60, 3600, 86400].map((unit) => Math.floor(seconds / unit));
  if (days) return `${days} d ${hours % 24} h`;
  if (hours) return `${hours} h ${minutes % 60} min`;
  return minutes ? `${minutes} min ${seconds % 60} s` : `${seconds} s`;
}

const UNIT_MS = new Map([["ms", 1], ["seconds", 1000], ["minutes", 60_000], ["hours", 3_600_000]]);

/** Returns a config's time or size in a readable unit, or null. The last word of its name is its unit. */
export function configValue(config, value) {
  const unit = config.split(".").at(-1);
  if (!UNIT_MS.has(unit) && unit !== "bytes") return null;
  if (value === "9223372036854775807" || (value === "-1" && /retention\.\w+$/.test(config))) return "no limit";
  if (!/^\d+$/.test(value)) return null;
  if (unit === "bytes") return bytes(value);
  const ms = value * UNIT_MS.get(unit);
  return ms < 60_000 ? `${ms / 1000} s` : duration(ms);
}

/** Returns a time in UTC, as the field "From" accepts it, or the number itself if it is no date. */
export function time(ms) {
  const date = new Date(Number(ms));
  return Number(ms) < 0 || Number.isNaN(date.getTime()) ? String(ms) : date.toISOString();
}

export function hex(binary) {
  return Array.from(binary, (c) => c.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
}

export function hexDump(binary) {
  const lines = [];
  for (let at = 0; at < binary.length; at += 16) {
    const part = binary.slice(at, at + 16);
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex(part).padEnd(47)}  ${part.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}
