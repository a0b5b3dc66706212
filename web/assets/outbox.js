// The outbox: a form that is sent by a button with data-queue while the server cannot be reached
// waits in the browser, files and all, and the page at data-queue is shown. A form goes out by
// itself at most once. If it is refused or the answer is lost, its writer decides.
// The store also has copies of forms with unsaved text, which appear once their page is gone.
import { busy, enhanced, probe, problemOf, queueBy, say, visit } from "asset:app.js";

const { account } = document.documentElement.dataset, template = document.getElementById("unsent");
const text = template.dataset;

// stored runs a request on the waiting forms, and returns its result once that is durable.
const stored = (ask) => new Promise((resolve, reject) => {
  const open = indexedDB.open("outbox");
  open.onerror = () => reject(open.error);
  open.onupgradeneeded = () =>
    open.result.createObjectStore("forms", { keyPath: "id", autoIncrement: true });
  open.onsuccess = () => {
    const transaction = open.result.transaction("forms", "readwrite", { durability: "strict" });
    const request = ask(transaction.objectStore("forms"));
    transaction.oncomplete = () => resolve(request.result);
    transaction.onabort = () => reject(transaction.error);
    open.result.close();
  };
});
const all = () => stored((forms) => forms.getAll());
const put = (entry) => stored((forms) => forms.put(entry));
const remove = (entry) => stored((forms) => forms.delete(entry.id));
// Tabs take turns.
const locked = (work) => navigator.locks.request("outbox", () => work().finally(show));

function bodyOf(fields) {
  const body = new FormData();
  for (const field of fields) body.append(...field);
  return body;
}

// Without its button, the form is saved and shown again.
async function reopen({ id }) {
  const entry = await stored((forms) => forms.get(id)); // another tab may have been first
  if (!entry) return;
  const { offline } = document.documentElement.dataset, current = await probe();
  if (current === undefined) return say(offline);
  if (current !== account) return location.assign("/login?again");
  const body = bodyOf(entry.fields.filter(([name]) => name !== entry.button));
  const answer = await fetch(entry.url, { method: "POST", body }).catch(() => {});
  if (!answer?.ok) return say(answer ? await problemIn(answer) : offline);
  await remove(entry);
  await visit(answer.url, { replace: true });
}

const problemIn = async (answer) =>
  problemOf(new DOMParser().parseFromString(await answer.text(), "text/html"))?.textContent ?? text.unknown;

async function send(entry) {
  if ((await probe()) !== entry.account) return;
  const body = bodyOf(entry.fields);
  body.set("queued", "1"); // nobody is there to answer questions
  await put({ ...entry, problem: text.unknown, posted: Date.now() });
  const answer = await fetch(entry.url, { method: "POST", body });
  if (answer.ok) return remove(entry).then(() => say(text.sent));
  await put({ ...entry, problem: await problemIn(answer) });
}

const flush = () => locked(async () => {
  for (const entry of await all()) {
    const due = !entry.problem && entry.account === account;
    if (due) await send(entry).catch(() => {}); // its problem says so
  }
});

// A form whose answer was lost may have arrived, or still be arriving. So the server is asked, for a while.
const patience = 10000;
async function stillOpen(entry) {
  if (!entry.posted || entry.account !== account) return true;
  const answer = await fetch(entry.check).catch(() => {});
  if (answer?.status === 204) return void (await remove(entry));
  if (answer?.status !== 404 || Date.now() - entry.posted > patience) return true;
  setTimeout(show, 1000);
}

async function show() {
  const { held } = await navigator.locks.query(), left = [];
  for (const entry of await all()) {
    if (!held.some(({ name }) => name === entry.id) && (await stillOpen(entry))) left.push(entry);
  }
  const entries = await all();
  const rows = left.map((entry) => {
    const row = template.content.firstElementChild.cloneNode(true);
    row.id = "unsent-" + entry.id;
    row.dataset.extra = "";
    row.open = document.getElementById(row.id)?.open;
    const [edit, discard] = row.querySelectorAll("button");
    const own = entry.account === account, problem = own ? entry.problem : text.foreign;
    if (problem) row.querySelector("span").textContent = problem;
    if (own) row.querySelector("pre").textContent = entry.typed;
    row.querySelector(own ? "a" : "pre").remove();
    edit.hidden = !own || !problem;
    edit.onclick = () => locked(() => reopen(entry));
    discard.onclick = () => locked(() => remove(entry));
    return row;
  });
  for (const old of document.querySelectorAll(".unsent")) old.remove();
  template.after(...rows);
  // What every page asks before logging out.
  if (entries.length) localStorage.unsent = text.logout;
  else delete localStorage.unsent;
}

