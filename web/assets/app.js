// What all pages share. Every page works without it; with it, links and forms inside of [data-live] change only
// what differs (patch.js), and news arrive by themselves. Modules of rooms import from it
// by the name "asset:app.js".

const root = document.documentElement, banner = document.getElementById("offline");

/** enhanced reports whether the browser has all that the scripts use. docs/reference/webmail.md names the oldest that do. */
export const enhanced = "checkVisibility" in root && CSS.supports("selector(:popover-open)") && CSS.supports("color: light-dark(red, red)");
root.classList.toggle("enhanced", enhanced);

// Any other browser gets the pages without script. It keeps the modules that have no substitute in a form.
if (!enhanced) {
  const others = [...document.scripts].filter(({ src }) => !/\/(app|outbox|passkey|push|challenge)\./.test(src));
  document.implementation.createHTMLDocument().body.append(...others); // a script does not run once it is in another document
  for (const hint of document.querySelectorAll("noscript:not([data-challenge] *)")) hint.outerHTML = hint.textContent;
}

// Screen readers say what appears in a place that was there before.
const toasts = document.createElement("div");
toasts.className = "toasts";
toasts.setAttribute("role", "status");
toasts.dataset.live = toasts.dataset.extra = "";
document.body.append(toasts);

/** say shows a message for a while, a long one for longer: a text or what is in an element; action is an element to show beside it.
 * The next message takes its place, unless it has a button such as Undo. */
export function say(text, action, seconds = 6) {
  const toast = document.createElement("div"), p = document.createElement("p");
  toast.className = "toast";
  p.append(...(text.childNodes ?? [text]));
  toast.append(p, ...(action ? [action] : []));
  for (const old of toasts.querySelectorAll(".toast:not(:has(button))")) old.remove();
  toasts.append(toast);
  setTimeout(() => toast.remove(), Math.max(seconds, p.textContent.length / 8) * 1000);
  return toast;
}

/** ownedByScript returns the custom or [data-whole] element that is or contains an element, if any. */
export function ownedByScript(element) {
  return element && (element.localName.includes("-") || element.hasAttribute("data-whole") ? element : ownedByScript(element.parentElement));
}

/** sentAs has the markup in which the server sent each such element. */
export const sentAs = new WeakMap();
for (const e of document.querySelectorAll(":not(:defined), [data-whole]")) sentAs.set(e, e.outerHTML);

// A field named "method" or "elements", as a query's parameter may be, hides that property of its form.
const methodOf = (form) => form.getAttribute("method") ?? "get";
/** fieldsOf returns the controls of a form. */
export const fieldsOf = (form) => [...Reflect.get(HTMLFormElement.prototype, "elements", form)];

/** isChanged reports whether a field differs from what the server sent. */
export function isChanged(field) {
  if (field.options) return field.selectedIndex !== Math.max(field.length ? 0 : -1, [...field].findIndex((o) => o.defaultSelected));
  if (field.matches('[type="checkbox"], [type="radio"]')) return field.checked !== field.defaultChecked;
  if (!field.matches("input, textarea") || field.value === field.defaultValue) return false;
  const untouched = document.createElement(field.localName); // browsers normalise some values, such as times
  untouched.setAttribute("type", field.type);
  untouched.defaultValue = field.defaultValue;
  return field.value !== untouched.value;
}

/** isTyped reports whether a form has input that nothing has stored. A choice counts only where it edits stored values. */
export function isTyped(form) {
  if (!root.dataset.account || !form.matches('[method="post"]:not([data-hold])')) return false;
  const counts = form.matches("[data-save], [data-edits]") ? "*" : 'textarea, input:not([type="checkbox"], [type="radio"])';
  return form.hasAttribute("data-typed") || fieldsOf(form).some((f) => f.matches(counts) && !f.matches('[type="password"], [data-hold]') && isChanged(f));
}

let agreed; // whether the user has agreed to leave what is typed, or is sending it
addEventListener("input", () => (agreed = false));
const unsaved = (except) => [...document.forms].some((form) => form !== except && isTyped(form));
/** mayLeave asks before the browser loads another page, if that drops the input of a form other than one. */
const mayLeave = (except) => (agreed = !unsaved(except) || confirm(root.dataset.leave));

