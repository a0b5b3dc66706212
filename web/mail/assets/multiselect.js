// @ts-check
// The check boxes of the list. The selection survives when the same list is loaded again.
import { idOf, rows } from "asset:changes.js";
import { $, $$ } from "asset:mail.js";

const wholeList = '[data-all], [name="every"]';
/** The names of the checked boxes. @type {Set<string>} */
let checked = new Set();
let listKey = $(".list").dataset.key;
/** The row from which Shift extends the selection. */
let anchor = "";
/** The end and the length of the list when all of it was selected. Later mail is not. */
let whole = { horizon: "", count: "" };

/** @param {HTMLElement} row @returns {HTMLInputElement} */
export const boxOf = (row) => $('[name="sel"]', row);
/** @returns {HTMLInputElement[]} */
const boxes = () => $$('.mails [type="checkbox"]');
/** @param {HTMLInputElement} box */
const nameOf = (box) => box.closest("li")?.dataset.id ?? box.name;

/** Returns the selected rows, if the list is on the screen. @returns {HTMLElement[]} */
export const selectedRows = () =>
  rows().filter((/** @type {HTMLElement} */ row) => boxOf(row).checked && row.checkVisibility());

/** @param {HTMLElement[]} some the rows to select, in place of any others */
export function select(some) {
  checked = new Set(some.map(idOf));
  restore();
}

function restore() {
  for (const box of boxes()) box.checked = checked.has(nameOf(box));
  const out = $(".chosen");
  if (!out) return;
  const horizon = $('[name="horizon"]');
  if (horizon && checked.has("every")) horizon.value = whole.horizon;
  const count = checked.has("every") ? whole.count : $$(".mail :checked").length;
  out.textContent = count ? out.dataset.text.replace("%s", count) : "";
}

/** @param {HTMLInputElement} box */
function extendTo(box) {
  const all = rows().map(boxOf);
  const ends = [all.map(nameOf).indexOf(anchor), all.indexOf(box)].sort((a, b) => a - b);
  if (ends[0] >= 0)
    for (const other of all.slice(ends[0], ends[1] + 1)) other.checked = box.checked;
}

addEventListener("click", ({ target: box, shiftKey }) => {
  if (!(box instanceof HTMLInputElement) || !boxes().includes(box)) return;
  if (box.matches("[data-all]")) for (const row of rows()) boxOf(row).checked = box.checked;
  if (box.name === "sel" && shiftKey) extendTo(box);
  if (box.name !== "every" && !box.checked) for (const all of $$(wholeList)) all.checked = false;
  if (box.name === "every") {
    whole = { horizon: $('[name="horizon"]').value, count: $(".chosen").dataset.every };
  }
  anchor = nameOf(box);
  checked = new Set($$(".mails :checked").map(nameOf));
  restore();
});

document.addEventListener("tv:shown", () => {
  if (listKey !== $(".list").dataset.key) checked.clear();
  listKey = $(".list").dataset.key;
  restore();
});
document.addEventListener("mail:reverted", restore);
