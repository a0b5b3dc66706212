// @ts-check
// Actions on conversations, from buttons, keys, dragging and swiping. An action names the messages
// that were on the page when it was started, shows its effect at once, and is sent in the background.
import { busy, probe, problemOf, refresh, say, visit } from "asset:app.js";
import { anticipate, confirmed, idOf, outdated, rowOf } from "asset:changes.js";
import { $, $$, text } from "asset:mail.js";
import { boxOf, select, selectedRows } from "asset:multiselect.js";
import { close, currentRow, moveTo, planAdvance, position, reload } from "asset:navigation.js";

/**
 * @typedef {{ids: string[], every?: string}} Target conversations, or all of the list `every`
 * @typedef {{text: string, undo: string[] | null}} Result
 * @typedef {{result: Promise<Result>, id: string, reading: boolean, until?: number}} Move
 */

const moves = ["archive", "trash", "junk", "notjunk", "move", "snooze", "delete"];
/** The latest moves. @type {Move[]} */
let undoable = [];
/** The request whose result is to be announced. @type {Promise<Result> | undefined} */
let latest;
/** The notice that offers to undo the latest move. @type {HTMLElement | undefined} */
let offer;
/** Whether no other form has been sent since the latest move. */
let movedLast = false;

/**
 * Returns what a control acts on: its row, the open conversation or the selected rows. Without a
 * control, the selected rows or else the cursor's conversation.
 * @param {Element} [control]
 * @returns {Target}
 */
export function targetOf(control) {
  const row = control?.closest(".mail");
  if (row) return { ids: [idOf(row)] };
  const selected = control?.closest(".reader") ? [] : selectedRows().map(idOf);
  if (selected.length) return { ids: selected, every: $('[name="every"]:checked')?.value };
  return { ids: currentRow() || position.reading ? [position.id] : [] };
}

/** Returns the toolbar that has the controls for a target. @param {Target} target */
export function toolbarOf({ ids }) {
  const isShown = ids.length === 1 && $(".thread")?.dataset.id === ids[0];
  return isShown ? $(".reader .acts") : $(".mails > .acts");
}

/** Returns the star button of a conversation. @param {string} id @returns {HTMLButtonElement[]} */
export function starsOf(id) {
  const shown = $(".thread")?.dataset.id === id ? $$(".reader [aria-pressed]") : [];
  return rowOf(id) ? [$(".star", rowOf(id)), ...shown] : shown;
}

/** Returns the name of a conversation's messages. @param {string} id @returns {string | undefined} */
function selectionOf(id) {
  if (rowOf(id)) return boxOf(rowOf(id)).value;
  if ($(".thread")?.dataset.id === id) return $('.reader [name="sel"]').value;
}

/** @param {string} id @param {boolean} starred */
function showStar(id, starred) {
  for (const star of starsOf(id)) {
    Object.assign(star, { value: starred ? "unflag" : "flag", ariaPressed: String(starred) });
  }
}

/** Returns how an action changes a row. @param {string} verb @returns {(row: HTMLElement) => void} */
function effectOf(verb) {
  const inFolder = /^\d+$/.test($('[name="in"]').value);
  return (row) => {
    if (verb === "flag" || verb === "unflag") showStar(idOf(row), verb === "flag");
    if (verb === "read" || verb === "unread") row.classList.toggle("unseen", verb === "unread");
    if (verb === "read") $(".dot", row)?.remove();
    if (!moves.includes(verb)) return;
    if (inFolder || verb === "trash" || verb === "junk") return row.remove();
    row.dataset.moved = ""; // it stays in this list, but its messages get other names
    $(".where", row)?.remove();
  };
}

/** @param {URLSearchParams} body @returns {Promise<Result>} */
async function post(body) {
  const { dataset } = document.documentElement;
  const keepalive = body.toString().length < 4000; // browsers allow 64 KiB for all such requests
  const request = { method: "POST", body, keepalive, headers: { Accept: "application/json" } };
  const answer = await fetch("/mail/act", request).catch(async () => {
    throw new Error((await probe()) === undefined ? dataset.offline : dataset.unknown);
  });
  if (answer.headers.get("Content-Type") === "application/json") return answer.json();
  if (answer.redirected) location.reload(); // to the login
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  throw new Error(problemOf(page)?.textContent ?? answer.statusText);
}

/**
 * Shows a request's result unless a later one follows. An error and the latest move are always shown.
 * @param {Promise<Result>} request
 * @param {Move} [move]
 */
async function announce(request, move) {
  latest = request;
  if (move) offer?.remove();
  $(".toast:not(:has(button))")?.remove();
  try {
    const result = await request;
    if (move) move.until = Date.now() + 10_000;
    if (move && result.undo && move === undoable.at(-1)) offerUndo(move, result.text);
    else if (latest === request) say(result.text, undefined, 10);
  } catch (error) {
    latest = undefined;
    say(/** @type {Error} */ (error).message, undefined, 20);
  }
  refresh();
}

/** Offers to undo a move for what is left of its time. @param {Move} move @param {string} done */
function offerUndo(move, done) {
  const button = Object.assign(document.createElement("button"), { textContent: text("Undo") });
  button.onclick = () => busy(null, undo(move));
  const seconds = ((move.until ?? 0) - Date.now()) / 1000;
  if (seconds > 0) offer = say(done, button, seconds);
}