/** within reports whether the files that were chosen in a form are within its data-limit, in octets, and says data-large if not. */
export function within(form) {
  const octets = [...form.querySelectorAll('[type="file"]')].flatMap((field) => [...field.files]).reduce((n, file) => n + file.size, 0);
  if (!form.dataset.limit || octets <= form.dataset.limit) return true;
  say(form.dataset.large, undefined, 20);
  return false;
}

/** post sends a form's data and returns the answer, as fetch does, but for a status of 0 if there is none. bar, a <progress>, shows how much is sent;
 * it has no value while all is sent and there is no answer yet. */
export async function post(url, body, bar) {
  const x = new XMLHttpRequest();
  x.open("POST", url);
  x.setRequestHeader("Accept", "text/html");
  if (bar) {
    bar.value = 0;
    bar.hidden = false;
    x.upload.onprogress = (e) => (bar.value = e.loaded / e.total);
    x.upload.onload = () => bar.removeAttribute("value");
  }
  await new Promise((done) => {
    x.onloadend = done;
    x.send(body);
  });
  if (bar) bar.hidden = true;
  return { status: x.status, ok: x.status >= 200 && x.status < 300, statusText: x.statusText, url: x.responseURL, redirected: x.responseURL !== new URL(url, location.href).href, text: async () => x.responseText };
}

let retry;
// reachable shows whether the server is. While it is not, it is tried; tv:online says it is back.
function reachable(is) {
  const back = is && !banner.hidden;
  banner.hidden = is;
  clearTimeout(retry);
  if (!is) retry = setTimeout(probe, 3000);
  if (back) document.dispatchEvent(new Event("tv:online"));
}

/** probe asks the server for the id of the account: null without one, undefined without answer. */
export async function probe() {
  const answer = await fetch("/online", { signal: AbortSignal.timeout(15000) }).catch(() => {});
  reachable(answer?.status === 204);
  if (!banner.hidden) return;
  const account = answer.headers.get("Trivet-Account");
  keepPagesOf(account);
  return account;
}
addEventListener("online", probe);
addEventListener("offline", probe);

// The service worker has pages of one account; they go as soon as the browser shows another or none.
const keepPagesOf = (account) => globalThis.caches?.keys().then((names) => names
  .filter((name) => name !== "assets" && name !== "pages-" + account)
  .forEach((name) => caches.delete(name)));
keepPagesOf(root.dataset.account);
if (root.dataset.account) navigator.serviceWorker?.register("/worker.js").catch(() => {});
navigator.serviceWorker?.addEventListener("message", () => reachable(false));

let waiting; // ends a wait for the server
addEventListener("input", () => waiting?.(false)); // half a change must not go out
addEventListener("beforeunload", (e) => enhanced && (waiting || (!agreed && unsaved())) && e.preventDefault());

/** online waits for the server, and reports whether a form is still to be sent then. */
export async function online(form) {
  if (banner.hidden) return true;
  waiting?.(false);
  const note = say(root.dataset.kept, undefined, 1e6);
  const back = await new Promise((done) => (waiting = (is) => ((waiting = null), done(is))));
  note.remove();
  if (back && (await probe()) === root.dataset.account) return form.isConnected;
  say(root.dataset.unsent, undefined, 20);
  return false;
}
document.addEventListener("tv:online", () => waiting?.(true));

/** unfinished holds the work that was passed to busy and is not done yet. Work that fails resolves to false. */
export const unfinished = new Set();

/** busy marks the control that started some work until that is done. */
export function busy(control, work) {
  control?.classList.add("busy");
  const done = work.finally(() => (unfinished.delete(done), control?.classList.remove("busy")));
  unfinished.add(done);
  return done;
}

/** problemOf is the element of a page that says what went wrong. */
export const problemOf = (page) =>
  page.querySelector("main .notice.fail, [data-problem]") ?? page.querySelector("main h1");

let questioned; // the form whose input the last question carries
/**
 * showQuestion asks in a dialog what the page that answered a form asks, if it does.
 * @param {Document} page
 * @returns {boolean} whether it does
 */
function showQuestion(page) {
  const question = page.querySelector("form[data-question]");
  if (!question) return false;

  const dialog = document.createElement("dialog");
  dialog.setAttribute("aria-labelledby", "question");
  dialog.dataset.extra = "";
  dialog.append(question);
  dialog.addEventListener("close", () => dialog.remove());
  question.querySelector("a").addEventListener("click", (e) => {
    e.preventDefault();
    e.stopPropagation();
    dialog.close();
  });
  document.body.append(dialog);
  dialog.showModal();
  return true;
}

