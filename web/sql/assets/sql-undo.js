// @ts-check
// Undo and redo for the editor. The browser's own history ends with its field, which each run replaces.

/** @typedef {{text: string, caret: number}} State */

const mostStates = 200;
/** The states of each draft, and the index of the present one. @type {Map<number, {states: State[], at: number}>} */
const histories = new Map();

export class Undo {
  /** The kind of input that may continue the present state. */
  typing = "";

  /**
   * @param {HTMLTextAreaElement} field
   * @param {() => number} draft returns the id of the field's draft
   */
  constructor(field, draft) {
    this.field = field;
    this.draft = draft;
    this.record();

    field.addEventListener("input", (e) => this.record(/** @type {InputEvent} */ (e)));
    field.addEventListener("beforeinput", (e) => {
      if (e.inputType.startsWith("history")) this.move(e, e.inputType === "historyUndo" ? -1 : 1);
    });
    field.addEventListener("keydown", (e) => {
      const key = (e.ctrlKey || e.metaKey) && !e.altKey && e.key.toLowerCase();
      if (key === "z" || key === "y") this.move(e, key === "y" || e.shiftKey ? 1 : -1);
    });
  }

  get history() {
    const history = histories.get(this.draft()) ?? { states: [], at: -1 };
    histories.set(this.draft(), history);
    return history;
  }

  /** record notes the field's text. A word that is typed or deleted is one step. @param {InputEvent} [e] */
  record(e) {
    const history = this.history;
    const { value: text, selectionEnd: caret } = this.field;
    const last = history.states[history.at];
    if (last?.text === text) return;

    const change = text.length - last?.text.length;
    const adjoins = Math.abs(change) === 1 && caret - last.caret === change;
    const continues = adjoins && e?.inputType === this.typing && e.data !== " ";
    const kept = history.states.slice(0, history.at + (continues ? 0 : 1));

    history.states = [...kept.slice(-mostStates), { text, caret }];
    history.at = history.states.length - 1;
    this.typing = e?.inputType ?? "";
  }

  /**
   * @param {Event} e
   * @param {number} by
   */
  move(e, by) {
    e.preventDefault();
    const state = this.history.states[this.history.at + by];
    if (!state) return;

    this.history.at += by;
    this.typing = "";
    this.field.value = state.text;
    this.field.setSelectionRange(state.caret, state.caret);
    this.field.dispatchEvent(new Event("input"));
  }
}
