// @ts-check
// The console's editor paints SQL, marks errors, and runs a part of a script. Without it the page
// has a plain textarea.
import { cancel, say } from "asset:app.js";
import { Drafts } from "asset:sql-drafts.js";
import { historyMenu, remember } from "asset:sql-history.js";
import { statementAt, statementsOf, tokenize } from "asset:sql-lexer.js";
import { Offers } from "asset:sql-offers.js";
import { Undo } from "asset:sql-undo.js";

/** @typedef {import("./sql-lexer.js").Token} Token */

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
    this.saveForm = document.forms.namedItem("save");
    element.prepend(this.paper);
    element.classList.add("live");

    const { value, defaultValue } = this.field;
    this.drafts = new Drafts(document.querySelector(".drafts"), defaultValue);
    if (value !== defaultValue) {
      // It was typed before this script had loaded.
      this.drafts.add(value);
      this.drafts.update({ typed: true });
    }

    this.showHistory();
    this.restore();
    this.paint();
    this.listen();
    new Undo(this.field, () => this.drafts.current.id);
    new Offers(this.field, this.paper, () => this.dialect);
  }

  get dialect() {
    const name = this.form._dialect?.value ?? this.data.dialect;
    return name === "mail" ? "postgresql" : name;
  }

  listen() {
    this.field.addEventListener("input", () => {
      this.ran = { from: 0, to: Infinity };
      delete this.data.error;
      this.drafts.update({ text: this.field.value, typed: true });
      this.grow(16);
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
    this.form.addEventListener("formdata", ({ formData }) => this.send(formData));
    this.form._dialect?.addEventListener("change", () => {
      this.drafts.update({ dialect: this.form._dialect.value });
    });
    this.saveForm?.addEventListener("formdata", ({ formData }) => this.save(formData));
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

  /**
   * send replaces the text of a form by the part that runs. The server and the URL get only that.
   * @param {FormData} data
   */
  send(data) {
    const { value, selectionStart: start, selectionEnd: end } = this.field;
    const { from, to } = this.partToRun(data.get("_view") === "plan");
    const sql = value.slice(from, to);

    data.set("sql", sql);
    const typed = this.drafts.current.typed || sql !== this.field.defaultValue;
    this.drafts.update({ text: value, typed, sent: { sql, from, start, end }, dialect: undefined });
  }

  /**
   * save gives the form that saves the present text, dialect and parameters, even if they have not run.
   * @param {FormData} data
   */
  save(data) {
    const isPageStatement =
      this.ran.to !== Infinity || this.field.value === this.field.defaultValue;
    if (!isPageStatement) this.send(data);

    const form = /** @type {HTMLFormElement} */ (this.saveForm);
    const url = new URL(form.action);
    for (const field of this.form.querySelectorAll("input:not([type=hidden]), select")) {
      const { name, value } = /** @type {HTMLInputElement} */ (field);
      url.searchParams.set(name, value);
    }
    form.action = url.href;
  }

  /** leaveSavedQuery keeps the next text from replacing the page's saved query. */
  leaveSavedQuery() {
    this.form._saved?.remove();
    for (const field of this.saveForm?.querySelectorAll("input") ?? []) {
      if (field.name === "name" || field.name === "replaces") field.value = "";
    }
    for (const kept of this.saveForm?.querySelectorAll(".kept") ?? []) kept.remove();
  }

  /** restore puts the rest of the draft around the page's statement. */
  restore() {
    const { text, sql, sent, dialect } = this.drafts.current;
    if (dialect && !sql && this.form._dialect) this.form._dialect.value = dialect;
    this.field.value = text;
    this.grow(8);

    if (sent?.sql !== sql || !text.startsWith(sql, sent.from)) {
      if (text !== sql) delete this.data.error;
      return;
    }

    const isPart = text !== sql;
    if (isPart) remember(this.data.database, text.trim());
    this.ran = { from: sent.from, to: sent.from + sql.length };
    if (this.writes && isPart) this.field.setSelectionRange(this.ran.from, this.ran.to);
    else this.field.setSelectionRange(sent.start, sent.end);
  }

  /** @param {number} most lines */
  grow(most) {
    const field = this.field;
    while (field.rows < most && field.scrollHeight > field.clientHeight + 2) field.rows++;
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
    const choose = (/** @type {string} */ sql) => {
      this.drafts.add(sql);
      this.leaveSavedQuery();
      this.field.value = sql;
      this.field.focus();
      this.field.dispatchEvent(new Event("input"));
    };
    place.replaceChildren(historyMenu(this.data.history, statements, choose));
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
