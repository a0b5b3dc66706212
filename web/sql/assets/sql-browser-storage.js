// @ts-check
// Keeps drafts and the history in this browser, because they may hold personal data. They outlast an
// expired login. Logging out deletes them, and so does another account's use of the console.

const family = "trivet-sql";
const prefix = `${family}/${document.documentElement.dataset.account}/`;

/**
 * What the browser has refused to store lasts as long as the page.
 * @type {Map<string, string>}
 */
const refused = new Map();

/**
 * attempt returns the result of a use of the storage, or undefined if the browser refuses it.
 * @template T
 * @param {() => T} use
 */
export function attempt(use) {
  try {
    return use();
  } catch {
    return undefined;
  }
}

const storedKeys = () => attempt(() => Object.keys(localStorage)) ?? [];

for (const key of storedKeys()) {
  if (key.startsWith(family) && !key.startsWith(prefix)) localStorage.removeItem(key);
}

addEventListener("beforeunload", (e) => refused.size && e.preventDefault());

/** @param {string} name */
export function load(name) {
  const key = prefix + name;
  return attempt(() => JSON.parse(refused.get(key) ?? localStorage[key]));
}

/**
 * loadAll returns the values whose names begin alike.
 * @param {string} start
 */
export function loadAll(start) {
  const keys = [...new Set([...storedKeys(), ...refused.keys()])];
  return keys
    .filter((key) => key.startsWith(prefix + start))
    .flatMap((key) => load(key.slice(prefix.length)) ?? []);
}

/**
 * @param {string} name
 * @param {unknown} value
 */
export function store(name, value) {
  try {
    localStorage.setItem(prefix + name, JSON.stringify(value));
    refused.delete(prefix + name);
  } catch {
    refused.set(prefix + name, JSON.stringify(value));
  }
}

/** @param {string} name */
export function forget(name) {
  refused.delete(prefix + name);
  attempt(() => localStorage.removeItem(prefix + name));
}
