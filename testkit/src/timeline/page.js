"use strict";
// Draws the timeline that html.rs describes. Times are microseconds. Text from the run is only ever set as text.
const $ = (id) => document.getElementById(id);
const run = JSON.parse($("data").textContent);
const [NOTE, WARNING, REQUEST] = [0, 1, 2];
const GUTTER = 130, AXIS = 20, RED = "#c81e1e";
const MAX_CHUNKS = 12, MAX_ARROWS = 1500, MAX_LABELS = 60, LISTED = 60, LEADER_ROWS = 8, MAX_MATCHES = 300;
const FAULT_COLORS = { down: "#9aa5b1", paused: "#b9a3e3", network: "#f7b267", disk: "#e8a0bf" };
const FAULT_NAMES = { down: "down", paused: "paused", network: "network partition", disk: "disk fault" };
const LEADER_COLORS = ["#2680c2", "#27ab83", "#f0b429", "#7b61c4", "#0fb5ba", "#7bb026", "#c65d21", "#486581"];

// The application's partitions come before the internal ones.
const isInternal = (name) => name.startsWith("__");
const partitions = [...new Set(run.spans.filter((span) => span.kind === "leader").map((span) => span.text))]
  .sort((a, b) => isInternal(a) - isInternal(b) || a.localeCompare(b)).slice(0, LEADER_ROWS);
const seconds = (time, digits = 3) => (time / 1e6).toFixed(digits) + " s";
const view = { start: 0, end: run.end };
let hotspots = [], renders = 0, searches = 0;

function element(parent, tag, text, className = "") {
  return parent.appendChild(Object.assign(document.createElement(tag), { textContent: text, className }));
}

function inflate(chunk) {
  chunk.events ??= (async () => {
    const bytes = Uint8Array.from(atob(chunk.data), (character) => character.charCodeAt(0));
    const text = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
    return text.split("\n").slice(0, -1).map((line) => {
      const fields = line.split(" ", 5);
      const [time, lane, kind, from, flight] = fields.map(Number);
      return { time, lane, kind, from, sent: time - flight, text: line.slice(fields.join(" ").length + 1) };
    });
  })();
  return chunk.events;
}

