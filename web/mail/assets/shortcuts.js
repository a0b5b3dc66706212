// @ts-check
// Keyboard shortcuts. Keys that are pressed while a page is loading wait for it, and then act as
// they would have: as shortcuts, or as text if a field has the focus. If the page fails to load,
// they are dropped.
import { busy, say, unfinished } from "asset:app.js";
import { $, $$, text } from "asset:mail.js";
import { boxOf } from "asset:multiselect.js";
import { close, currentRow, moveTo, position, step } from "asset:navigation.js";
import { act, starsOf, targetOf, toolbarOf, undoLast } from "asset:organize.js";
import { pick } from "asset:picker.js";

/** @typedef {{key: string, shiftKey?: boolean, ctrlKey?: boolean, metaKey?: boolean}} Key */

const fields = 'input:not([type="checkbox"], [type="radio"]), textarea, select, [contenteditable]';
/** @type {Key[]} */
const queue = [];
/** The first key of a shortcut of two. */
let prefix = "";

/** A shortcut that returns a promise makes later keys wait. @type {Record<string, () => unknown>} */
const shortcuts = {
  j: () => step(1),
  k: () => step(-1),
  o: () => currentRow() && moveTo(currentRow(), true),
  x: () => currentRow() && boxOf(currentRow()).click(),
  Escape: close,
  e: () => pressFor("archive"),
  "#": () => pressFor("trash", "delete"),
  "!": () => pressFor("junk"),
  s: toggleStar,
  u: () => act({ do: "unread" }, targetOf()),
  I: () => act({ do: "read" }, targetOf()),
  v: () => pick("v"),
  l: () => pick("l"),
  b: () => pick("b"),
  z: undoLast,
  c: () => write($("#compose")).then(awaitPause),
  r: () => answer("r").then(awaitPause),
  a: () => answer("a").then(awaitPause),
  f: () => answer("f").then(awaitPause),
  ";": async () => (await loaded()) && $('.reading [data-key=";"]')?.click(),
  "/": search,
  "?": showKeys,
};

/** Presses the first of some buttons that the toolbar has. @param {string[]} verbs */
function pressFor(...verbs) {
  const target = targetOf();
  if (!target.ids.length) return void say(text("None"));
  const button = $(verbs.map((verb) => `[value="${verb}"]`).join(), toolbarOf(target) ?? undefined);
  return button && act({ do: button.value }, target);
}

function toggleStar() {
  const target = targetOf();
  const starred = target.ids.every(
    (/** @type {string} */ id) => starsOf(id)[0]?.value === "unflag",
  );
  return act({ do: starred ? "unflag" : "flag" }, target);
}

const loaded = async () => (await position.loading) ?? true;

/** Focuses the search box, which a small window hides above a conversation. @returns {unknown} */
function search() {
  if (!$("#q").checkVisibility()) {
    close();
    return loaded().then((shown) => shown && $("#q").checkVisibility() && search());
  }
  $("#q").focus();
  $("#q").select();
}

/** Replies to the cursor's conversation, or forwards it. @param {string} key */
async function answer(key) {
  if (!position.reading && currentRow()) moveTo(currentRow(), true);
  return (await loaded()) && write($(`.reading [data-key="${key}"]`));
}

