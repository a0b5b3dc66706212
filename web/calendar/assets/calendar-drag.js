// Moving, stretching and drawing events, by pointer and by keyboard. Times are minutes of the wall
// clock since 1970. The page shows a preview; the server makes the change.
import { isTyped, visit } from "asset:app.js";

const DAY = 1440, STEP = 15, HOLD = 350; // milliseconds until a finger drags instead of scrolling
const main = document.querySelector("main");
const all = (selector) => [...main.querySelectorAll(selector)];
const dayOf = (cell) => Date.parse(cell.dataset.day) / 60_000;
const iso = (time) => new Date(time * 60_000).toISOString();
const clock = (time) => iso(time).slice(11, 16);
const snap = (time, step, round = Math.round) => round(time / step) * step;

let drag; // { entry, timed, start, end, by, stretch, active }; without an entry, one is drawn
let saving = false, swallowClick = false;

const dragging = () => !!drag || saving;

function grab(entry) {
  const { start, end } = entry.dataset, timed = entry.matches(".box");
  return { entry, timed, start: start / 60, end: end / 60, by: 0, stretch: 0 };
}

function stretchBy(minutes) {
  const least = "allDay" in drag.entry.dataset ? DAY : STEP;
  const limit = snap(least - (drag.end - drag.start), drag.timed ? STEP : DAY, Math.ceil);
  drag.stretch = Math.max(minutes, Math.min(0, limit));
}

function clear() {
  delete main.dataset.dragged;
  for (const ghost of all(".ghost")) ghost.remove();
  for (const marked of all(".target, .lifted")) marked.classList.remove("target", "lifted");
}

function cancel() {
  drag = null;
  clear();
}

function preview() {
  clear();
  drag.active = true;
  main.dataset.dragged = "";
  drag.entry?.classList.add("lifted");
  const start = drag.start + drag.by, end = drag.end + drag.by + drag.stretch;
  for (const cell of all(drag.timed ? ".column" : ".ground")) {
    const from = Math.max(start - dayOf(cell), 0);
    const to = Math.min(Math.max(end, start + 1) - dayOf(cell), DAY);
    if (from >= to) continue;
    cell.classList.add("target");
    if (!drag.timed) continue;
    const ghost = cell.appendChild(document.createElement("div"));
    ghost.className = "entry box ghost";
    ghost.textContent = `${clock(start)}–${clock(end)}`;
    ghost.style.setProperty("--from", from / 60);
    ghost.style.setProperty("--to", Math.max(to, from + 2 * STEP) / 60);
  }
}

async function drop() {
  const { entry, timed, start, end, by, stretch } = drag;
  [drag, saving] = [null, true];
  if (!entry) {
    const time = timed ? clock(start) : "";
    const place = { day: iso(start).slice(0, 10), time, minutes: end - start };
    await visit(main.querySelector("#new").href + "&" + new URLSearchParams(place));
  } else if (by || stretch) {
    const body = new URLSearchParams({ etag: entry.dataset.etag, by, stretch });
    const name = new URLSearchParams(entry.search).get("name");
    const outdated = document.querySelector(`.toast:has([data-undoes="${CSS.escape(name)}"])`);
    if (await visit("/calendar/move" + entry.search, { body })) outdated?.remove();
  }
  saving = false;
  clear();
}

// timeAt is the time of the nearest cell under the pointer.
function timeAt({ clientX: x, clientY: y }, timed) {
  const away = ({ box }) =>
    Math.max(box.left - x, x - box.right, 0) + Math.max(box.top - y, y - box.bottom, 0);
  const { cell, box } = all(timed ? ".column" : ".ground")
    .map((cell) => ({ cell, box: cell.getBoundingClientRect() }))
    .reduce((a, b) => (away(b) < away(a) ? b : a));
  const minute = timed ? (y - box.top) / box.height * DAY : 0;
  return dayOf(cell) + Math.min(Math.max(minute, 0), DAY - 1);
}

function draw(e) {
  const timed = e.target.matches(".column"), start = snap(timeAt(e, timed), 2 * STEP, Math.floor);
  return { timed, start, end: start + (timed ? 60 : DAY), by: 0, stretch: 0 };
}

main.addEventListener("pointerdown", (e) => {
  swallowClick = false;
  const entry = e.target.closest(".entry[data-etag]");
  if (e.button || dragging() || !(entry || e.target.dataset.day)) return;
  if ([...document.forms].some(isTyped)) return; // what is typed would be lost
  const mine = (drag = entry ? grab(entry) : draw(e));
  Object.assign(drag, { down: e, origin: timeAt(e, drag.timed), grip: e.target.matches(".grip") });
  if (e.pointerType === "touch") setTimeout(() => drag === mine && preview(), HOLD);
});

addEventListener("pointermove", (e) => {
  if (!drag?.down) return;
  const far = Math.hypot(e.clientX - drag.down.clientX, e.clientY - drag.down.clientY) > 4;
  if (!drag.active && (!far || e.pointerType === "touch")) return;
  const time = timeAt(e, drag.timed), step = drag.timed ? STEP : DAY;
  if (!drag.entry) {
    drag.start = snap(Math.min(time, drag.origin), step, Math.floor);
    drag.end = snap(Math.max(time, drag.origin), step, Math.floor) + step;
  } else if (drag.grip) stretchBy(snap(time - drag.origin, step));
  else drag.by = snap(time - drag.origin, step);
  swallowClick = true;
  preview();
});

addEventListener("pointerup", () => drag?.down && drop());
addEventListener("pointercancel", cancel);
addEventListener("blur", cancel);
main.addEventListener("touchmove", (e) => drag?.active && e.preventDefault(), { passive: false });
main.addEventListener("contextmenu", (e) =>
  (drag?.down?.pointerType === "touch" ? e.preventDefault() : cancel()));
main.addEventListener("click", (e) => swallowClick && e.detail && e.preventDefault(), true);

// Arrows add up while Shift is held, so guests hear of one change.
addEventListener("keydown", (e) => {
  if (e.key === "Escape" && drag) {
    e.preventDefault();
    return cancel();
  }
  if (!e.shiftKey || saving || !e.target.matches?.(".entry[data-etag]")) return;
  const right = document.dir === "rtl" ? -DAY : DAY;
  const down = e.target.matches(".box") ? STEP : 7 * DAY;
  const by = { ArrowLeft: -right, ArrowRight: right, ArrowUp: -down, ArrowDown: down }[e.key];
  if (!by) return;
  e.preventDefault();
  drag ??= grab(e.target);
  if (e.ctrlKey || e.metaKey) stretchBy(drag.stretch + by);
  else drag.by += by;
  preview();
  main.querySelector(".ghost")?.scrollIntoView({ block: "nearest" });
}, true);
addEventListener("keyup", (e) => drag && !drag.down && !e.shiftKey && drop());
