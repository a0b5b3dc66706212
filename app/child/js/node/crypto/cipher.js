// @ts-check
import { compute, counterMode, pad, unpad } from "../../crypto/material.js";
import { concat } from "../../idl.js";
import { output, toBytes } from "../buffer.js";
import { coded, unsupported } from "../common.js";
import { Transform } from "../stream.js";
import { StringDecoder } from "../string_decoder.js";
import { secretOf } from "./keys.js";

export const ciphers = [128, 192, 256].flatMap((bits) =>
  ["cbc", "ctr", "gcm"].map((mode) => `aes-${bits}-${mode}`),
);

const none = new Uint8Array();

export class Cipher extends Transform {
  #encrypt;
  #mode;
  #key;
  #iv;
  #tagLength;
  /** The input that final needs: all for GCM, the last block for CBC. @type {Uint8Array[]} */
  #held = [];
  #additional = none;
  #tag = none;
  #offset = 0;
  #padding = true;
  #done = false;
  /** @type {any} */
  #decoder;

  /** @param {boolean} encrypt @param {string} algorithm @param {unknown} key @param {unknown} iv @param {Record<string, any>} [options] */
  constructor(encrypt, algorithm, key, iv, options) {
    super();
    const name = algorithm.toLowerCase().replace(/^aes(\d+)$/, "aes-$1-cbc");
    if (!ciphers.includes(name)) unsupported(`the cipher ${algorithm}`);
    this.#encrypt = encrypt;
    this.#mode = name.slice(8);
    this.#key = secretOf(key);
    this.#iv = toBytes(iv).slice();
    this.#tagLength = options?.authTagLength ?? 16;
    if (8 * this.#key.length !== Number(name.slice(4, 7)))
      throw coded("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length", RangeError);
    if (this.#mode !== "gcm" && this.#iv.length !== 16)
      throw coded("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector", TypeError);
  }
  setAutoPadding(padding = true) {
    this.#padding = padding;
    return this;
  }
  /** @param {unknown} data */
  setAAD(data) {
    this.#additional = concat([this.#additional, toBytes(data)]);
    return this;
  }
  /** @param {unknown} tag @param {string} [encoding] */
  setAuthTag(tag, encoding) {
    this.#tag = toBytes(tag, encoding).slice();
    return this;
  }
  getAuthTag() {
    this.#expect(true);
    return output(this.#tag);
  }
  /** @param {unknown} input @param {string} [from] @param {string} [to] */
  update(input, from, to) {
    this.#expect(false);
    const data = toBytes(input, from).slice();
    return this.#encode(this.#mode === "cbc" ? this.#wholeBlocks(data) : this.#count(data), to);
  }
  /** @param {string} [to] */
  final(to) {
    this.#expect(false);
    this.#done = true;
    const held = concat(this.#held.splice(0));
    if (this.#mode === "gcm") this.#authenticate(held);
    if (this.#mode !== "cbc") return this.#encode(none, to);
    if (!this.#padding) return this.#encode(this.#chain(held), to);
    return this.#encode(this.#encrypt ? this.#chain(pad(held)) : unpad(this.#chain(held)), to);
  }
  /** @param {unknown} chunk @param {string} _encoding @param {Function} done */
  _transform(chunk, _encoding, done) {
    done(null, this.update(chunk));
  }
  /** @param {Function} done */
  _flush(done) {
    done(null, this.final());
  }
  /** @param {boolean} done */
  #expect(done) {
    if (this.#done !== done) throw coded("ERR_CRYPTO_INVALID_STATE", "Invalid state");
  }
  /** @param {Uint8Array} bytes @param {string} [encoding] */
  #encode(bytes, encoding) {
    if (!encoding || encoding === "buffer") return output(bytes);
    this.#decoder ??= new StringDecoder(encoding);
    return this.#done ? this.#decoder.end(bytes) : this.#decoder.write(bytes);
  }
  /** @param {Uint8Array} data */
  #wholeBlocks(data) {
    const all = concat([...this.#held, data]);
    const end = Math.max(all.length - Number(this.#padding && !this.#encrypt), 0) & ~15;
    this.#held = [all.slice(end)];
    return this.#chain(all.subarray(0, end));
  }
  /** @param {Uint8Array} blocks */
  #chain(blocks) {
    const result = compute("AES-CBC", this.#encrypt, this.#key, blocks, this.#iv);
    if (blocks.length > 0) this.#iv = (this.#encrypt ? result : blocks).slice(-16);
    return result;
  }
  /** @param {Uint8Array} data */
  #count(data) {
    const offset = this.#offset;
    this.#offset += data.length;
    if (this.#mode === "ctr") return counterMode(this.#key, data, this.#iv, 128, offset);
    this.#held.push(data);
    // GCM's first counter is the decryption of the first block of its key stream.
    const zero = new Uint8Array(16);
    const stream = compute("AES-GCM", true, this.#key, zero, this.#iv, none, 16).subarray(0, 16);
    return counterMode(
      this.#key,
      data,
      compute("AES-CBC", false, this.#key, stream, zero),
      32,
      offset,
    );
  }
  /** @param {Uint8Array} data */
  #authenticate(data) {
    if (!this.#encrypt && this.#tag.length !== this.#tagLength)
      throw coded("ERR_CRYPTO_INVALID_AUTH_TAG", "Invalid authentication tag length", TypeError);
    const result = compute(
      "AES-GCM",
      this.#encrypt,
      this.#key,
      this.#encrypt ? data : concat([data, this.#tag]),
      this.#iv,
      this.#additional,
      this.#tagLength,
    );
    if (this.#encrypt) this.#tag = result.slice(data.length);
  }
}