/** Follows a link to the editor, and waits until that takes text. @param {HTMLElement | null} link */
async function write(link) {
  if (!link) return false;
  link.click();
  let opened = false;
  const ready = () => {
    opened ||= !!$("#write :is(input, .paper):focus, mail-reply textarea:focus");
    return opened;
  };
  addEventListener("keydown", ready, true); // a message may be sent between two polls
  for (const end = Date.now() + 20000; !ready() && Date.now() < end;) {
    if (!$("#write, .loading")) break;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  removeEventListener("keydown", ready, true);
  return ready() || !!$("#write :focus");
}

/**
 * If the editor has not opened, holds keys back until the typing pauses, so that the rest of the
 * text is dropped too and does not act as shortcuts.
 * @param {boolean} opened
 */
async function awaitPause(opened) {
  for (let held = -1; !opened && held !== queue.length;) {
    held = queue.length;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  return opened;
}

async function showKeys() {
  if (!$("#keys kbd")) {
    const answer = await fetch("/mail/settings/keys").catch(() => {});
    const page = new DOMParser().parseFromString((await answer?.text()) ?? "", "text/html");
    if (!$(".keys", page)) return say(document.documentElement.dataset.offline);
    $("#keys dl").replaceWith($(".keys", page));
  }
  $("#keys").showModal();
}

/** Moves within an open menu by arrows and first letters. @param {Element} menu @param {string} key */
function moveInMenu(menu, key) {
  /** @type {HTMLElement[]} */
  const all = $$("a, input:not([type=hidden]), :not(.entry) > button", menu);
  const at = all.indexOf(/** @type {HTMLElement} */ (document.activeElement));
  const by = { ArrowDown: 1, ArrowUp: -1 }[key];
  if (!by && key.trim().length !== 1) return false;
  const entry = by
    ? all.at((at + by) % all.length)
    : [...all.slice(at + 1), ...all].find((e) => e.textContent.toLowerCase().startsWith(key));
  entry?.focus();
  return true;
}

/** Runs the shortcut of a key, and reports whether it has one. @param {Key} pressed @param {Element} on */
function run({ key, ctrlKey, metaKey }, on) {
  if (key === "Enter" && (ctrlKey || metaKey) && on.closest(".write")) {
    $('#write [value="send"]').click();
    return true;
  }
  if (key === "Enter" && on.matches(".menu .entry input")) {
    $("button", on.parentNode).click();
    return true;
  }
  if (ctrlKey || metaKey || on.closest(`${fields}, dialog`)) return false;
  if (key === "Escape" && $(":popover-open")) return false; // the browser closes it
  const menu = $(".menu[open]");
  if (menu) return moveInMenu(menu, key);
  if (on.closest("#write")) return false;
  const keys = prefix + key;
  prefix = keys === "g" ? keys : "";
  const link = keys.length === 2 && $(`.side [data-key="${CSS.escape(keys)}"]`);
  const shortcut = link ? () => link.click() : Object.hasOwn(shortcuts, keys) && shortcuts[keys];
  if (!shortcut) return false;
  const work = shortcut();
  if (work instanceof Promise) busy(null, work);
  return true;
}

/** Does what the browser does with a key that no script has taken. @param {Key} pressed @param {HTMLElement} on */
function imitate({ key, ctrlKey, metaKey }, on) {
  if (ctrlKey || metaKey) return;
  if (key === "Tab") {
    const all = $$(`#write :is(${fields})`).filter((/** @type {Element} */ e) =>
      e.checkVisibility(),
    );
    all[all.indexOf(on) + 1]?.focus();
  } else if (!on.matches(fields)) {
    if (key === "Enter") on.click();
  } else if (key === "Enter" && on.id === "q") {
    $("#q").form.requestSubmit();
  } else if (key === "Enter" || key === "Backspace") {
    document.execCommand(key === "Enter" ? "insertParagraph" : "delete");
  } else if ([...key].length === 1) {
    document.execCommand("insertText", false, key);
  }
}

/** This key is never dropped, or the text after it would become shortcuts. @param {Key} pressed */
const opensPalette = ({ key, ctrlKey, metaKey }) => key === "k" && (ctrlKey || metaKey);

/** @param {Key} pressed */
function enqueue(pressed) {
  if (queue.push(pressed) === 1) drain();
}

async function drain() {
  while (queue.length) {
    if (unfinished.size) {
      const results = await Promise.all([...unfinished].map((work) => work.catch(() => false)));
      if (results.includes(false)) queue.splice(0, Infinity, ...queue.filter(opensPalette));
      continue;
    }
    const [pressed] = queue;
    const on = /** @type {HTMLElement} */ (document.activeElement);
    const event = new KeyboardEvent("keydown", { ...pressed, bubbles: true, cancelable: true });
    if (on.dispatchEvent(event)) imitate(pressed, on);
    queue.shift();
  }
}

addEventListener(
  "keydown",
  (e) => {
    const { key, shiftKey, ctrlKey, metaKey } = e;
    const typing = e.target instanceof Element && e.target.closest(`${fields}, dialog`);
    const ours = key === "Enter" || opensPalette(e);
    const forBrowser = e.altKey || ((ctrlKey || metaKey) && !ours) || /^F\d/.test(key);
    if (!e.isTrusted || forBrowser || !(queue.length || (unfinished.size && !typing))) return;
    e.preventDefault();
    e.stopImmediatePropagation();
    enqueue({ key, shiftKey, ctrlKey, metaKey });
  },
  true,
);

document.addEventListener("keydown", (e) => {
  const altGraph = e.getModifierState("AltGraph");
  if (e.defaultPrevented || e.key === "Shift" || (e.altKey && !altGraph)) return;
  if (run(altGraph ? { key: e.key } : e, /** @type {Element} */ (e.target))) e.preventDefault();
});

// After a click, the keys that wait no longer mean what they did.
addEventListener("pointerdown", () => queue.splice(0), true);

// Keys work on the results of a search at once.
addEventListener("submit", (e) => e.target === $("#q").form && $("#q").blur());

// The script in a message's frame passes on clicks and keys. Only input by the user activates the
// page, so a frame cannot invent them.
addEventListener("message", ({ source, data }) => {
  const frames = $$("iframe.html").map((/** @type {HTMLIFrameElement} */ f) => f.contentWindow);
  if (!frames.includes(source) || typeof data !== "object") return;
  if (navigator.userActivation?.isActive === false) return;
  if (document.activeElement?.matches("iframe")) $(".reading").focus({ preventScroll: true });
  if (data?.key) enqueue({ key: `${data.key}`, ctrlKey: !!data.ctrlKey, metaKey: !!data.metaKey });
});

// This module runs last, so the controls that need scripts work from here on.
document.body.classList.add("live");
