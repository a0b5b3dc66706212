// @ts-check
// Keeps all that is typed into the editor as drafts, and shows them as tabs.
import { say, visit } from "asset:app.js";
import { attempt, forget, load, loadAll, store } from "asset:sql-browser-storage.js";

/**
 * @typedef {object} Draft
 * @property {number} id when it was opened
 * @property {string} text all of the editor's text
 * @property {string} sql the statement of its last page
 * @property {string} url of that page
 * @property {string} [name] of the saved query that it comes from
 * @property {boolean} [typed] if not, it only shows a link's statement, and is not stored
 * @property {string} [dialect] if the user has chosen one
 * @property {{sql: string, from: number, start: number, end: number}} [sent] what was run last, and the selection
 */

const titleLength = 24;
const currentKey = "trivet-sql-draft";
const [arrival] = /** @type {PerformanceNavigationTiming[]} */ (
  performance.getEntriesByType("navigation")
);

/** The next page continues the current draft, even if it has no statement. */
let resumes = arrival?.type === "reload";
/** The next page begins a new draft. */
let begins = false;
let currentID = Number(attempt(() => sessionStorage[currentKey]));

/**
 * @param {string} tag
 * @param {object} properties
 */
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);

export class Drafts {
  /**
   * @param {HTMLElement} bar
   * @param {string} sql the statement of the page
   */
  constructor(bar, sql) {
    this.bar = bar;
    this.folder = `draft/${bar.dataset.database}/`;

    const page = { sql, url: bar.dataset.url ?? "", name: bar.dataset.name };
    /** @type {Draft} */
    this.current = this.find(sql) ?? { id: Date.now(), text: sql, ...page };
    resumes = false;
    begins = false;
    this.update(page);
  }

  stored() {
    /** @type {Draft[]} */
    const all = loadAll(this.folder);
    return all.sort((a, b) => a.id - b.id);
  }

  /**
   * find returns the draft that a page belongs to, if there is one.
   * @param {string} sql
   */
  find(sql) {
    if (begins) return undefined;

    const all = this.stored();
    const last = all.find((draft) => draft.id === currentID);
    if (last?.sql === sql || last?.sent?.sql === sql || (last && resumes && !sql)) return last;
    return all.findLast((draft) => draft.sql === sql);
  }

  /** @param {Partial<Draft>} changes */
  update(changes) {
    const draft = this.current;
    const elsewhere = load(this.folder + draft.id);
    if (elsewhere && elsewhere.text !== draft.text) draft.id = Date.now(); // another window keeps its text

    Object.assign(draft, changes);
    if (draft.typed && draft.text.trim()) store(this.folder + draft.id, draft);
    else forget(this.folder + draft.id);

    this.choose(draft);
    this.draw();
  }

  /** @param {Draft} draft */
  choose(draft) {
    currentID = draft.id;
    attempt(() => sessionStorage.setItem(currentKey, `${draft.id}`));
  }

  /**
   * add makes a text the current draft, without changing the page.
   * @param {string} text
   */
  add(text) {
    this.current = { id: Date.now(), text, sql: "", url: this.bar.dataset.empty ?? "" };
  }

  /** @param {Draft} [draft] without one, an empty draft is opened */
  open(draft) {
    if (draft) this.choose(draft);
    begins = !draft;
    visit(draft?.url ?? this.bar.dataset.empty).then((/** @type {boolean} */ shown) => {
      begins = false;
      if (shown) document.getElementById("sql")?.focus();
    });
  }

  /** @param {Draft} draft */
  close(draft) {
    forget(this.folder + draft.id);
    if (draft.id === this.current.id) this.open(this.stored().at(-1));
    else this.draw();
    if (!draft.typed) return;

    const undo = element("button", { textContent: this.bar.dataset.undo });
    const toast = say(this.bar.dataset.closed, undo, 20);
    undo.onclick = () => {
      toast.remove();
      store(this.folder + draft.id, draft);
      this.open(draft);
    };
  }

  draw() {
    const all = this.stored();
    if (!all.some((draft) => draft.id === this.current.id)) all.push(this.current);

    const add = this.button("+", this.bar.dataset.new, () => this.open());
    this.bar.replaceChildren(...all.map((draft) => this.tab(draft)), add);
    this.bar.hidden = false;

    const tab = /** @type {HTMLElement} */ (this.bar.querySelector(":has(> [aria-current])"));
    this.bar.scrollLeft = tab.offsetLeft;
  }

  /** @param {Draft} draft */
  tab(draft) {
    const words = draft.text.slice(0, 200).trim().replace(/\s+/g, " ");
    const title = draft.name || words.replace(/^SELECT \* FROM /i, "") || `${this.bar.dataset.new}`;
    const short = title.length > titleLength ? `${title.slice(0, titleLength)}…` : title;

    const link = element("button", { textContent: short, title: words, dir: "auto" });
    link.onclick = () => this.open(draft);
    if (draft.id === this.current.id) link.ariaCurrent = "true";

    const close = this.button("×", `${this.bar.dataset.close}: ${short}`, () => this.close(draft));
    const tab = element("span", {});
    tab.append(link, close);
    return tab;
  }

  /**
   * @param {string} textContent
   * @param {string | undefined} title
   * @param {() => void} onclick
   */
  button(textContent, title, onclick) {
    return element("button", { textContent, title, ariaLabel: title, onclick });
  }
}