function entryOf(form, data) {
  const typed = [...form.querySelectorAll("input:not([type]), textarea, [contenteditable]")]
    .filter((field) => !field.hidden).map((field) => data.get(field.name) ?? field.innerText);
  const check = `${form.dataset.sent}?${new URLSearchParams({ once: data.get("once"), letter: data.get("letter") })}`;
  return { account, check, url: form.action, fields: [...data], typed: typed.filter(Boolean).join("\n") };
}

const copies = new WeakMap(); // the id of each form's copy, until the form is queued

/** localCopy keeps a form in the browser. The copy is hidden until it is released or the page closes. */
export function localCopy(form) {
  const id = crypto.randomUUID();
  copies.set(form, id);
  let release;
  const released = new Promise((done) => (release = done));
  navigator.locks.request(id, () => released).then(show);
  return {
    release,
    remove: () => remove({ id }).then(show),
    // A form that was being sent may have arrived, so it is not reopened unasked.
    async write(sending) {
      [sessionStorage.copy, localStorage.unsent] = [id, text.logout];
      const state = sending ? { problem: text.unknown, posted: Date.now() } : { problem: form.dataset.unsaved, page: location.href };
      const entry = { ...entryOf(form, new FormData(form)), id, ...state };
      await stored((forms) => (copies.has(form) ? forms.put(entry) : forms.delete(id)));
    },
  };
}

// After a reload or a login, the tab goes on with the form that it had.
async function resume(id) {
  const entry = await stored((forms) => forms.get(id));
  if (entry?.account !== account) return;
  await navigator.locks.request(id, { signal: AbortSignal.timeout(5000) }, () => {});
  await locked(async () => entry.page === location.href && busy(null, reopen(entry)));
}
if (sessionStorage.copy) resume(sessionStorage.copy).catch(() => {}); // another tab has the form

queueBy(async (url, data, { form, dataset, name: button }) => {
  const copy = copies.get(form);
  await locked(() => stored((forms) => { // one transaction, or the message could be listed twice
    if (copies.delete(form)) forms.delete(copy);
    return forms.put({ ...entryOf(form, data), button, url: url.href });
  })).catch((error) => {
    if (copy) copies.set(form, copy);
    throw error;
  });
  form.remove();
  if (enhanced) await visit(dataset.queue); // another browser would leave this page for a proxy's error
  return true;
});
document.addEventListener("tv:online", flush);
flush();

// A frame without an origin is out of the service worker's reach. Offline, it gets the origin and
// loses scripts; the policy that is stored with its document takes the origin away again.
function reloadFrames() {
  if (document.getElementById("offline").hidden) return;
  for (const frame of document.querySelectorAll("iframe[sandbox]:not([sandbox*=same-origin])")) {
    const fresh = frame.cloneNode();
    fresh.src = frame.src.split("?")[0]; // as it is stored: no script, no remote pictures
    fresh.sandbox.remove("allow-scripts");
    fresh.sandbox.add("allow-same-origin");
    frame.replaceWith(fresh);
  }
}
document.addEventListener("tv:shown", reloadFrames);
// Without the other scripts, no stream of events tells that the server is gone.
if (document.querySelector("iframe") || !enhanced) probe().then(reloadFrames);

// The installed app also keeps what the first links of a list lead to.
const installed = matchMedia("(display-mode: standalone)").matches;
const ahead = [...document.querySelectorAll("[data-prefetch]")].slice(0, installed ? 20 : 0);
navigator.serviceWorker?.ready.then(({ active }) => active.postMessage(ahead.map((a) => a.href)));
