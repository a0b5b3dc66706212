// @ts-check
// The list of the command palette: the page's controls that have data-command, followed by the
// results of /search.

const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("palette"));
const field = /** @type {HTMLInputElement} */ (dialog.querySelector("input"));
const list = /** @type {HTMLElement} */ (dialog.querySelector(".hits"));
const status = /** @type {HTMLElement} */ (dialog.querySelector("[role=status]"));
const typingPause = 120; // milliseconds
const maxCommands = 8;

/** The position of the selection. It can be ahead of the results that have arrived. */
let active = 0;
let request = new AbortController();
let loading = Promise.resolve();

const options = () => [...list.querySelectorAll("a")];
const close = () => dialog.querySelector("button")?.click();
/** @param {string} text */
const fold = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
/** @param {string} tag @param {object} properties */
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);
/** @param {HTMLElement} control */
const nameOf = (control) =>
  (control.dataset.command || control.ariaLabel || control.textContent).trim();

/** Returns the controls whose names have words that begin as typed; the side bar's come last. */
function commands() {
  const words = fold(field.value).split(/[\s/]+/);
  return ["[data-command]:not(.side *), .answer [data-key]", ".side [data-command]"]
    .flatMap((selector) => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(selector)]))
    .filter((control) => {
      const name = ` ${fold(nameOf(control)).replaceAll("/", " ")}`;
      const available =
        control.closest(".side") || control.closest(".pane, main")?.checkVisibility();
      const rare = !field.value && control.closest(".menu > :not(summary)");
      return available && !rare && words.every((word) => name.includes(` ${word}`));
    });
}

/** @param {HTMLElement} control */
function commandOption(control) {
  const option = element("a", {});
  const key = control.ariaKeyShortcuts ?? control.dataset.key;
  option.dataset.path = control.getAttribute("href") ?? "";
  option.append(
    control.querySelector("svg")?.cloneNode(true) ?? "",
    element("bdi", { textContent: nameOf(control) }),
    key ? element("kbd", { textContent: key }) : "",
  );
  option.onclick = () => {
    // A refresh in the background may have replaced the control.
    const same = (/** @type {HTMLElement} */ other) =>
      other.tagName === control.tagName && nameOf(other) === nameOf(control);
    const current = control.isConnected ? control : commands().find(same);
    if (!current) return update();
    close();
    // A link's shortcut also holds later keys back until the editor takes them.
    const press = new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true });
    const hasShortcut = current.matches("a") && key?.length === 1;
    if (!hasShortcut || document.body.dispatchEvent(press)) current.click();
  };
  return option;
}

/** Lists the page's commands for the typed text, and asks the server for the rest. */
function update() {
  const label = dialog.dataset.here;
  const group = element("div", { role: "group", ariaLabel: label });
  const found = commands().slice(0, maxCommands).map(commandOption);
  group.append(element("h2", { textContent: label }), ...found);
  list.replaceChildren(found.length ? group : "");
  list.ariaBusy = "true";
  status.textContent = "";
  select(0);
  request.abort();
  request = new AbortController();
  loading = load(request.signal);
}

/** Returns the results for the typed text, or null after a failure. @param {AbortSignal} signal */
async function search(signal) {
  await new Promise((resolve) => setTimeout(resolve, typingPause));
  const answer = await fetch(`/search?brief&q=${encodeURIComponent(field.value)}`, { signal });
  return new DOMParser().parseFromString(await answer.text(), "text/html").querySelector(".hits");
}

/** @param {AbortSignal} signal */
async function load(signal) {
  const hits = await search(signal).catch(() => null);
  if (signal.aborted) return;
  const listed = options().map((option) => option.dataset.path);
  for (const link of hits?.querySelectorAll("a") ?? []) {
    if (listed.includes(link.pathname + link.search)) link.remove();
  }
  const notices = [...(hits?.querySelectorAll(listed.length ? ".warn" : ".notice") ?? [])];
  status.textContent = hits
    ? notices.map((p) => p.textContent).join(" ")
    : `${dialog.dataset.failed}`;
  list.append(...(hits?.querySelectorAll("[role=group]:has(a)") ?? []));
  list.ariaBusy = null;
  select(active);
}

/** @param {number} position */
function select(position) {
  const all = options();
  active = Math.max(0, list.ariaBusy ? position : Math.min(position, all.length - 1));
  for (const heading of list.querySelectorAll("h2")) heading.ariaHidden = "true";
  for (const [i, option] of all.entries()) {
    Object.assign(option, { id: `hit${i}`, role: "option", tabIndex: -1 });
    option.ariaSelected = `${i === active}`;
  }
  field.setAttribute("aria-activedescendant", all[active]?.id ?? "");
  all[active]?.scrollIntoView({ block: "nearest" });
}

/** Follows the selection once it has arrived. The palette stays open until the next page shows. */
async function choose() {
  const { signal } = request;
  if (!options()[active]) await loading;
  if (signal.aborted || !dialog.open) return;
  options()[active]?.click();
  field.readOnly = false;
}

/** Takes the input that palette.js passes on. @param {string} input */
export function handle(input) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[input];
  if (step) select(active + step);
  else if (input === "Enter") choose();
  else update();
}