let queue;
/** queueBy names who takes the forms of buttons with data-queue that cannot be sent now. */
export const queueBy = (taker) => (queue = taker);

// load leaves a page to the browser, once the work that is under way has heard how it ended.
const load = (url) => Promise.allSettled(unfinished).then(() => location.assign(url));

let asking, posting, objection; // the request that is under way, the last form that was sent, and the notice of its failure
/** visit shows another page of the same room, and reports whether it did and nothing was refused. body is a form's, which is posted, and
 * bar shows how far that is. A quiet visit gives way to what somebody asked for. A link that discards drops the input of form. */
export async function visit(url, options = {}) {
  if (!enhanced) return void location.assign(url);
  if (!options.body) return request(url, options);
  return (posting = Promise.allSettled([posting]).then(() => request(url, options))); // forms take turns, so that each gets its answer
}

async function request(url, { form, body, bar, keep = false, replace = !!body, quiet = false }) {
  waiting?.(false);
  asking?.abort();
  const mine = (asking = new AbortController()), asked = performance.now(), from = location.href;
  root.classList.toggle("loading", !quiet);
  const headers = { Accept: "text/html", ...(quiet && { Purpose: "refresh" }) }; // a refresh marks nothing as read
  let answer, html;
  try {
    const { Patch, stateOf } = await import(root.dataset.patch);
    const sent = new Map((form ? fieldsOf(form) : []).map((field) => [field, stateOf(field)]));
    answer = bar ? await post(url, body, bar) : await fetch(url, { method: body ? "POST" : "GET", body, signal: mine.signal, headers });
    if (bar && mine.signal.aborted) return answer.ok; // an upload goes on behind the next page
    if (!answer.status) throw new TypeError("no answer");
    html = await answer.text();
    reachable(!answer.headers?.has("Trivet-Offline"));
    if (quiet && !banner.hidden) return false; // the stored copy is no news
    if (quiet && answer.status >= 500) throw new TypeError(answer.statusText);
    if (quiet && (mine.signal.aborted || engaged() || location.href !== from)) return refresh(), false;
    if (mine.signal.aborted) return false;
    const next = new DOMParser().parseFromString(html, "text/html"), refused = !!body && !answer.ok;
    if (body && showQuestion(next)) return (questioned = form), false;
    const patch = isSameApp(next, answer, quiet) && new Patch(next, { quiet, form, sent, refused });
    if (!patch || (patch.loses && (quiet || refused))) return quiet ? false : leaveFor(next, answer, form, refused);
    if (patch.loses && !confirm(root.dataset.leave)) return stay(form, !!body && answer.redirected);
    if (!quiet) objection?.remove();
    if (!keep && !refused && answer.url !== location.href) history[replace ? "replaceState" : "pushState"](null, "", answer.url);
    shownAt = location.href;
    patch.apply();
    if (body && !answer.redirected) showOutcome();
    document.dispatchEvent(new CustomEvent("tv:shown", { detail: { posted: !!body, quiet, asked, form, refused } }));
    return !refused;
  } catch (e) {
    if (quiet && (html === undefined || answer.status >= 500)) { // no event may follow
      setTimeout(refresh, e.name === "AbortError" ? 0 : 5000);
      return false;
    }
    if (html !== undefined) { // the answer has come, so the error is the script's
      reportError(e);
      if (quiet || (body && !answer.redirected)) say(root.dataset.broken, undefined, 20);
      else if (mayLeave(form)) load(answer.url);
      return !quiet && !!body && answer.ok;
    }
    if (e.name === "AbortError") return false;
    const why = root.dataset[body && banner.hidden ? "unknown" : "offline"];
    if ((await probe()) === undefined || body) objection = say(why);
    else if (mayLeave(form)) location.assign(url); // it leads where only the browser can follow
    return false;
  } finally {
    if (asking === mine) asking = null;
    if (!asking) root.classList.remove("loading");
  }
}

