// @ts-check
// Keeps the preview of an import in step with its form.

import { cancel } from "asset:app.js";

/** How long the preview waits for a further change, in milliseconds. */
const pause = 400;

let timer = 0;

/** Has the server try the import again. @param {HTMLFormElement} form @param {Element} outcome */
function previewAgain(form, outcome) {
  const button = /** @type {HTMLButtonElement} */ (form.querySelector("[name=preview]"));
  if (button.matches(".busy")) cancel(); // its answer would undo this change

  outcome.setAttribute("aria-busy", "true");
  timer = setTimeout(() => form.requestSubmit(button), pause);
}

addEventListener("submit", () => clearTimeout(timer));

addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLSelectElement)) return;
  if (target.form?.id !== "import") return;

  clearTimeout(timer);
  const outcome = document.querySelector(".review .outcome");
  const questions = document.querySelectorAll(".review, .charsets");
  if (target.type === "file") for (const section of questions) section.remove();
  else if (outcome) previewAgain(target.form, outcome);
});
