// @ts-check
// The R2 buckets of Cloudflare Workers.

import { checksumsOf, meets, metadataOf, R2Object, R2ObjectBody, rangeOf } from "./r2object.js";
import { valueBytes } from "./store.js";

/** @typedef {import("./store.js").Store} Store */

class R2MultipartUpload {
  #call;

  /**
   * @param {Store} store
   * @param {string} key
   * @param {string} upload
   */
  constructor(store, key, upload) {
    this.key = key;
    this.uploadId = upload;
    /** @type {(op: string, parts?: object[], bytes?: Uint8Array) => Promise<any>} */
    const call = async (op, parts, bytes) =>
      (await store.call(op, { key, upload, parts }, bytes))[0];
    this.#call = call;
  }

  /**
   * @param {number} number
   * @param {unknown} value
   */
  async uploadPart(number, value) {
    return this.#call("putPart", [{ partNumber: Number(number) }], await valueBytes(value ?? ""));
  }

  /** @param {{partNumber: number, etag: string}[]} parts */
  async complete(parts) {
    return new R2Object(await this.#call("completeUpload", parts));
  }

  async abort() {
    await this.#call("abortUpload");
  }
}

export class R2Bucket {
  #store;

  /** @param {Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {string} key */
  async head(key) {
    const [found] = await this.#store.call("head", { key: `${key}` });
    return found && new R2Object({ ...found, range: { offset: 0, length: found.size } });
  }

  /**
   * @param {string} key
   * @param {Record<string, any>} [options]
   */
  async get(key, options) {
    const range = options?.range instanceof Headers ? rangeOf(options.range) : options?.range;
    const [found, content] = await this.#store.call("get", { key: `${key}`, range });
    if (found && !meets(found, options?.onlyIf ?? {})) return new R2Object(found);
    return found && new R2ObjectBody(found, content());
  }

  /**
   * Stores a value. With conditions, it replaces only the version that has met them.
   * @param {string} name
   * @param {unknown} value
   * @param {Record<string, any>} [options]
   */
  async put(name, value, options) {
    const key = `${name}`;
    const request = {
      key,
      metadata: metadataOf(options ?? {}),
      checksums: checksumsOf(options ?? {}),
    };
    const bytes = await valueBytes(value ?? "");
    for (;;) {
      let ifVersion;
      if (options?.onlyIf) {
        const [found] = await this.#store.call("head", { key });
        if (!meets(found, options.onlyIf)) return null;
        ifVersion = found?.version ?? "";
      }
      const [stored] = await this.#store.call("put", { ...request, ifVersion }, bytes);
      if (stored) return new R2Object(stored);
    }
  }

  /** @param {string | string[]} keys */
  async delete(keys) {
    await this.#store.call("delete", { keys: [keys].flat().map(String) });
  }

  /** @param {Record<string, any>} [options] */
  async list(options) {
    const { prefix, cursor, delimiter, startAfter, limit } = options ?? {};
    const request = { prefix, cursor, delimiter, startAfter, limit: Number(limit ?? 1000) };
    /** @type {[import("./store.js").Listing, unknown]} */
    const [page] = await this.#store.call("list", request);
    return {
      objects: page.objects.map((stored) => new R2Object(stored)),
      delimitedPrefixes: page.prefixes,
      truncated: Boolean(page.cursor),
      ...(page.cursor && { cursor: page.cursor }),
    };
  }

  /**
   * @param {string} key
   * @param {Record<string, any>} [options]
   */
  async createMultipartUpload(key, options) {
    const request = { key: `${key}`, metadata: metadataOf(options ?? {}) };
    const [upload] = await this.#store.call("createUpload", request);
    return this.resumeMultipartUpload(key, upload);
  }

  /**
   * @param {string} key
   * @param {string} upload
   */
  resumeMultipartUpload(key, upload) {
    return new R2MultipartUpload(this.#store, `${key}`, `${upload}`);
  }
}