// isSameApp reports whether the scripts and style sheets of this page serve another. A refresh of a page without [data-app] needs none.
function isSameApp(next, answer, quiet) {
  const [from, to] = [next, document].map((page) => page.querySelector("[data-app]")?.dataset.app);
  return from === to && (to || (quiet && answer.ok && !answer.redirected)) && next.documentElement.dataset.account === root.dataset.account;
}

// leaveFor deals with an answer that cannot be patched in: it says the problem, or leaves the page to the browser.
function leaveFor(next, answer, form, refused) {
  if (refused || (!answer.ok && !next.querySelector("[data-app]"))) objection = say(problemOf(next) ?? answer.statusText, next.querySelector("[data-login]"), 20);
  else if (mayLeave(form)) location.assign(answer.url);
  return false;
}

let shownAt = location.href; // the address of the page that is shown, which Back has already changed
// stay keeps the page because of what is typed in it. A form that was stored has still had its effect.
function stay(form, stored) {
  if (wentBack) history.pushState(null, "", shownAt);
  if (!stored) return false;
  form?.reset();
  refresh();
  return true;
}

// showOutcome brings into view what only the answer to a form says, and keeps it through refreshes.
function showOutcome() {
  const outcome = document.querySelector("main .notice.fail[role=alert]") ?? document.querySelector("[data-once]");
  outcome?.toggleAttribute("data-once", true);
  if (!document.activeElement.ariaInvalid) outcome?.scrollIntoView({ block: "nearest" });
}

// The page does not change under a finger, or behind a dialog.
const engaged = () => document.querySelector("main :active, [data-dragged], dialog[open]");

let due; // the timer of the next refresh
/** refresh loads the page again as soon as that disturbs nothing. Listeners of tv:refresh may add to its URL. */
export function refresh() {
  due ||= setTimeout(() => {
    due = 0;
    if (asking || waiting || unfinished.size || engaged()) return refresh();
    const url = new URL(location.href);
    document.dispatchEvent(new CustomEvent("tv:refresh", { detail: url }));
    visit(url, { replace: true, quiet: true });
  }, 200);
}

/** cancel abandons the visit that is under way. */
export const cancel = () => asking?.abort();

addEventListener("click", (e) => {
  for (const open of document.querySelectorAll("details.menu[open]")) if (!open.contains(e.target)) open.open = false;
  const a = e.target.closest?.("a[href]");
  if (!a || !enhanced || e.defaultPrevented || e.button || e.metaKey || e.ctrlKey || e.shiftKey || e.altKey || a.target || a.hasAttribute("download")) return;
  if (a.getAttribute("href").startsWith("#")) return;
  const form = a.hasAttribute("data-discard") ? a.closest("form") : undefined;
  if (a.origin !== location.origin || a.hasAttribute("data-plain") || !a.closest("[data-live]")) return mayLeave(form) || e.preventDefault();
  e.preventDefault();
  busy(a, visit(a.href, { form })).then(() => a.closest(":popover-open")?.hidePopover());
});

addEventListener("submit", (e) => {
  const form = e.target, button = e.submitter, logout = form.matches('[action="/logout"]');
  const ask = logout && localStorage.unsent;
  if (e.defaultPrevented || methodOf(form) === "dialog") return;
  if (!enhanced && !logout) return void (queue && button?.dataset.queue && submitOrQueue(e));
  if (form.matches('[action="/theme"]')) form.back.value = location.pathname + location.search; // links have changed the page since it was loaded
  if (!within(form) || (ask && !confirm(ask))) return e.preventDefault();
  const live = form.closest("[data-live]") && !form.hasAttribute("data-plain") && !button?.hasAttribute("data-plain");
  if (!live && !mayLeave(form.matches("dialog [data-question]") ? questioned : form)) return e.preventDefault();
  if (logout) keepPagesOf(null); // whether or not the server hears of it
  // What cannot be taken back never waits.
  const waits = isTyped(form) && !button?.matches(".danger, [data-queue]");
  if (!live && !waits && banner.hidden) return;
  e.preventDefault();
  if (!live && !waits) return say(root.dataset.offline);
  if (methodOf(form) === "post" && button?.matches(".busy")) return;
  busy(button, (async () => {
    if (!live || (waits && !document.querySelector("tv-events"))) await probe(); // nothing else has told whether the server is there
    if (waits && !(await online(form))) return false;
    return (live ? submit : submitPlainly)(form, button);
  })());
});

