// @ts-check
// The Cache API of Cloudflare Workers. Responses share the memory of env.CACHE.

import { responseState } from "./fetch.js";
import { concat, decode, encode } from "./idl.js";
import { current } from "./loop.js";

/** Seconds for which a response without an explicit lifetime is kept, by status. */
const defaultLifetimes = new Map([
  [200, 7200],
  [301, 7200],
  [302, 1200],
  [303, 1200],
  [404, 180],
  [410, 180],
]);

/**
 * Returns the seconds for which a shared cache may keep a response.
 * @param {Response} response
 */
function lifetime({ status, headers }) {
  const control = headers.get("cache-control") ?? "";
  if (headers.has("set-cookie") || /\b(no-store|no-cache|private)\b/i.test(control)) return 0;
  const age = /\bs-maxage="?(\d+)/i.exec(control) ?? /\bmax-age="?(\d+)/i.exec(control);
  if (age) return Number(age[1]);
  const expires = headers.get("expires");
  return expires ? (Date.parse(expires) - Date.now()) / 1000 : (defaultLifetimes.get(status) ?? 0);
}

/**
 * Returns the values of the request's fields that a response varies by.
 * @param {Request} request
 * @param {Headers} headers
 */
function variant(request, headers) {
  const names = headers.get("vary")?.match(/[^\s,]+/g) ?? [];
  return JSON.stringify(names.map((name) => request.headers.get(name)));
}

/**
 * Reports whether a conditional request already has the response.
 * @param {Request} request
 * @param {Headers} headers
 */
function unmodified(request, headers) {
  const tags = request.headers
    .get("if-none-match")
    ?.replaceAll("W/", "")
    .split(/\s*,\s*/);
  if (tags) return tags.includes(headers.get("etag")?.replace("W/", "") ?? "*");
  const since = Date.parse(request.headers.get("if-modified-since") ?? "");
  return Date.parse(headers.get("last-modified") ?? "") <= since;
}

/** @param {RequestInfo | URL} input */
const requestOf = (input) => (input instanceof Request ? input : new Request(input));

class Cache {
  #name;

  /** @param {string | null} name */
  constructor(name) {
    this.#name = name;
  }

  /** @param {Request} request */
  #key(request) {
    return `\0${JSON.stringify([this.#name, request.url.split("#")[0]])}`;
  }

  /**
   * @param {RequestInfo | URL} input
   * @param {Response} response
   */
  async put(input, response) {
    const request = requestOf(input);
    const { status, headers } = response;
    if (request.method !== "GET") throw new TypeError("only responses to GET can be cached");
    if (status === 206 || headers.get("vary")?.includes("*")) {
      throw new TypeError("a partial response, or one with Vary: *, cannot be cached");
    }
    const init = { status, encodeBody: responseState(response).encodeBody };
    const head = JSON.stringify([init, [...headers], variant(request, headers), Date.now()]);
    const ttl = status === 304 ? 0 : lifetime(response);
    const entry = concat([encode(`${head}\n`), await response.bytes()]);
    if (ttl > 0) await current.call("cache.put", { key: this.#key(request), ttl }, entry);
  }

  /**
   * @param {RequestInfo | URL} input
   * @param {CacheQueryOptions} [options]
   */
  async match(input, options) {
    const request = requestOf(input);
    if (request.method !== "GET" && !options?.ignoreMethod) return undefined;
    const { body } = await current.call("cache.get", { key: this.#key(request) });
    if (!body) return undefined;
    const entry = new Uint8Array(body);
    const start = entry.indexOf(10) + 1;
    const [init, fields, stored, time] = JSON.parse(decode(entry.subarray(0, start)));
    const headers = new Headers(fields);
    if (stored !== variant(request, headers)) return undefined;
    headers.set("age", `${Math.floor((Date.now() - time) / 1000)}`);
    if (unmodified(request, headers)) return new Response(null, { status: 304, headers });
    return new Response(start < entry.length ? entry.subarray(start) : null, { ...init, headers });
  }

  /**
   * @param {RequestInfo | URL} input
   * @param {CacheQueryOptions} [options]
   */
  async delete(input, options) {
    const request = requestOf(input);
    if (request.method !== "GET" && !options?.ignoreMethod) return false;
    return (await current.call("cache.delete", { key: this.#key(request) })).head;
  }
}

export const caches = {
  default: new Cache(null),
  /** @param {string} name */
  open: async (name) => new Cache(`${name}`),
};
