// @ts-check
// <mail-people> shows the recipients of an address field as chips, and completes what is typed. The
// server splits and validates the text; until it answers, the text is one unchecked chip.
import { $, $$ } from "asset:mail.js";

/** @typedef {{text: string, name?: string, address?: string}} Recipient address is "" if invalid */

const maxSuggestions = 8;
const wholeAddress = /^[^\s"<@]+@[^\s@]+\.[^\s@]+$/;

/** @param {string} tag @param {object} properties */
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);

/** Returns text without case and diacritics. @param {string} text */
const fold = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

/** Returns the server's answer, or "" if there is none. @param {string} url @param {RequestInit} [options] */
function ask(url, options) {
  return fetch(url, { ...options, redirect: "error", signal: AbortSignal.timeout(15000) })
    .then((answer) => (answer.ok ? answer.text() : ""))
    .catch(() => "");
}

/** Returns the contacts that the server finds. @param {string} typed */
async function search(typed) {
  const lines = await ask(`/mail/contacts/match?${new URLSearchParams({ q: typed })}`);
  return lines.split("\n").filter(Boolean);
}

/** Reports whether a word of a contact begins with some text. @param {string} contact @param {string} typed */
function begins(contact, typed) {
  const words = (/** @type {string} */ text) => ` ${fold(text).replace(/[\s"<.@_-]+/g, " ")}`;
  return words(contact).includes(words(typed));
}

/** Reports whether the last character of typed text ends a recipient. @param {string} typed */
function isFinished(typed) {
  const unquoted = typed.replace(/"(\\.|[^"\\])*("|$)/g, "");
  if (unquoted.endsWith(" ")) return wholeAddress.test(typed.trim());
  return /[;；]$|@.*[,，،]$|^\s*,$/.test(unquoted); // a comma may also be part of a name
}

/** The list of completions below a field. */
class Suggestions {
  /** @type {string[]} */
  values = [];
  index = -1;

  /** @param {HTMLInputElement} input @param {(value: string) => void} choose */
  constructor(input, choose) {
    this.input = input;
    const ariaLabel = input.labels?.[0].textContent;
    this.list = element("div", { id: `${input.id}-options`, role: "listbox", ariaLabel });
    this.list.onclick = ({ target }) => {
      if (target !== this.list) choose(/** @type {Element} */ (target).textContent);
    };
    Object.assign(input, { role: "combobox", ariaAutoComplete: "list" });
    input.setAttribute("aria-controls", this.list.id);
    this.show([]);
  }

  /** @param {string[]} values @param {number} index of the selected one */
  show(values, index = -1) {
    const { input, list } = this;
    this.values = values.slice(0, maxSuggestions);
    this.index = index;
    const options = this.values.map((textContent, i) =>
      element("div", { textContent, id: list.id + i, role: "option", ariaSelected: i === index }),
    );
    list.replaceChildren(...options);
    list.hidden = !options.length;
    input.ariaExpanded = String(!list.hidden);
    input.setAttribute("aria-activedescendant", options[index]?.id ?? "");
    options[index]?.scrollIntoView({ block: "nearest" });
  }

  /** @param {number} by 1 or -1 */
  move(by) {
    const { length } = this.values;
    this.show(this.values, this.index < 0 ? 0 : (this.index + by + length) % length);
  }
}

class AddressField extends HTMLElement {
  /** @type {HTMLInputElement} */
  input = $("input", this);
  /** @type {HTMLTemplateElement} */
  template = $("#chip");
  suggestions = new Suggestions(this.input, (value) => this.commit(value));
  announcer = element("span", { className: "sight", role: "status" });
  summary = element("span", { id: `${this.input.id}-summary`, hidden: true });
  /** Resolves when the server has checked all chips. @type {Promise<unknown>} */
  settled = Promise.resolve();
  /** Counts the searches, so that a late answer is ignored. */
  searches = 0;

