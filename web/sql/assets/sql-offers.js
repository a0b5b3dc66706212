// @ts-check
// Shows completions below the cursor of the editor.
import { complete } from "asset:sql-names.js";

export class Offers {
  list = Object.assign(document.createElement("ul"), {
    id: "sql-offers",
    className: "offers",
    role: "listbox",
  });
  /** @type {{from: number, to: number, offers: import("./sql-names.js").Offer[]}} */
  found = { from: 0, to: 0, offers: [] };
  picked = -1;
  wanted = false;
  /** @type {Record<string, Promise<unknown>>} */
  vocabularies = {};

  /**
   * @param {HTMLTextAreaElement} field
   * @param {HTMLElement} paper the painted copy of its text
   * @param {() => string} dialect
   */
  constructor(field, paper, dialect) {
    this.field = field;
    this.paper = paper;
    this.dialect = dialect;
    this.list.ariaLabel = field.ariaLabel;
    field.ariaAutoComplete = "list";
    field.addEventListener("focus", () => this.vocabulary());
    field.addEventListener("input", () => this.open());
    field.addEventListener("keydown", (e) => this.key(e));
    field.addEventListener("blur", () => this.close());
    field.addEventListener("click", () => this.close());
  }

  /** vocabulary loads the database's names once. After a failure, the next key tries again. */
  vocabulary() {
    const url = `${this.field.form?.getAttribute("action")}/names?_dialect=${this.dialect()}`;
    this.vocabularies[url] ??= fetch(url)
      .then((answer) => answer.json())
      .catch(() => void delete this.vocabularies[url]);
    return this.vocabularies[url];
  }

  async open() {
    this.close();
    this.wanted = true;
    const names = await this.vocabulary();
    if (!names || !this.wanted) return;
    this.found = complete(this.field.value, this.field.selectionStart, names, this.dialect());
    if (!this.found.offers.length) return;
    this.list.replaceChildren(...this.found.offers.map((_, i) => this.option(i)));
    this.field.after(this.list);
    this.field.setAttribute("aria-controls", this.list.id);
    this.place();
  }

  /** @param {number} i */
  option(i) {
    const { text, about } = this.found.offers[i];
    const option = Object.assign(document.createElement("li"), {
      id: `sql-offer${i}`,
      role: "option",
    });
    option.dataset.name = text;
    option.append(text, Object.assign(document.createElement("small"), { textContent: about }));
    option.addEventListener("mousedown", (e) => {
      e.preventDefault();
      this.take(i);
    });
    return option;
  }

  /** place moves the list below the token that it completes. */
  place() {
    let end = 0;
    const token = [...this.paper.children].find((span) => {
      end += span.textContent.length;
      return end >= this.field.selectionStart;
    });
    const frame = this.paper.getBoundingClientRect();
    const { left, bottom } = token?.getClientRects()[0] ?? frame;
    this.list.style.left = `${Math.min(left - frame.left, frame.width - this.list.offsetWidth)}px`;
    this.list.style.top = `${bottom - frame.top + 4}px`;
  }

  /** @param {KeyboardEvent} e */
  key(e) {
    const count = this.list.isConnected && !e.ctrlKey && !e.metaKey ? this.found.offers.length : 0;
    if (!count) return this.close();
    if (e.key === "ArrowDown") this.pick((this.picked + 1) % count);
    else if (e.key === "ArrowUp") this.pick((this.picked > 0 ? this.picked : count) - 1);
    else if (e.key === "Tab" || (e.key === "Enter" && this.picked >= 0))
      this.take(Math.max(this.picked, 0));
    else return this.close();
    e.preventDefault();
  }

  /** @param {number} i */
  pick(i) {
    this.list.children[this.picked]?.removeAttribute("aria-selected");
    this.picked = i;
    const option = this.list.children[i];
    option.ariaSelected = "true";
    option.scrollIntoView({ block: "nearest" });
    this.field.setAttribute("aria-activedescendant", option.id);
  }

  /** @param {number} i */
  take(i) {
    const { from, to, offers } = this.found;
    this.field.setRangeText(offers[i].text, from, to, "end");
    this.field.dispatchEvent(new Event("input"));
    if (!offers[i].text.endsWith(".")) this.close();
  }

  close() {
    this.wanted = false;
    this.picked = -1;
    this.list.remove();
    this.field.removeAttribute("aria-controls");
    this.field.removeAttribute("aria-activedescendant");
  }
}
