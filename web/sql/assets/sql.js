// @ts-check
// The console's editor paints SQL, marks errors, and runs a part of a script. Without it the page
// has a plain textarea.
import { cancel, say } from "asset:app.js";
import { historyMenu, remember } from "asset:sql-history.js";
import { statementAt, statementsOf, tokenize } from "asset:sql-lexer.js";
import { Offers } from "asset:sql-offers.js";

/** @typedef {import("./sql-lexer.js").Token} Token */

/**
 * The server and the URL get only the part that runs. The next page's editor restores the rest.
 * @type {{text: string, from: number, to: number, start: number, end: number} | undefined}
 */
let script;

class Editor {
  paper = Object.assign(document.createElement("pre"), { className: "paint", ariaHidden: "true" });
  /** The part of the text that the page's result belongs to. */
  ran = { from: 0, to: Infinity };

  /** @param {HTMLElement} element */
  constructor(element) {
    this.data = element.dataset;
    this.field = /** @type {HTMLTextAreaElement} */ (element.querySelector("textarea"));
    this.form = /** @type {HTMLFormElement} */ (this.field.form);
    this.writes = this.form.getAttribute("method") === "post";
    element.prepend(this.paper);
    element.classList.add("live");
    this.showHistory();
    this.restore();
    this.paint();
    this.listen();
    new Offers(this.field, this.paper, () => this.dialect);
  }

  get dialect() {
    return this.form._dialect?.value ?? this.data.dialect;
  }

  listen() {
    this.field.addEventListener("input", () => {
      this.ran = { from: 0, to: Infinity };
      delete this.data.error;
      this.paint();
    });
    this.field.addEventListener("scroll", () => this.paper.scrollTo(0, this.field.scrollTop));
    this.field.addEventListener("keydown", (e) => {
      if (e.key !== "Enter" || !(e.ctrlKey || e.metaKey)) return;
      e.preventDefault();
      this.form.requestSubmit(this.form.querySelector("button"));
    });
    // A preview holds only for the text and the parameters that it was made with.
    this.form.addEventListener("input", () => document.querySelector(".preview")?.remove(), true);
    this.form.addEventListener("formdata", ({ formData }) => {
      const { value: text, selectionStart: start, selectionEnd: end } = this.field;
      script = { text, start, end, ...this.partToRun(formData.get("_view") === "plan") };
      formData.set("sql", text.slice(script.from, script.to));
    });
    const stop = /** @type {HTMLElement} */ (this.form.querySelector(".stop"));
    stop.addEventListener("click", () => {
      cancel();
      say(stop.dataset.done);
      this.field.focus();
    });
  }

  /**
   * partToRun returns the selection, or else the statement at the cursor; for a dry run, all.
   * @param {boolean} explains
   */
  partToRun(explains) {
    const { value, selectionStart: from, selectionEnd: to } = this.field;
    if (value.slice(from, to).trim()) return { from, to };
    const statements = statementsOf(tokenize(value, this.dialect));
    if ((this.writes && !explains) || statements.length < 2) return { from: 0, to: value.length };
    const tokens = statementAt(statements, value, from);
    return { from: tokens[0].from, to: tokens.at(-1).to };
  }

  restore() {
    if (!script || script.text.slice(script.from, script.to) !== this.field.value) return;
    const { text, from, to, start, end } = script;
    const isPart = text !== this.field.value;
    if (isPart) remember(this.data.database, text.trim());
    this.ran = { from, to };
    this.field.value = text;
    this.field.rows = Math.max(this.field.rows, Math.min(text.split("\n").length + 1, 16));
    if (this.writes && isPart) this.field.setSelectionRange(from, to);
    else this.field.setSelectionRange(start, end);
  }

  paint() {
    const { from, to } = this.ran;
    const error = Math.min(from + Number(this.data.error), to - 1, this.field.value.length - 1);
    /** @type {Token[]} */
    const tokens = tokenize(this.field.value, this.dialect);
    const spans = document.createDocumentFragment();
    for (const token of tokens) {
      const span = document.createElement("span");
      span.textContent = token.text;
      span.className = token.to <= from || token.from >= to ? "idle" : token.kind;
      span.classList.toggle("wrong", token.from <= error && error < token.to);
      spans.append(span);
    }
    this.paper.replaceChildren(spans, "\n"); // so that a last empty line has its height
    this.paper.scrollTop = this.field.scrollTop;
  }

  showHistory() {
    const statements = remember(this.data.database, this.field.value.trim());
    const place = /** @type {HTMLElement} */ (this.form.querySelector(".history"));
    place.replaceChildren(historyMenu(this.data.history, statements, this.field));
    place.hidden = !statements.length;
  }
}

customElements.define(
  "sql-editor",
  class extends HTMLElement {
    connectedCallback() {
      if (!this.classList.contains("live")) new Editor(this);
    }
  },
);