/**
 * Performs an action. It returns a promise only if further keys must wait for it.
 * @param {Record<string, string>} fields "do", and what the action needs besides
 * @param {Target} target
 * @returns {Promise<boolean> | undefined}
 */
export function act(fields, target) {
  const { ids, every } = target;
  if (ids.some((id) => rowOf(id)?.matches("[data-moved]"))) {
    return reload().then((/** @type {boolean} */ shown) => shown && (act(fields, target) ?? true));
  }
  const selections = ids.map(selectionOf);
  if (!ids.length || selections.includes(undefined)) {
    return void say(text(ids.length ? "Gone" : "None"));
  }
  const body = new URLSearchParams({ ...fields, in: $('[name="in"]').value, every: every ?? "" });
  if (every) body.set("horizon", $('[name="horizon"]')?.value ?? "");
  for (const selection of selections) body.append("sel", selection ?? "");
  const verb = fields.do.split(":")[0];
  if (verb === "delete") {
    // The server asks first, and then leads back to the list.
    body.set("back", $(':is(#mails, .reader) [name="back"]').value);
    return confirmed(every ? undefined : ids).then(
      async () => !!(await visit("/mail/act", { body })),
    );
  }
  // Opening marks a conversation as read, so that must come first.
  const earlier = [confirmed(every ? undefined : ids), verb === "unread" && position.loading];
  const result = Promise.all(earlier).then(() => post(body));
  const move = moves.includes(verb) && { result, id: ids[0], reading: position.reading };
  movedLast ||= !!move;
  if (move) undoable = [...undoable.slice(-99), move];
  announce(result, move || undefined);
  show(verb, ids, result);
  if (every) return reload();
}

/** @param {string} verb @param {string[]} ids @param {Promise<Result>} result */
function show(verb, ids, result) {
  const { id } = position;
  const advance = moves.includes(verb) && planAdvance(ids);
  anticipate(ids, effectOf(verb), result);
  if (!rowOf(id) && verb.endsWith("flag") && ids.includes(id)) showStar(id, verb === "flag");
  if (ids.some((one) => !rowOf(one) || boxOf(rowOf(one)).checked)) {
    select(selectedRows().filter((/** @type {HTMLElement} */ row) => !ids.includes(idOf(row))));
  }
  if (advance) advance();
  else if (verb === "unread" && ids.includes(id)) close();
}

/** Undoes the latest move, or whatever else was done after it. */
export const undoLast = () => (movedLast ? undo() : $$(".toast button").at(-1)?.click());

/** Takes a move back, and returns to its conversation. */
async function undo(last = undoable.at(-1)) {
  undoable = undoable.filter((move) => move !== last);
  offer?.remove();
  const names = (await last?.result.catch(() => {}))?.undo;
  if (!last || !names) return true;
  const body = new URLSearchParams([["do", "undo"], ...names.map((name) => ["undo", name])]);
  const result = post(body);
  await announce(result);
  const writing = !!$("#write"); // the form stays, and a refresh brings the row back
  if (latest !== result || !(writing || (await reload()))) return false;
  if (!writing && rowOf(last.id)) moveTo(rowOf(last.id), last.reading || position.reading);
  const earlier = undoable.at(-1);
  const done = await earlier?.result.catch(() => undefined);
  if (earlier && done?.undo) offerUndo(earlier, done.text);
  return true;
}

// This listener runs before that of app.js.
document.addEventListener("submit", (e) => {
  const button = /** @type {HTMLButtonElement} */ (e.submitter);
  if (!button?.closest("#mails, .reader .acts")) {
    movedLast = false;
    return;
  }
  e.preventDefault();
  button.closest("details")?.removeAttribute("open");
  $("#more-actions:popover-open")?.hidePopover();
  busy(null, act({ do: button.value }, targetOf(button)) ?? Promise.resolve());
});

document.addEventListener("tv:shown", () => outdated() && refresh());

const dragType = "text/x-trivet-mail";
/** @param {DragEvent} e @returns {HTMLElement | null} */
const dropTarget = ({ target, dataTransfer }) =>
  dataTransfer?.types.includes(dragType) && target instanceof Element
    ? target.closest('.side [data-box]:not([aria-current]), .side [data-key="gs"]')
    : null;

addEventListener("dragstart", ({ target, dataTransfer }) => {
  const row = /** @type {HTMLElement} */ (target).closest?.(".mail");
  if (!row || !dataTransfer) return;
  if (!boxOf(row).checked) select([row]);
  dataTransfer.setData(dragType, "selected");
  dataTransfer.effectAllowed = "move";
});
addEventListener("dragover", (e) => {
  const link = dropTarget(e);
  for (const other of $$(".side a")) other.classList.toggle("over", other === link);
  if (link) e.preventDefault();
});
addEventListener("drop", (e) => {
  const link = dropTarget(e);
  if (!link) return;
  e.preventDefault();
  link.classList.remove("over");
  act({ do: link.dataset.box ? `move:${link.dataset.box}` : "flag" }, targetOf());
});

if (navigator.maxTouchPoints) {
  import($("main").dataset.swipes).then(({ swipes }) =>
    swipes((/** @type {string} */ verb, /** @type {HTMLElement} */ row) =>
      act({ do: verb }, targetOf(row)),
    ),
  );
}
