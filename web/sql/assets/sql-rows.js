// @ts-check
// Adds keys and keeps the scroll position while rows are edited.
import { say } from "asset:app.js";

/** @param {string} selector */
const find = (selector) => /** @type {HTMLElement | null} */ (document.querySelector(selector));

/** @type {ScrollToOptions | null} */
let scrolled = null;

addEventListener("submit", ({ target }) => {
  const rows = /** @type {Element} */ (target).matches("#rows") ? find(".result") : null;
  scrolled = rows && { left: rows.scrollLeft, top: rows.scrollTop };
});

function reveal() {
  if (scrolled) find(".result")?.scrollTo(scrolled);
  scrolled = null;
  const subject = find(".preview") ?? find(".editor") ?? find(".added");
  subject?.scrollIntoView({ block: "nearest", inline: "nearest" });
  const field = find(".editor [autofocus]");
  if (field instanceof HTMLInputElement) field.select();
}
document.addEventListener("tv:shown", reveal);

addEventListener("keydown", (e) => {
  if (!(e.target instanceof Element)) return;
  if (e.key === "Enter" && e.target.matches(".new-row input")) {
    e.preventDefault(); // the form's default button saves only the open cell
    find(".new-row .primary")?.click();
  }

  if (!e.target.closest(".editor")) return;
  if (e.key === "Escape") find('.editor [value="cancel"]')?.click();
  if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) {
    e.preventDefault();
    find(".editor .primary")?.click();
  }
});

/** @param {string} url */
async function textAt(url) {
  const answer = await fetch(url);
  if (!answer.ok || answer.redirected) throw new Error(answer.statusText);
  return new Blob([await answer.text()], { type: "text/plain" });
}

// <sql-copy><a href=FILE> copies the file's text instead of saving it.
customElements.define(
  "sql-copy",
  class extends HTMLElement {
    connectedCallback() {
      const link = this.querySelector("a");
      link?.addEventListener("click", async (e) => {
        if (!navigator.clipboard || !globalThis.ClipboardItem) return;
        e.preventDefault();
        try {
          // WebKit allows writing only during the click, so the text is promised.
          await navigator.clipboard.write([new ClipboardItem({ "text/plain": textAt(link.href) })]);
          say(this.dataset.done);
        } catch {
          location.assign(link.href); // saves the file, or shows why there is none
        }
      });
    }
  },
);
