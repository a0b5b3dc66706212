// @ts-check
// A click is meant for the row that was under the pointer. After the first half of a double click,
// or after an event, another row may have moved there. Its buttons take no click for a moment.

/** For how many milliseconds a row counts as just arrived. */
const moment = 500;
/** A pointer that has moved by more pixels has been aimed again. */
const tremble = 8;

/** @type {{x: number, y: number, row?: HTMLElement | null} | undefined} */
let pointer;
/** Whether this page has had a click. */
let clicked = false;

/** @param {EventTarget | null} target @param {string} selector */
const around = (target, selector) =>
  target instanceof Element ? /** @type {HTMLElement | null} */ (target.closest(selector)) : null;

function markArrival() {
  const row = pointer && around(document.elementFromPoint(pointer.x, pointer.y), "li, tr");
  if (!pointer || !row || row === pointer.row) return;

  pointer.row = row;
  row.dataset.arrived = "";
  setTimeout(() => delete row.dataset.arrived, moment);
}

/** @param {PointerEvent} e */
function follow({ clientX: x, clientY: y, target }) {
  if (pointer && Math.hypot(x - pointer.x, y - pointer.y) < tremble) return;

  pointer?.row?.removeAttribute("data-arrived");
  pointer = { x, y, row: around(target, "li, tr") };
}

/** @param {MouseEvent} e */
function guard(e) {
  const begunOnLastPage = e.detail > 1 && !clicked;
  if (e.detail && around(e.target, begunOnLastPage ? "button" : "[data-arrived] button")) {
    e.preventDefault();
    e.stopImmediatePropagation();
    return;
  }

  clicked = true;
  setTimeout(markArrival); // a script may take the row away at once
}

addEventListener("pointermove", follow, true);
addEventListener("pointerdown", follow, true);
addEventListener("click", guard, true);
document.addEventListener("tv:shown", markArrival);
