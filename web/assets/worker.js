// The service worker: it keeps the last pages of the webmail for when the network fails, and shows
// notifications. The network always goes first, and no form passes through here.

const maxPages = 150, maxAssets = 60, maxPageSize = 2e6;
const maxAge = 14 * 24 * 3600e3; // that of a session which is not used
const basics = ["/mail", "/mail/compose", "/offline"]; // never evicted
const isKept = (path) => /^\/(offline$|mail($|\/(?!settings|contacts)))/.test(path);
// A download may take longer than a worker lives.
const isDownload = (path) => /\/(export|raw|part|cell)\b|\.(zip|vcf|ics|mobileconfig)$/.test(path);
// Logins that come from other sites must reach the server as the browser made them.
const isLogin = (path) => /^\/(login|oauth)\//.test(path);
const accountOf = (response) => response?.headers.get("Trivet-Account");
const cached = (key) => caches.match(key, { ignoreVary: true });

// Changes of the caches take turns, so that none follows the logout that came after it.
let turn = Promise.resolve();
const inTurn = (change) => (turn = turn.then(change).catch(() => {}));

async function trim(cache, most) {
  const keys = (await cache.keys()).filter(({ url }) => !basics.includes(url.slice(origin.length)));
  for (const key of keys.slice(0, -most)) await cache.delete(key);
}

async function keepAssets(html) {
  const assets = await caches.open("assets");
  for (const path of new Set(html.match(/(?<=")\/assets\/[\w.-]+\.(css|js|svg)/g))) {
    if (!(await cached(path))) await assets.add(path);
  }
  await trim(assets, maxAssets);
}

// keep stores a page with all that it needs, and drops the pages of any other account.
async function keep(url, response) {
  const name = "pages-" + accountOf(response);
  for (const other of await caches.keys()) {
    if (other !== name && other !== "assets") await caches.delete(other);
  }
  if (!accountOf(response)) return;
  const pages = await caches.open(name), html = await response.text();
  if (!response.ok || html.length > maxPageSize) return pages.delete(url, { ignoreVary: true });
  const headers = new Headers(response.headers);
  headers.delete("Vary");
  headers.set("Trivet-Offline", Date.now());
  await pages.put(response.url, new Response(html, { headers }));
  if (response.redirected && response.url !== url.split("#")[0]) {
    await pages.put(url, Response.redirect(response.url));
  }
  await trim(pages, maxPages);
  await keepAssets(html);
  for (const [, source] of html.matchAll(/<iframe[^>]* src="(\/mail\/[^"?]+)/g)) {
    if (!(await cached(source))) await pages.add(source);
  }
}

async function load(event, request) {
  const response = await fetch(request);
  const isPage = response.headers.get("Content-Type")?.startsWith("text/html");
  if (isPage && response.status < 500 && isKept(new URL(request.url).pathname)) {
    const copy = response.clone();
    event.waitUntil(inTurn(() => keep(request.url, copy)));
  }
  return response;
}

// expire drops the pages of a session that must have ended: the last one stored is too old.
async function expire() {
  for (const name of (await caches.keys()).filter((name) => name !== "assets")) {
    const pages = await (await caches.open(name)).matchAll();
    const last = Math.max(...pages.map((page) => page.headers.get("Trivet-Offline")));
    if (Date.now() - last > maxAge) await caches.delete(name);
  }
}

async function fallBack({ url, mode, referrer, destination }) {
  await expire();
  const copy = await cached(url === origin + "/" ? "/mail" : url);
  if (copy || mode !== "navigate") return copy ?? Response.error();
  if (destination === "document" && !referrer.startsWith(origin + "/")) {
    return (await cached("/offline")) ?? Response.error();
  }
  for (const client of await clients.matchAll()) client.postMessage("offline");
  return new Response(null, { status: 204 }); // the page with the link stays
}

addEventListener("install", () => skipWaiting());
addEventListener("activate", (e) => e.waitUntil(clients.claim()));

addEventListener("fetch", (e) => {
  const { request } = e, url = new URL(request.url);
  if (request.method !== "GET" || url.origin !== origin) return;
  if (isDownload(url.pathname) || isLogin(url.pathname)) return;
  // Cancelling a query must reach the server, and a worker's fetch would not be aborted.
  if (url.pathname.startsWith("/sql/") && request.mode !== "navigate") return;
  if (url.pathname.startsWith("/assets/")) {
    e.respondWith(cached(url.pathname).catch(() => {}).then((copy) => copy ?? fetch(request)));
  } else if (request.mode === "navigate" || request.headers.get("Accept") === "text/html") {
    e.respondWith(load(e, request).catch(() => fallBack(request)));
  }
});

// A page names what should be there although nobody has opened it. Fetching marks nothing as read.
addEventListener("message", (e) => e.waitUntil((async () => {
  for (const url of [...basics, ...e.data]) {
    if (await cached(url)) continue;
    await load(e, new Request(url, { headers: { Purpose: "prefetch" } }));
  }
})().catch(() => {})));

addEventListener("push", (e) => {
  const { title, body, tag, path } = e.data.json();
  e.waitUntil(registration.showNotification(title, { body, tag, data: path }));
});

// An open window is not led elsewhere: somebody may be writing in it.
addEventListener("notificationclick", (e) => {
  e.notification.close();
  e.waitUntil(clients.openWindow(origin + (e.notification.data || "/")));
});
