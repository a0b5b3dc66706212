// @ts-check
// Opens the command palette. Its field takes the keyboard at once, so that no key becomes a
// shortcut of the page while palette-list.js and the results load.
export {};

const template = /** @type {HTMLTemplateElement} */ (document.getElementById("palette-template"));
const dialog = /** @type {HTMLDialogElement} */ (template.content.firstElementChild);
const field = /** @type {HTMLInputElement} */ (dialog.querySelector("input"));
/** @type {Promise<{handle: (input: string) => void}> | undefined} */
let list;

/** Passes input to the list, in order. @param {string} input "open", "text" or a key */
function send(input) {
  list ??= import(dialog.dataset.module ?? "");
  list.then(
    ({ handle }) => dialog.open && handle(input),
    () => input === "Enter" && location.assign(`/search?q=${encodeURIComponent(field.value)}`),
  );
}

/** @param {Event} e */
function open(e) {
  e.preventDefault();
  if (dialog.open) return;
  dialog.dataset.extra = "";
  document.body.append(dialog);
  Object.assign(field, { value: "", readOnly: false });
  dialog.showModal();
  field.focus();
  send("open");
}

/** Closes the palette. A closed dialog could keep the focus, and with it the next key. */
function close() {
  dialog.close();
  field.blur();
}

/** @param {KeyboardEvent} e */
const isShortcut = (e) => (e.ctrlKey || e.metaKey) && !e.altKey && !e.shiftKey && isK(e);
/** Also accepts the key's place on a keyboard without Latin letters. @param {KeyboardEvent} e */
const isK = ({ key, code }) => (/^[a-z]$/i.test(key) ? /k/i.test(key) : code === "KeyK");

dialog.addEventListener("keydown", (e) => {
  e.stopPropagation();
  if (e.isComposing) return;
  if (e.key === "Escape" || isShortcut(e)) close();
  else if (e.target !== field || !["Enter", "ArrowDown", "ArrowUp"].includes(e.key)) return;
  else if (!field.readOnly) {
    field.readOnly = e.key === "Enter"; // later keys must not change the choice
    send(e.key);
  }
  e.preventDefault();
});
field.addEventListener("input", () => send("text"));
dialog.querySelector("button")?.addEventListener("click", close);
for (const link of document.querySelectorAll("#open-palette, [data-palette]")) {
  link.addEventListener("click", open);
}
addEventListener("keydown", (e) => !e.defaultPrevented && isShortcut(e) && open(e));
addEventListener("pagehide", close);