  connectedCallback() {
    const { input } = this;
    if (this.contains(this.summary)) return; // its form has only moved within the page
    input.removeAttribute("list");
    input.placeholder = " "; // lets the style sheet tell whether it is empty
    this.append(this.suggestions.list, this.announcer, this.summary);
    if (input.value === input.defaultValue) {
      input.before(...JSON.parse(this.dataset.chips ?? "").map(this.chipOf, this));
      input.value = input.defaultValue = "";
    }
    this.describe();
    input.form?.addEventListener("formdata", (e) => e.formData.set(input.name, this.value));
    input.oninput = (e) => this.typed(/** @type {InputEvent} */ (e));
    input.onpaste = (e) => this.pasted(e);
    input.onblur = () => document.activeElement !== input && this.commit();
    this.addEventListener("keydown", (e) => this.pressed(e));
    // The field keeps the focus, so that nothing moves before the click.
    this.addEventListener("mousedown", (e) => e.target !== input && e.preventDefault());
    this.addEventListener("click", (e) => this.clicked(/** @type {Element} */ (e.target)));
  }

  /** @returns {HTMLElement[]} */
  get chips() {
    return $$(".recipient", this);
  }

  /** The text to post. After a comma, an invalid entry could pass for a part of the next name. */
  get value() {
    const separator = this.chips.every((chip) => chip.dataset.address) ? ", " : "; ";
    const entries = [...this.chips.map((chip) => chip.title), this.input.value.trim()];
    return entries.filter(Boolean).join(separator);
  }

  /** @param {Recipient} recipient @returns {HTMLElement} */
  chipOf({ text, name, address }) {
    const { content, dataset } = this.template;
    const chip = $(".recipient", content).cloneNode(true);
    const [label, remove] = chip.children;
    chip.title = text;
    chip.dataset.address = address?.toLowerCase() ?? "";
    chip.classList.toggle("invalid", address === "");
    // A name alone would hide where a reply goes.
    label.append(name || address || text);
    if (name) label.append(" ", element("small", { textContent: address }));
    label.ariaLabel = address === "" ? `${dataset.invalid}: ${text}` : label.textContent;
    remove.ariaLabel = `${dataset.remove}: ${text}`;
    return chip;
  }

  /** @param {HTMLElement[]} chips */
  labelsOf = (chips) => chips.map((chip) => chip.children[0].ariaLabel).join(", ");

  /** Lets screen readers name the recipients when the field gets the focus. */
  describe() {
    this.summary.textContent = this.labelsOf(this.chips);
    this.input.setAttribute("aria-describedby", `objection ${this.summary.id} chip-keys`);
  }

  /** Tells screen readers and the form of a change. @param {"added" | "removed"} change @param {HTMLElement[]} chips */
  report(change, chips) {
    const news = `${this.template.dataset[change]}: ${this.labelsOf(chips)}`;
    if (chips.length) this.announcer.textContent = news;
    this.describe();
    this.input.dispatchEvent(new CustomEvent("input", { bubbles: true }));
  }

  /** @param {InputEvent} e */
  typed(e) {
    if (e instanceof CustomEvent) return;
    const { value } = this.input;
    if (!e.isComposing && isFinished(value)) this.commit(value.slice(0, -1));
    else this.suggest(value.trim());
  }

  /** Shows matches from the page at once, and adds those of the server. @param {string} typed */
  async suggest(typed) {
    const { suggestions } = this;
    const current = ++this.searches;
    if (!typed) return suggestions.show([]);
    const taken = this.chips.map((chip) => chip.title);
    const isNew = (/** @type {string} */ value) => !taken.includes(value);
    // Enter must not replace a whole address by a longer one.
    const first = wholeAddress.test(typed) ? -1 : 0;
    /** @type {string[]} */
    const book = $$("#book option").map((/** @type {HTMLOptionElement} */ o) => o.value);
    const known = book.filter((value) => begins(value, typed));
    suggestions.show(known.filter(isNew), first);
    await new Promise((resolve) => setTimeout(resolve, 100));
    const found = current === this.searches ? await search(typed) : [];
    if (current !== this.searches) return;
    suggestions.show([...new Set([...known, ...found])].filter(isNew), suggestions.index);
  }

  /**
   * Turns text into chips.
   * @param {string} text
   * @param {boolean} complete whether the text may stand for the only contact that it matches
   */
  commit(text = this.input.value, complete = false) {
    this.input.value = "";
    this.suggest("");
    if (!text.trim()) return;
    const chip = this.chipOf({ text: text.trim() });
    this.input.before(chip);
    this.report("added", []);
    this.settled = Promise.all([this.settled, this.check(chip, complete)]);
  }

