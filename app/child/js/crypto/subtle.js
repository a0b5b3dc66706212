// @ts-check
// The operations of Web Crypto.

import { bytesOf, decode, encode, native } from "../idl.js";
import { defineLazily } from "../lazy.js";
import {
  attempt,
  CryptoKey,
  exportKey,
  fail,
  generateKey,
  hashes,
  importKey,
  keyBits,
  nameOf,
} from "./keys.js";
import { compute, counterMode, materialOf, pad, unpad } from "./material.js";

export { CryptoKey };

/** @import { Params } from "./keys.js" */

/** Returns the bytes of a key, if it is meant for this. @param {CryptoKey} key @param {string} name @param {string} usage */
function use(key, name, usage) {
  const { bytes } = materialOf(key);
  if (key.algorithm.name !== name || !key.usages.includes(usage)) {
    fail("InvalidAccessError", `the key is not for ${usage} with ${name}`);
  }
  return bytes;
}

/** @param {string} usage @param {Params} algorithm @param {CryptoKey} key @param {number | null} bits */
function derive(usage, algorithm, key, bits) {
  const name = nameOf(algorithm);
  const secret = use(key, name, usage);
  if (key.type === "private") return agree(key, algorithm.public, bits);
  if (!bits || bits % 8)
    return fail("OperationError", "the length must be a positive multiple of 8");
  const parameter = name === "HKDF" ? bytesOf(algorithm.info) : algorithm.iterations >>> 0;
  const args = [
    nameOf(algorithm.hash, hashes),
    secret,
    bytesOf(algorithm.salt),
    parameter,
    bits / 8,
  ];
  return attempt("OperationError", () => native(name, ...args));
}

/** @param {CryptoKey} key @param {CryptoKey} peer @param {number | null} bits */
function agree(key, peer, bits) {
  const [own, other] = [key, peer].map(materialOf);
  if (
    other.type !== "public" ||
    other.kind !== own.kind ||
    peer.algorithm.name !== key.algorithm.name
  ) {
    fail("InvalidAccessError", "the public key does not match the private key");
  }
  const shared = attempt("OperationError", () => compute("ECDH", own.bytes, other.bytes));
  bits ??= 8 * shared.length;
  if (bits > 8 * shared.length) fail("OperationError", "the shared secret is too short");
  if (bits % 8) shared[bits >> 3] &= 0xff00 >> (bits % 8);
  return shared.slice(0, Math.ceil(bits / 8)).buffer;
}

/** @param {string} usage @param {Params} algorithm @param {CryptoKey} key @param {BufferSource} input */
function cipher(usage, algorithm, key, input) {
  const name = nameOf(algorithm);
  const [secret, data] = [use(key, name, usage), bytesOf(input)];
  const encrypt = usage === "encrypt" || usage === "wrapKey";
  const [iv, extra] = [
    algorithm.iv ?? algorithm.counter,
    algorithm.additionalData ?? algorithm.label,
  ].map((value) => value && bytesOf(value));
  return attempt("OperationError", () => {
    switch (name) {
      case "RSA-OAEP":
        return native(name, key.algorithm.hash.name, secret, data, extra);
      case "AES-CTR":
        return counterMode(secret, data, iv, algorithm.length).buffer;
      case "AES-CBC":
        if (encrypt) return native(name, true, secret, pad(data), iv);
        return unpad(compute(name, false, secret, data, iv)).buffer;
    }
    return native(name, encrypt, secret, data, iv, extra, (algorithm.tagLength ?? 128) / 8);
  });
}

/** @param {string} usage @param {Params} algorithm @param {CryptoKey} key @param {BufferSource} data @param {Uint8Array} [signature] */
function signing(usage, algorithm, key, data, signature) {
  const name = nameOf(algorithm);
  const secret = use(key, name, usage);
  const hash =
    name === "Ed25519" ? "SHA-512" : nameOf(key.algorithm.hash ?? algorithm.hash, hashes);
  const args = [hash, secret, bytesOf(data)];
  if (name === "HMAC") {
    const mac = compute(name, ...args);
    return signature ? native("equal", mac, signature) : mac.buffer;
  }
  const scheme = name === "RSA-PSS" ? "pss" : "";
  if (scheme && !(algorithm.saltLength > 0))
    fail("NotSupportedError", "saltLength must be positive");
  return attempt("OperationError", () =>
    native(usage, ...args, scheme, +algorithm.saltLength, signature),
  );
}

