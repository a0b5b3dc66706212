// @ts-check
// A cell's editor comes from the server. Keys that are pressed before it is there are entered then.
import { unfinished } from "asset:app.js";

/** @typedef {{text: string, saves: boolean}} Keys */

/** The keys for each cell that was clicked and has not opened yet. @type {Map<string, Keys>} */
const waiting = new Map();
/** Those of the cell that was clicked last. @type {Keys | undefined} */
let latest;

/** Names a cell among those of all tables. @param {Element | null} control one that has its place */
function nameOf(control) {
  const table = document.querySelector('#rows [name="table"]')?.getAttribute("value");
  return `${location.pathname} ${table} ${control?.getAttribute("value")}`;
}

addEventListener(
  "submit",
  ({ submitter }) => {
    // Keys from an earlier attempt are shown first, and not saved at once.
    if (!unfinished.size) for (const keys of waiting.values()) keys.saves = false;
    const place = submitter?.matches(".cell") && nameOf(submitter);
    latest = place ? (waiting.get(place) ?? { text: "", saves: false }) : undefined;
    if (place && latest) waiting.set(place, latest);
  },
  true,
);

addEventListener(
  "keydown",
  (e) => {
    const command = (e.ctrlKey || e.metaKey) && !e.getModifierState("AltGraph");
    if (!latest || !unfinished.size || command) return;

    if ([...e.key].length === 1) latest.text += e.key;
    else if (e.key === "Backspace") latest.text = [...latest.text].slice(0, -1).join("");
    else if (e.key === "Enter") latest.saves = latest.text !== "";
    else return;

    e.preventDefault();
    e.stopImmediatePropagation();
  },
  true,
);

document.addEventListener("tv:shown", () => {
  const place = nameOf(document.querySelector('.editor [name="place"]'));
  const keys = waiting.get(place);
  waiting.delete(place);
  if (keys === latest) latest = undefined;
  if (keys) enter(keys); // after a refusal of the last cell, they wait until their own opens
});

/** Types into the open editor, in place of its text. @param {Keys} keys */
function enter({ text, saves }) {
  const field = document.querySelector('.editor [name="value"]');
  if (!text || !(field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement)) return;

  field.focus();
  field.select();
  document.execCommand("insertText", false, text);
  if (saves && field instanceof HTMLInputElement) document.getElementById("save-cell")?.click();
}
