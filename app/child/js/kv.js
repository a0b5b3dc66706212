// @ts-check
// The KV namespaces of Cloudflare Workers.

import { encode } from "./idl.js";
import { valueBytes } from "./store.js";

/** @typedef {string | {type?: string}} GetOptions */
/** @typedef {{expiration?: number, expirationTtl?: number, metadata?: unknown}} PutOptions */

/** @type {Record<string, (content: Response) => unknown>} */
const readers = {
  text: async (content) =>
    new TextDecoder("utf-8", { ignoreBOM: true }).decode(await content.bytes()),
  json: (content) => content.json(),
  arrayBuffer: (content) => content.arrayBuffer(),
  stream: (content) => content.body,
};

/** @param {unknown} name */
function checkKey(name) {
  const key = `${name}`;
  if (["", ".", ".."].includes(key) || encode(key).length > 512) {
    throw new TypeError('a key has 1 to 512 bytes, and is not "." or ".."');
  }
  return key;
}

/**
 * Returns when a value expires, in Unix seconds.
 * @param {PutOptions} options
 */
function expiry({ expiration, expirationTtl }) {
  const now = Math.floor(Date.now() / 1000);
  if ((expirationTtl ?? expiration ?? null) === null) return undefined;
  const seconds = Math.floor(expirationTtl ?? Number(expiration) - now);
  if (!(seconds >= 60 && now + seconds < 2 ** 32)) {
    throw new RangeError("an expiration is in seconds, and at least 60 seconds ahead");
  }
  return now + seconds;
}

export class KVNamespace {
  #store;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /**
   * @param {string} key
   * @param {GetOptions} [options]
   */
  async #read(key, options) {
    const type = (typeof options === "string" ? options : options?.type) ?? "text";
    if (!Object.hasOwn(readers, type)) {
      throw new TypeError("the type must be text, json, arrayBuffer or stream");
    }
    const [found, content] = await this.#store.call("get", { key: checkKey(key) });
    return found && { value: await readers[type](content()), metadata: found.metadata ?? null };
  }

  /**
   * @param {string[]} keys
   * @param {(key: string) => Promise<unknown>} read
   */
  async #readAll(keys, read) {
    if (keys.length > 100) throw new RangeError("one get takes at most 100 keys");
    const values = await Promise.all(keys.map(read));
    return new Map(keys.map((key, i) => [key, values[i]]));
  }

  /**
   * @param {string | string[]} key
   * @param {GetOptions} [options]
   * @returns {Promise<unknown>}
   */
  async get(key, options) {
    if (Array.isArray(key)) return this.#readAll(key, (one) => this.get(one, options));
    return (await this.#read(key, options))?.value ?? null;
  }

  /**
   * @param {string | string[]} key
   * @param {GetOptions} [options]
   */
  async getWithMetadata(key, options) {
    if (Array.isArray(key)) return this.#readAll(key, (one) => this.#read(one, options));
    return { value: null, metadata: null, ...(await this.#read(key, options)), cacheStatus: null };
  }

  /**
   * @param {string} key
   * @param {unknown} value
   * @param {PutOptions} [options]
   */
  async put(key, value, options) {
    const metadata = options?.metadata ?? undefined;
    if (encode(JSON.stringify(metadata) ?? "").length > 1024) {
      throw new RangeError("the metadata is larger than 1,024 bytes of JSON");
    }
    if ((value ?? null) === null) throw new TypeError("the value is missing");
    const request = { key: checkKey(key), metadata, expires: expiry(options ?? {}) };
    await this.#store.call("put", request, await valueBytes(value));
  }

  /** @param {string} key */
  async delete(key) {
    await this.#store.call("delete", { keys: [checkKey(key)] });
  }

  /** @param {{prefix?: string, limit?: number, cursor?: string}} [options] */
  async list(options) {
    const { prefix, cursor, limit } = options ?? {};
    /** @type {[import("./store.js").Listing, unknown]} */
    const [page] = await this.#store.call("list", { prefix, cursor, limit: Number(limit || 1000) });
    const keys = page.objects.map(({ key, expires, metadata }) => ({
      name: key,
      ...(expires && { expiration: expires }),
      ...(metadata !== undefined && { metadata }),
    }));
    const more = page.cursor && { cursor: page.cursor };
    return { keys, list_complete: !more, ...more, cacheStatus: null };
  }
}