function isShown(event) {
  if (event.kind < REQUEST) return true;
  if (run.lanes[event.from].role === "node" && run.lanes[event.lane].role === "node") return $("internal").checked;
  // Records are in brackets, and error codes have underscores.
  return $("fetches").checked || !/^\w*(Fetch|Heartbeat) [^[_]*$/.test(event.text);
}

// Draws the lanes, the axis, the spans and the marks between two times.
function drawFrame(canvas, start, end, laneHeight) {
  const isDetail = canvas.id === "detail", top = isDetail ? AXIS + 16 * Math.min(run.marks.length, 3) : AXIS;
  const width = canvas.clientWidth, height = top + run.lanes.length * laneHeight, scale = devicePixelRatio;
  Object.assign(canvas, { width: width * scale, height: height * scale });
  canvas.style.height = height + "px";
  const pen = canvas.getContext("2d");
  pen.scale(scale, scale);
  pen.font = "11px system-ui, sans-serif";
  pen.textBaseline = "middle";
  const x = (time) => GUTTER + ((time - start) / (end - start)) * (width - GUTTER);
  const y = (lane) => top + lane * laneHeight;
  const box = (color, ...rectangle) => { pen.fillStyle = color; pen.fillRect(...rectangle); };
  const label = (color, ...text) => { pen.fillStyle = color; pen.fillText(...text); };
  run.lanes.forEach((lane, index) => {
    box(index % 2 ? "#fff" : "#f5f7fa", 0, y(index), width, laneHeight);
    label("#1f2933", lane.name, 6, y(index) + laneHeight / 2, GUTTER - 12);
  });
  pen.beginPath();
  pen.rect(GUTTER, 0, width - GUTTER, height);
  pen.clip();
  const power = 10 ** Math.floor(Math.log10((end - start) / 6));
  const tick = power * [1, 2, 5, 10].find((factor) => (end - start) / (power * factor) <= 12);
  for (let time = Math.max(0, Math.ceil(start / tick) * tick); time <= end; time += tick) {
    box("#e4e7eb", x(time), AXIS - 4, 1, height);
    label("#616e7c", seconds(time, Math.max(0, 6 - Math.floor(Math.log10(tick)))), x(time) + 3, 9);
  }
  const visible = run.spans.filter((span) => span.end >= start && span.start <= end);
  for (const span of visible.sort((a, b) => (a.kind === "leader") - (b.kind === "leader"))) {
    const left = Math.max(x(span.start), GUTTER), length = Math.max(2, Math.min(x(span.end), width) - left);
    const period = ` from ${seconds(span.start)} to ${seconds(span.end)}`, row = partitions.indexOf(span.text);
    if (span.kind !== "leader") {
      box(FAULT_COLORS[span.kind], left, y(span.lane) + 1, length, laneHeight - 2);
      if (isDetail && length > 60) label("#1f2933", span.text, left + 4, y(span.lane) + 9);
      if (isDetail) hotspots.push([left, y(span.lane), length, laneHeight, span.text + period]);
    } else if (isDetail && row >= 0) {
      const at = y(span.lane) + laneHeight - 3 * (partitions.length - row) - 1;
      box(LEADER_COLORS[row], left, at, length, 2);
      hotspots.push([left, at, length, 3, "leader of " + span.text + period]);
    }
  }
  for (const fault of run.faults) box("#d69e2e", x(fault.time), top, 1, height);
  run.marks.forEach((mark, index) => {
    const at = x(mark.time), row = isDetail ? AXIS + 16 * (index % 3) : top;
    box(RED, at - 1, row, 2, height);
    if (!isDetail) return;
    if (mark.lane !== null) box(RED, at - 5, y(mark.lane) + 8, 10, 10);
    const length = pen.measureText(mark.text).width;
    label(RED, mark.text, at + length + 6 > width && at < width ? at - length - 5 : at + 5, row + 7);
  });
  return { pen, x, y, box, label, height };
}

function drawArrow(pen, x1, y1, x2, y2, color) {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  pen.strokeStyle = pen.fillStyle = color;
  pen.beginPath();
  pen.moveTo(x1, y1);
  pen.lineTo(x2, y2);
  pen.stroke();
  pen.beginPath();
  pen.moveTo(x2, y2);
  for (const side of [-0.4, 0.4]) pen.lineTo(x2 - 7 * Math.cos(angle + side), y2 - 7 * Math.sin(angle + side));
  pen.fill();
}

// Returns the `count` events around a time. `events` is sorted by time.
function around(events, time, count) {
  const next = events.findIndex((event) => event.time >= time);
  const first = Math.max(0, Math.min((next < 0 ? events.length : next) - count / 2, events.length - count));
  return events.slice(first, first + count);
}

function drawEvents({ pen, x, y, box, label }, events, middle) {
  const line = (lane) => y(lane) + 20;
  const messages = events.filter((event) => event.kind >= REQUEST), arrows = around(messages, middle, MAX_ARROWS);
  const labelEnds = [];
  for (const event of arrows) {
    const color = event.kind === REQUEST ? "#334e68" : "#9fb3c8";
    drawArrow(pen, x(event.sent), line(event.from), x(event.time), line(event.lane), color);
    const text = `${run.lanes[event.from].name} → ${run.lanes[event.lane].name}: ${event.text}`;
    hotspots.push([x(event.time) - 4, line(event.lane) - 5, 8, 10, text], [x(event.sent) - 4, line(event.from) - 5, 8, 10, text]);
    if (event.kind === REQUEST && arrows.length <= 2 * MAX_LABELS && x(event.sent) > (labelEnds[event.from] ?? 0)) {
      const api = event.text.split(" ")[0];
      label(color, api, x(event.sent) - 2, line(event.from) + 11);
      labelEnds[event.from] = x(event.sent) + pen.measureText(api).width + 4;
    }
  }
  for (const event of events.filter((event) => event.kind < REQUEST)) {
    box(event.kind === WARNING ? "#de911d" : "#52606d", x(event.time) - 2, line(event.lane) - 2, 4, 4);
    hotspots.push([x(event.time) - 4, line(event.lane) - 4, 8, 8, seconds(event.time, 6) + ": " + event.text]);
  }
  document.body.dataset.arrows = arrows.length;
  return arrows.length === messages.length;
}

function listEvents(events, middle) {
  const listed = around(events, middle, LISTED);
  const marks = run.marks.filter((mark) => mark.time >= view.start && mark.time <= view.end);
  $("events").replaceChildren();
  for (const event of [...listed, ...marks].sort((a, b) => a.time - b.time)) addRow($("events"), event);
}

function addRow(table, event) {
  const row = element(table, "tr", "", { [NOTE]: "", [WARNING]: "warning", undefined: "mark" }[event.kind] ?? "message");
  const sender = event.kind >= REQUEST ? run.lanes[event.from].name + " → " : "";
  for (const text of [seconds(event.time, 6), sender + (run.lanes[event.lane]?.name ?? ""), event.text]) element(row, "td", text);
  return row;
}

// Lists the events that contain the text. For a record's quoted ID they are its story, so the faults in between are listed too.
async function search() {
  const turn = ++searches, text = $("search").value.trim(), matches = [];
  for (const chunk of text ? run.chunks : []) {
    const events = await inflate(chunk);
    if (turn !== searches) return;
    matches.push(...events.filter((event) => event.text.includes(text)));
    if (matches.length > MAX_MATCHES) break;
    $("found").textContent = `searching ${seconds(chunk.end, 0)} of ${seconds(run.end, 0)}`;
  }
  const listed = matches.slice(0, MAX_MATCHES);
  $("found").textContent = !text ? "" : matches.length > MAX_MATCHES ? `the first ${MAX_MATCHES} matches` : `matches: ${matches.length}`;
  const isStory = text.startsWith('"') && listed.length > 0;
  const faults = run.faults.filter((fault) => isStory && fault.time >= listed[0].time && fault.time <= listed.at(-1).time + 5e5);
  listed.push(...faults.map((fault) => ({ time: fault.time, kind: WARNING, text: "fault: " + fault.text })));
  $("story").replaceChildren();
  for (const event of listed.sort((a, b) => a.time - b.time)) addRow($("story"), event).onclick = () => show(event.time, 3e5);
}

async function render() {
  const turn = ++renders, middle = (view.start + view.end) / 2;
  const overlapping = run.chunks.filter((chunk) => chunk.end >= view.start && chunk.start <= view.end);
  const chunks = around(overlapping.map((chunk) => ({ time: chunk.end, chunk })), middle, MAX_CHUNKS);
  const loaded = await Promise.all(chunks.map(({ chunk }) => inflate(chunk)));
  if (turn !== renders) return;
  const events = loaded.flat().filter((event) => event.time >= view.start && event.sent <= view.end && isShown(event));
  hotspots = [];
  const overview = drawFrame($("overview"), 0, run.end * 1.005 + 1, run.lanes.length > 12 ? 11 : 14);
  overview.box("#2680c240", overview.x(view.start), AXIS, Math.max(3, overview.x(view.end) - overview.x(view.start)), overview.height);
  const isComplete = drawEvents(drawFrame($("detail"), view.start, view.end, 54), events, middle);
  $("status").textContent = isComplete && chunks.length === overlapping.length ? "" : "Only the middle has its events: zoom in for all.";
  listEvents(events, middle);
  document.body.dataset.ready ??= Math.round(performance.now());
}

function show(middle, length) {
  length = Math.min(Math.max(length, 1000), run.end * 1.2 + 1000);
  middle = Math.min(Math.max(middle, 0), run.end);
  Object.assign(view, { start: middle - length / 2, end: middle + length / 2 });
  render();
}

function listen() {
  const fraction = (event) => (event.offsetX - GUTTER) / (event.target.clientWidth - GUTTER);
  const length = () => view.end - view.start, middle = () => (view.start + view.end) / 2;
  $("overview").onclick = (event) => show(fraction(event) * run.end, length());
  $("detail").onwheel = (event) => {
    event.preventDefault();
    const pivot = view.start + fraction(event) * length(), factor = event.deltaY > 0 ? 1.25 : 0.8;
    show(pivot + (middle() - pivot) * factor, length() * factor);
  };
  $("detail").onpointermove = (event) => {
    if (event.buttons) show(middle() - (event.movementX / (event.target.clientWidth - GUTTER)) * length(), length());
    const { offsetX: x, offsetY: y } = event;
    const found = hotspots.findLast(([left, top, width, height]) => x >= left && x <= left + width && y >= top && y <= top + height);
    Object.assign($("tip"), { hidden: !found, textContent: found?.[4] ?? "" });
    Object.assign($("tip").style, { left: Math.min(event.clientX + 12, innerWidth - 300) + "px", top: event.clientY + 12 + "px" });
  };
  $("detail").onpointerleave = () => { $("tip").hidden = true; };
  $("search").oninput = search;
  $("fetches").onchange = $("internal").onchange = window.onresize = render;
}

function describe() {
  document.title = run.title;
  Object.assign($("property"), run.heading ? { textContent: run.heading, className: "failed" } : { textContent: "Passed" });
  $("what").textContent = run.what ?? "";
  const dropped = run.dropped ? ` (the first ${run.dropped.toLocaleString("en")} are not kept)` : "";
  $("run").textContent = `${run.title}: ${seconds(run.end, 1)} of ${run.clock}, ${run.events.toLocaleString("en")} events${dropped}`;
  for (const step of [...run.faults, ...run.marks].sort((a, b) => a.time - b.time)) {
    const button = element($("steps"), "button", `${seconds(step.time)}: ${step.text}`, "lane" in step ? "mark" : "");
    button.onclick = () => show(step.time, 3e5);
  }
  const faults = Object.keys(FAULT_COLORS).filter((kind) => run.spans.some((span) => span.kind === kind));
  const legend = [...faults.map((kind) => [FAULT_COLORS[kind], FAULT_NAMES[kind]]), ...partitions.map((name, row) => [LEADER_COLORS[row], "leads " + name])];
  for (const [color, text] of legend) {
    const entry = element($("legend"), "span", "");
    element(entry, "i", "").style.background = color;
    entry.append(text);
  }
}

describe();
listen();
$("search").value = run.focus ?? "";
search();
// The view starts at the first violating step, and includes a fault that is close to it.
const first = run.marks[0]?.time ?? run.end;
const near = run.faults.map((fault) => fault.time).filter((time) => Math.abs(time - first) < 1e6);
const [from, to] = [Math.min(first, ...near), Math.max(first, ...near)];
show((from + to) / 2, to - from + 8e5);
