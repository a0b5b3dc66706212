// The outbox: a form that is sent by a button with data-queue while the server cannot be reached
// waits in the browser, files and all, and the page at data-queue is shown. A form goes out by
// itself at most once. If it is refused or the answer is lost, its writer decides.
import { probe, problemOf, queueBy, say, visit } from "asset:app.js";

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
  if (!entry || (await probe()) !== account) return say(document.documentElement.dataset.offline);
  const body = bodyOf(entry.fields.filter(([name]) => name !== entry.button));
  if (await visit(entry.url, { body })) await remove(entry);
}

async function send(entry) {
  if ((await probe()) !== entry.account) return;
  const body = bodyOf(entry.fields);
  body.set("queued", "1"); // nobody is there to answer questions
  await put({ ...entry, problem: text.unknown });
  const answer = await fetch(entry.url, { method: "POST", body });
  if (answer.ok) return remove(entry).then(() => say(text.sent));
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  await put({ ...entry, problem: problemOf(page)?.textContent ?? text.unknown });
}

const flush = () => locked(async () => {
  for (const entry of await all()) {
    const due = !entry.problem && entry.account === account;
    if (due) await send(entry).catch(() => {}); // its problem says so
  }
});

async function show() {
  const rows = (await all()).map((entry) => {
    const row = template.content.firstElementChild.cloneNode(true);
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
  if (rows.length) localStorage.unsent = text.logout;
  else delete localStorage.unsent;
}

queueBy(async (url, data, { form, dataset, name: button }) => {
  const typed = [...form.querySelectorAll("input:not([type]), textarea, [contenteditable]")]
    .filter((field) => field.checkVisibility()).map((field) => field.value ?? field.innerText);
  const entry = { account, button, url: url.href, fields: [...data], typed: typed.join("\n") };
  await locked(() => put(entry));
  form.closest("[data-hold]")?.removeAttribute("data-hold");
  form.remove();
  await visit(dataset.queue);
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
if (document.querySelector("iframe")) probe().then(reloadFrames);

// The installed app also keeps what the first links of a list lead to.
const installed = matchMedia("(display-mode: standalone)").matches;
const ahead = [...document.querySelectorAll("[data-prefetch]")].slice(0, installed ? 20 : 0);
navigator.serviceWorker?.ready.then(({ active }) => active.postMessage(ahead.map((a) => a.href)));