  /** Replaces an unchecked chip by its recipients. @param {HTMLElement} chip @param {boolean} complete */
  async check(chip, complete) {
    const found = complete && !wholeAddress.test(chip.title) ? await search(chip.title) : [];
    const body = new URLSearchParams({ text: found.length === 1 ? found[0] : chip.title });
    const answer = await ask("/mail/recipients", { method: "POST", body });
    if (!chip.parentNode) return;
    if (!answer) return this.report("added", [chip]); // sending checks it
    const seen = new Set(this.chips.map(({ dataset }) => dataset.address));
    /** @type {HTMLElement[]} */
    const all = JSON.parse(answer).map(this.chipOf, this);
    const added = all.filter(
      ({ dataset: { address } }) => !address || (!seen.has(address) && seen.add(address)),
    );
    const focused = chip.contains(document.activeElement);
    chip.replaceWith(...added);
    if (focused) this.select(added.at(-1));
    this.report("added", added);
  }

  /** Takes pasted addresses with their line breaks, which the field would drop. @param {ClipboardEvent} e */
  pasted(e) {
    const text = e.clipboardData?.getData("text/plain").trim() ?? "";
    const { value, selectionStart, selectionEnd } = this.input;
    if (!text.includes("@")) return;
    e.preventDefault();
    const unfolded = text.replace(/\r?\n[ \t]+/g, " ");
    this.commit(value.slice(0, selectionStart ?? 0) + unfolded + value.slice(selectionEnd ?? 0));
  }

  /** Focuses a chip, or else the field. @param {HTMLElement} [chip] */
  select(chip) {
    (chip ? $("button", chip) : this.input).focus();
  }

  /** Removes a chip, and puts some text into the field. @param {HTMLElement} chip */
  drop(chip, text = "") {
    this.commit();
    this.input.focus();
    this.input.value = text;
    chip.remove();
    this.report("removed", text ? [] : [chip]);
  }

  /** @param {Element} target */
  clicked(target) {
    const chip = this.chips.find((one) => one.contains(target));
    if (chip) this.drop(chip, chip.children[1].contains(target) ? "" : chip.title);
    else if (target === this) this.input.focus();
    else if (target.matches("[data-more]")) {
      target.remove();
      $("#cc").focus();
    }
  }

  /** @param {KeyboardEvent} e */
  pressed(e) {
    if (e.isComposing) return;
    const chip = this.chips.find((one) => one.contains(/** @type {Node} */ (e.target)));
    if (chip ? this.keyOnChip(e, chip) : e.target === this.input && this.keyInField(e)) {
      e.preventDefault();
    }
  }

  /** Returns -1 for the arrow towards the first chip, 1 for the other, or 0. @param {string} key */
  stepOf(key) {
    return ({ ArrowLeft: -1, ArrowRight: 1 }[key] ?? 0) * (this.matches(":dir(rtl)") ? -1 : 1);
  }

  /** Reports whether it has used up the key. @param {KeyboardEvent} e */
  keyInField({ key, ctrlKey, metaKey, repeat }) {
    const { suggestions, input } = this;
    const isOpen = suggestions.values.length > 0;
    if (key === "Enter" || key === "Tab") {
      const chosen = suggestions.values[suggestions.index];
      this.commit(chosen, !chosen && !ctrlKey && !metaKey); // never send to an unseen guess
      return key === "Enter" && !ctrlKey && !metaKey;
    }
    const back = this.stepOf(key) < 0 || (key === "Backspace" && !repeat);
    if (back && !input.value) this.select(this.chips.at(-1));
    else if (isOpen && key === "Escape") this.suggest("");
    else if (isOpen && /^Arrow(Up|Down)$/.test(key)) suggestions.move(key === "ArrowUp" ? -1 : 1);
    else return false;
    return true;
  }

  /** Reports whether it has used up the key. @param {KeyboardEvent} e @param {HTMLElement} chip */
  keyOnChip({ key, ctrlKey, metaKey }, chip) {
    const { chips } = this;
    const command = ctrlKey || metaKey;
    if (this.stepOf(key)) this.select(chips[Math.max(0, chips.indexOf(chip) + this.stepOf(key))]);
    else if (key === "Backspace" || key === "Delete") this.drop(chip);
    else if (command && (key === "c" || key === "x")) {
      navigator.clipboard.writeText(chip.title).then(() => key === "x" && this.drop(chip));
    } else {
      if (!command && /^(\S|End|Escape)$/.test(key)) this.select();
      return false;
    }
    return true;
  }
}

customElements.define("mail-people", AddressField);