// submitPlainly leaves a form to the browser, past the listeners that have seen it already.
function submitPlainly(form, button) {
  const pass = (e) => e.stopImmediatePropagation();
  addEventListener("submit", pass, true);
  form.requestSubmit(button);
  removeEventListener("submit", pass, true);
}

// submitOrQueue leaves a form to the browser while the server is there, and to the queue while it is not.
function submitOrQueue(e) {
  const { target: form, submitter: button } = e;
  e.preventDefault();
  if (button.matches(".busy")) return;
  busy(button, probe().then((account) => account === undefined ? enqueue(new URL(form.action), button) : submitPlainly(form, button)));
}

const enqueue = (url, button) => queue(url, new FormData(button.form, button), button).catch(() => say(root.dataset.offline));

/** submit sends a form without leaving the page, and returns true if it was accepted or queued. */
export async function submit(form, button) {
  if (form === posted?.form) return submitAfterAnswer(form, button);
  const data = new FormData(form, button), url = new URL(button?.getAttribute("formaction") ?? form.getAttribute("action") ?? location.href, location.href);
  if (methodOf(form) === "get") {
    url.search = new URLSearchParams(data);
    return visit(url, { form });
  }
  // Only what has certainly not been sent may be sent later, so the server is asked first.
  if (queue && button?.dataset.queue && (await probe()) === undefined) return enqueue(url, button);
  const files = form.enctype === "multipart/form-data";
  const accepted = visit(url, { form, body: files ? data : new URLSearchParams(data), bar: files && form.querySelector("progress") });
  const mine = (posted = { form, answered: accepted.finally(() => posted === mine && (posted = null)) });
  if (await mine.answered) form.closest(".toast")?.remove(); // its action works once
  return accepted;
}

let posted; // the form that waits for its answer
// submitAfterAnswer presses a second button of that form once the page shows the answer, so that the first change is not sent twice.
async function submitAfterAnswer(form, button) {
  const [name, id] = [(b) => `${b.name}=${b.value} ${b.form?.getAttribute("id")}`, form.getAttribute("id")];
  const wanted = button && name(button);
  await posted.answered;
  if (form.isConnected && (!button || button.form === form)) return submit(form, button);
  const same = id && [...document.querySelectorAll("button")].find((b) => name(b) === wanted);
  return !!same && submit(same.form, same);
}

let wentBack;
addEventListener("popstate", () => {
  wentBack = enhanced;
  if (enhanced) busy(null, visit(location.href, { keep: true })).then(() => (wentBack = false));
});
addEventListener("keydown", (e) => {
  if (e.key !== "Escape") return;
  for (const open of document.querySelectorAll("details.menu[open]")) {
    open.open = false;
    open.querySelector("summary").focus();
  }
});

// Times are shown in the zone of whoever looks, from the second page on.
try {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  if (zone) document.cookie = `trivet-zone=${encodeURIComponent(zone)}; path=/; max-age=31536000; samesite=lax${location.protocol === "https:" ? "; secure" : ""}`;
} catch {}

/** <tv-toast> says its text when it appears, and is gone; its links and forms go with it. */
if (enhanced) customElements.define("tv-toast", class extends HTMLElement {
  connectedCallback() {
    say(this.firstElementChild?.textContent ?? this.textContent, this.querySelector("a, form") ?? undefined, Number(this.getAttribute("seconds")) || 6);
    this.remove();
  }
});

/** <tv-copy> has a button that copies the text in it. */
if (enhanced) customElements.define("tv-copy", class extends HTMLElement {
  connectedCallback() {
    if (!navigator.clipboard || this.querySelector(":scope > button")) return;
    const text = document.documentElement.dataset, button = document.createElement("button");
    button.type = "button";
    button.className = "small";
    button.textContent = text.copy;
    button.addEventListener("click", async () => {
      await navigator.clipboard.writeText(this.firstElementChild.textContent);
      say(text.copied);
    });
    this.append(button);
  }
});

/** <tv-again seconds="N"> refreshes a page that has no events. */
if (enhanced) customElements.define("tv-again", class extends HTMLElement {
  connectedCallback() {
    this.timer = setInterval(() => document.hidden || refresh(), this.getAttribute("seconds") * 1000);
  }
  disconnectedCallback() {
    clearInterval(this.timer);
  }
});
