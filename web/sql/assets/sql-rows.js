// @ts-check
// Adds keys and keeps the scroll position while rows are edited, and shows refused forms in place.
import { say } from "asset:app.js";

/** @param {string} selector */
const find = (selector) => /** @type {HTMLElement | null} */ (document.querySelector(selector));

/** @type {ScrollToOptions | null} */
let scrolled = null;

addEventListener("submit", ({ target }) => {
  const rows = /** @type {Element} */ (target).matches("#open, #edit") ? find(".result") : null;
  scrolled = rows && { left: rows.scrollLeft, top: rows.scrollTop };
});

function reveal() {
  if (scrolled) find(".result")?.scrollTo(scrolled);
  scrolled = null;
  find(".editor, .preview")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  const field = find(".editor [autofocus]");
  if (field instanceof HTMLInputElement) field.select();
}
document.addEventListener("tv:shown", reveal);

// The answer to a refused change is the console, with the reason at its place.
document.addEventListener("tv:refused", (e) => {
  const pane = /** @type {CustomEvent<Document>} */ (e).detail.querySelector(".console");
  if (!pane) return;
  e.preventDefault();
  find(".console")?.replaceWith(pane);
  (find(".console [autofocus], .preview a") ?? find("#sql"))?.focus();
  reveal();
});

addEventListener("keydown", (e) => {
  if (!(e.target instanceof Element && e.target.closest(".editor"))) return;
  if (e.key === "Escape") find('.editor [form="open"]')?.click();
  if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) {
    e.preventDefault();
    find(".editor .primary")?.click();
  }
});

// <sql-copy><a href=FILE> copies the file's text instead of saving it.
customElements.define(
  "sql-copy",
  class extends HTMLElement {
    connectedCallback() {
      const link = this.querySelector("a");
      link?.addEventListener("click", async (e) => {
        if (!navigator.clipboard) return;
        e.preventDefault();
        const answer = await fetch(link.href);
        await navigator.clipboard.writeText(await answer.text());
        say(this.dataset.done);
      });
    }
  },
);
