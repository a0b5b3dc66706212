// @ts-check
// Lets the keyboard move through a result, copies a range for spreadsheets, and shows long values
// beside the table. Without it, a long value opens within its cell.
import { say } from "asset:app.js";

/** @typedef {{row: number, column: number}} Position */

const pageRows = 20;

/**
 * contentOf returns a cell's whole value. That of a foreign key is the key.
 * @param {Element} cell
 */
function contentOf(cell) {
  if (cell.querySelector(".null")) return "";
  const whole = cell.querySelector("pre, small") ?? cell;
  return cell.querySelector("time")?.title ?? whole.textContent ?? "";
}

/**
 * indented lays out JSON, and leaves other text alone. Numbers keep all their digits.
 * @param {string} text
 */
function indented(text) {
  try {
    if (typeof JSON.parse(text) !== "object") return text;
  } catch {
    return text;
  }

  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, 20))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (/^[{[,]$/.test(token)) return token + newLine();
    if (/^[}\]]$/.test(token)) return newLine() + token;
    return token === ":" ? ": " : token.trim();
  });
}

/**
 * fieldOf returns a cell as tab-separated text has it. Text never becomes a formula.
 * @param {Element} cell
 */
function fieldOf(cell) {
  let text = cell.querySelector("time")?.textContent ?? contentOf(cell); // spreadsheets read no zones
  if (/^\s*[=+\-@]/.test(text) && !/^-[\d.]+(e[+-]?\d+)?$/.test(text)) text = `'${text}`;
  return /["\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/**
 * between returns the items from one index to another, in their own order.
 * @template T
 * @param {T[]} items
 * @param {number} a
 * @param {number} b
 */
const between = (items, a, b) => items.slice(Math.min(a, b), Math.max(a, b) + 1);

class Grid {
  /** Where the selected range begins. */
  anchor = { row: 0, column: 0 };
  /** Where it ends, at the cell with the focus. */
  cursor = this.anchor;

  /**
   * @param {HTMLElement} element
   * @param {HTMLTableSectionElement} body
   */
  constructor(element, body) {
    this.element = element;
    this.body = body;
    this.cells = [...body.rows].map((row) => [...row.cells]);
    this.panel = /** @type {HTMLElement} */ (element.querySelector(".value"));

    Object.assign(body.parentElement ?? {}, { role: "grid", ariaMultiSelectable: "true" });
    for (const inner of body.querySelectorAll("td, td > a, summary, .cell")) {
      inner.setAttribute("tabindex", "-1");
    }
    this.cell.tabIndex = 0;

    body.addEventListener("keydown", (e) => this.press(e));
    body.addEventListener("mousedown", (e) => this.point(e, e.shiftKey));
    body.addEventListener("mouseover", (e) => this.point(e, true));
    body.addEventListener("click", (e) => this.click(e));
    body.addEventListener("focusin", (e) => {
      const position = this.positionOf(e);
      if (position && !this.cell.matches("[aria-selected]:focus-within")) this.select(position);
    });
    this.panel.querySelector("button")?.addEventListener("click", () => this.hideValue());
  }

  get cell() {
    return this.cells[this.cursor.row][this.cursor.column];
  }

  get range() {
    const rows = between(this.cells, this.anchor.row, this.cursor.row);
    return rows.map((row) => between(row, this.anchor.column, this.cursor.column));
  }

  /**
   * positionOf returns the place of an event, unless that cell is being edited.
   * @param {Event} e
   */
  positionOf(e) {
    const cell = /** @type {Element} */ (e.target).closest("td");
    if (!cell || cell.querySelector(".editor")) return undefined;
    return { row: cell.closest("tr")?.sectionRowIndex ?? 0, column: cell.cellIndex };
  }

  /** @param {Position} to */
  select({ row, column }, extend = false) {
    for (const cell of this.range.flat()) cell.ariaSelected = null;
    this.cell.tabIndex = -1;

    this.cursor = {
      row: Math.max(0, Math.min(row, this.cells.length - 1)),
      column: Math.max(0, Math.min(column, this.cells[0].length - 1)),
    };
    if (!extend) this.anchor = this.cursor;

    for (const cell of this.range.flat()) cell.ariaSelected = "true";
    this.cell.tabIndex = 0;
    if (!this.cell.matches(":focus-within")) this.cell.focus({ preventScroll: true });
    if (!this.panel.hidden) this.showValue();
  }

  /**
   * @param {MouseEvent} e
   * @param {boolean} extend
   */
  point(e, extend) {
    const position = this.positionOf(e);
    if (!position || e.buttons !== 1) return;
    if (e.type === "mouseover" && !this.body.matches(":focus-within:not(:has(.editor))")) return;

    const onControl = /** @type {Element} */ (e.target).closest("a, .cell, summary");
    if (extend || onControl) e.preventDefault();
    this.select(position, extend);
    if (onControl || this.range.flat().length > 1) getSelection()?.removeAllRanges();
  }

  /** @param {MouseEvent} e */
  click(e) {
    const isLong = /** @type {Element} */ (e.target).closest("summary");
    if (!this.positionOf(e) || !(isLong || e.shiftKey)) return;

    e.preventDefault();
    if (!e.shiftKey) this.showValue();
  }

  /** @param {KeyboardEvent} e */
  press(e) {
    if (!this.positionOf(e) || e.altKey) return;
    const command = e.ctrlKey || e.metaKey;
    const to = this.destination(e.key, command);
    const control = /** @type {HTMLElement | null} */ (this.cell.querySelector("a, .cell"));

    if (to) {
      this.select(to, e.shiftKey);
      this.cell.scrollIntoView({ block: "nearest", inline: "nearest" });
    } else if (command && e.key === "a") {
      this.select({ row: Infinity, column: Infinity });
      this.select({ row: 0, column: 0 }, true);
    } else if (e.key === "Enter" && control) control.click();
    else if (e.key === "Enter" || e.key === " ") this.showValue();
    else if (e.key === "Escape") this.hideValue();
    else return;

    getSelection()?.removeAllRanges();
    e.preventDefault();
  }

  /**
   * @param {string} key
   * @param {boolean} far
   * @returns {Position | undefined}
   */
  destination(key, far) {
    const { row, column } = this.cursor;
    const step = far ? Infinity : 1;
    const right = this.body.matches(":dir(rtl)") ? -step : step;

    return {
      ArrowUp: { row: row - step, column },
      ArrowDown: { row: row + step, column },
      ArrowLeft: { row, column: column - right },
      ArrowRight: { row, column: column + right },
      PageUp: { row: row - pageRows, column },
      PageDown: { row: row + pageRows, column },
      Home: { row: far ? 0 : row, column: 0 },
      End: { row: far ? Infinity : row, column: Infinity },
    }[key];
  }

  showValue() {
    const heading = this.element.querySelectorAll("th > :first-child")[this.cursor.column];
    const [title, value] = this.panel.querySelectorAll("h2, pre");
    title.textContent = heading.textContent;
    value.textContent = indented(contentOf(this.cell)) || this.cell.textContent;
    this.panel.hidden = false;
  }

  hideValue() {
    this.panel.hidden = true;
    this.cell.focus();
  }

  /** @param {ClipboardEvent} e */
  copy(e) {
    if (!this.cell.matches(":focus-within") || this.cell.querySelector(".editor")) return;
    const count = this.range.flat().length;
    if (count === 1 && getSelection()?.toString() && !this.cell.querySelector("pre")) return;
    e.preventDefault();

    const rows = this.range.map((row) => row.filter((cell) => !cell.matches(".message")));
    if (rows.flat().some((cell) => cell.querySelector("[data-cut], [download], .editor"))) {
      say(this.element.dataset.incomplete);
      return;
    }

    if (count === 1) {
      e.clipboardData?.setData("text/plain", contentOf(this.cell));
      say(document.documentElement.dataset.copied);
      return;
    }

    const isAll = count === this.cells.flat().length;
    const header = isAll ? [[...this.element.querySelectorAll(".head > span")]] : [];
    const lines = [...header, ...rows].map((row) => row.map(fieldOf).join("\t"));
    e.clipboardData?.setData("text/plain", lines.join("\n"));

    const { rows: copied = "", page } = this.element.dataset;
    say(`${copied.replace("%s", `${rows.length}`)} ${isAll ? page : ""}`);
  }
}

/** @type {Grid | undefined} */
let grid;
document.addEventListener("copy", (e) => grid?.copy(e));

customElements.define(
  "sql-grid",
  class extends HTMLElement {
    connectedCallback() {
      const body = this.querySelector("tbody");
      if (body?.querySelector("td")) grid = new Grid(this, body);
    }
  },
);