export class SubtleCrypto {
  /** @param {Params} hash @param {BufferSource} data */
  async digest(hash, data) {
    return native("digest", nameOf(hash, [...hashes, "MD5"]), bytesOf(data));
  }
  /** @param {[Params, CryptoKey, BufferSource]} args */
  async encrypt(...args) {
    return cipher("encrypt", ...args);
  }
  /** @param {[Params, CryptoKey, BufferSource]} args */
  async decrypt(...args) {
    return cipher("decrypt", ...args);
  }
  /** @param {Params} algorithm @param {CryptoKey} key @param {BufferSource} data */
  async sign(algorithm, key, data) {
    return signing("sign", algorithm, key, data);
  }
  /** @param {Params} algorithm @param {CryptoKey} key @param {BufferSource} signature @param {BufferSource} data */
  async verify(algorithm, key, signature, data) {
    return signing("verify", algorithm, key, data, bytesOf(signature));
  }
  /** @param {[Params, CryptoKey, number | null]} args */
  async deriveBits(...args) {
    return derive("deriveBits", ...args);
  }
  /** @param {Params} algorithm @param {CryptoKey} key @param {[Params, boolean, string[]]} wanted */
  async deriveKey(algorithm, key, ...wanted) {
    return importKey("raw", derive("deriveKey", algorithm, key, keyBits(wanted[0])), ...wanted);
  }
  /** @param {Parameters<typeof generateKey>} args */
  async generateKey(...args) {
    return generateKey(...args);
  }
  /** @param {Parameters<typeof importKey>} args */
  async importKey(...args) {
    return importKey(...args);
  }
  /** @param {string} format @param {CryptoKey} key */
  async exportKey(format, key) {
    return exportKey(format, key);
  }
  /** @param {string} format @param {CryptoKey} key @param {CryptoKey} wrapper @param {Params} algorithm */
  async wrapKey(format, key, wrapper, algorithm) {
    let data = exportKey(format, key);
    if (format === "jwk") {
      const json = JSON.stringify(data);
      data = encode(nameOf(algorithm) === "AES-KW" ? json.padEnd((json.length + 7) & ~7) : json);
    }
    return cipher("wrapKey", algorithm, wrapper, data);
  }
  /** @param {string} format @param {BufferSource} wrapped @param {CryptoKey} wrapper @param {Params} algorithm @param {[Params, boolean, string[]]} wanted */
  async unwrapKey(format, wrapped, wrapper, algorithm, ...wanted) {
    let data = cipher("unwrapKey", algorithm, wrapper, wrapped);
    if (format === "jwk") data = attempt("DataError", () => JSON.parse(decode(bytesOf(data))));
    return importKey(format, data, ...wanted);
  }
  /** @param {BufferSource} a @param {BufferSource} b */
  timingSafeEqual(a, b) {
    return native("equal", bytesOf(a), bytesOf(b));
  }
  get [Symbol.toStringTag]() {
    return "SubtleCrypto";
  }
}

export class Crypto {
  subtle = new SubtleCrypto();

  /** @param {Uint8Array} array */
  getRandomValues(array) {
    if (!/int/i.test(array?.[Symbol.toStringTag])) fail("TypeMismatchError", "expected integers");
    if (array.byteLength > 65536) fail("QuotaExceededError", "at most 65536 bytes at a time");
    native("random", bytesOf(array));
    return array;
  }

  randomUUID() {
    const bytes = new Uint8Array(16);
    native("random", bytes);
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }

  get [Symbol.toStringTag]() {
    return "Crypto";
  }
}

defineLazily(Crypto.prototype, "workerd/streams.js", "DigestStream");

export const crypto = new Crypto();
