// @ts-check
// Keeps the editor's line numbers in step with its text, and puts the cursor on a marked line.

const source = /** @type {HTMLTextAreaElement} */ (document.querySelector(".script textarea"));
const numbers = /** @type {HTMLElement} */ (document.querySelector(".script pre"));

source.addEventListener("input", () => {
  source.rows = Math.max(source.rows, source.value.split("\n").length + 1);
  numbers.textContent = Array.from({ length: source.rows }, (_, i) => i + 1).join("\n");
});

const mark = numbers.querySelector("mark");
if (mark) {
  const before = source.value.split("\n").slice(0, Number(mark.textContent) - 1);
  const start = before.reduce((length, line) => length + line.length + 1, 0);
  source.setSelectionRange(start, start);
  source.focus({ preventScroll: true });
  mark.scrollIntoView({ block: "nearest" });
}

export {};
