// @ts-check
// The objects of R2, and the options that describe or select them.

import { bytesOf } from "./idl.js";

/** @typedef {import("./store.js").Stored} Stored */

/**
 * @typedef {object} Conditions
 * @property {string | null} [etagMatches]
 * @property {string | null} [etagDoesNotMatch]
 * @property {Date} [uploadedBefore]
 * @property {Date} [uploadedAfter]
 * @property {boolean} [secondsGranularity]
 */

const httpFields = Object.entries({
  contentType: "content-type",
  contentLanguage: "content-language",
  contentDisposition: "content-disposition",
  contentEncoding: "content-encoding",
  cacheControl: "cache-control",
  cacheExpiry: "expires",
});

/**
 * Returns what is stored of a put's options.
 * @param {Record<string, any>} options
 */
export function metadataOf({ httpMetadata, customMetadata, storageClass, ssecKey }) {
  if (ssecKey) throw new TypeError("ssecKey is not supported; encrypt with crypto.subtle");
  /** @type {Record<string, unknown>} */
  const http = {};
  for (const [name, field] of httpFields) {
    const value = httpMetadata instanceof Headers ? httpMetadata.get(field) : httpMetadata?.[name];
    if (value) http[name] = name === "cacheExpiry" ? new Date(value).getTime() || 0 : `${value}`;
  }
  const custom = Object.entries(customMetadata ?? {}).map(([name, value]) => [name, `${value}`]);
  return { http, custom: Object.fromEntries(custom), storageClass };
}

/**
 * Returns the checksums among a put's options, in hex.
 * @param {Record<string, any>} options
 */
export function checksumsOf(options) {
  /** @param {string | BufferSource} sum */
  const hex = (sum) =>
    typeof sum === "string"
      ? sum.toLowerCase()
      : Array.from(bytesOf(sum), (byte) => byte.toString(16).padStart(2, "0")).join("");
  const given = ["md5", "sha1", "sha256", "sha384", "sha512"].filter((name) => options[name]);
  return Object.fromEntries(given.map((name) => [name, hex(options[name])]));
}

/**
 * Reads the Range field of a request. As in HTTP, one that is not a single range selects all.
 * @param {Headers} headers
 */
export function rangeOf(headers) {
  const [, first, last] = /^bytes=(\d{0,15})-(\d{0,15})$/i.exec(headers.get("range") ?? "") ?? [];
  if (!first) return last ? { suffix: Number(last) } : {};
  return { offset: Number(first), length: last ? Number(last) - Number(first) + 1 : undefined };
}

/**
 * @param {Headers} headers
 * @returns {Conditions}
 */
function conditionsOf(headers) {
  return {
    etagMatches: headers.get("if-match"),
    etagDoesNotMatch: headers.get("if-none-match")?.replaceAll("W/", ""),
    uploadedBefore: new Date(Date.parse(headers.get("if-unmodified-since") ?? "") + 1000),
    uploadedAfter: new Date(headers.get("if-modified-since") ?? ""),
    secondsGranularity: true,
  };
}

/**
 * Reports whether an object meets the conditions of onlyIf. An etag overrides its date (RFC 9110
 * section 13.2.2).
 * @param {Stored | null} object
 * @param {Headers | Conditions} onlyIf
 */
export function meets(object, onlyIf) {
  const c = onlyIf instanceof Headers ? conditionsOf(onlyIf) : onlyIf;
  /** @param {Date | number | undefined} date */
  const time = (date) => Math.floor(Number(date ?? NaN) / (c.secondsGranularity ? 1000 : 1));
  if (!object) return !c.etagMatches && Number.isNaN(time(c.uploadedAfter));
  /** @param {string} tags */
  const among = (tags) =>
    tags.split(",").some((tag) => ["*", object.etag, `"${object.etag}"`].includes(tag.trim()));
  const uploaded = time(object.uploaded);
  const differs = c.etagMatches ? !among(c.etagMatches) : uploaded >= time(c.uploadedBefore);
  const known = c.etagDoesNotMatch ? among(c.etagDoesNotMatch) : uploaded <= time(c.uploadedAfter);
  return !differs && !known;
}

/** @param {Record<string, string>} sums in hex */
function checksumBuffers(sums) {
  const buffers = Object.entries(sums).map(([name, hex]) => {
    return [name, Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16)).buffer];
  });
  return Object.assign(Object.create({ toJSON: () => sums }), Object.fromEntries(buffers));
}

export class R2Object {
  /** @param {Stored} stored */
  constructor({ key, version, size, etag, uploaded, metadata, checksums, parts, range }) {
    this.key = key;
    this.version = version;
    this.size = size;
    this.etag = etag;
    this.httpEtag = `"${etag}"`;
    this.uploaded = new Date(uploaded);
    this.checksums = checksumBuffers(parts ? {} : { md5: etag, ...checksums });
    this.httpMetadata = metadata.http;
    if ("cacheExpiry" in metadata.http)
      metadata.http.cacheExpiry = new Date(metadata.http.cacheExpiry);
    this.customMetadata = metadata.custom;
    this.storageClass = metadata.storageClass ?? "Standard";
    this.range = range;
  }

  /** @param {Headers} headers */
  writeHttpMetadata(headers) {
    for (const [name, field] of httpFields) {
      const value = this.httpMetadata[name];
      if (value) headers.set(field, value instanceof Date ? value.toUTCString() : value);
    }
  }
}

export class R2ObjectBody extends R2Object {
  #content;

  /**
   * @param {Stored} stored
   * @param {Response} content
   */
  constructor(stored, content) {
    super(stored);
    this.#content = content;
  }

  get body() {
    return this.#content.body;
  }
  get bodyUsed() {
    return this.#content.bodyUsed;
  }
  arrayBuffer() {
    return this.#content.arrayBuffer();
  }
  bytes() {
    return this.#content.bytes();
  }
  text() {
    return this.#content.text();
  }
  json() {
    return this.#content.json();
  }
  async blob() {
    return new Blob([await this.arrayBuffer()], { type: this.httpMetadata.contentType });
  }
}
