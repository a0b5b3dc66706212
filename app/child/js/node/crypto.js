// @ts-check
import { secret } from "../crypto/material.js";
import { crypto as webcrypto } from "../crypto/subtle.js";
import { bytesOf, native } from "../idl.js";
import { Buffer, output, toBytes } from "./buffer.js";
import { coded, outOfRange, unsupported, withCallback } from "./common.js";
import { Cipher, ciphers } from "./crypto/cipher.js";
import { constants, Hash, hashes, hashOf, Signature, sign, verify } from "./crypto/digest.js";
import { generateKeyPairSync, KeyObject, keyOf, secretOf } from "./crypto/keys.js";

/** @param {Function} run */
const optionalCallback =
  (run) =>
  (/** @type {any[]} */ ...args) =>
    (typeof args.at(-1) === "function" ? withCallback(run) : run)(...args);

/** @param {any} target @param {number} [size] */
function randomFill(target, offset = 0, size) {
  const [bytes, unit] = [bytesOf(target), target.BYTES_PER_ELEMENT ?? 1];
  const [start, end] = [offset * unit, size === undefined ? bytes.length : (offset + size) * unit];
  if (!(start >= 0 && start <= end && end <= bytes.length)) throw outOfRange("size");
  native("random", bytes.subarray(start, end));
  return target;
}

/** @param {number} size */
const randomBytes = (size) => randomFill(Buffer.alloc(size));

/** @param {any[]} bounds */
function randomInt(...bounds) {
  const [min, max] = bounds.length > 1 ? bounds : [0, bounds[0]];
  const range = max - min;
  if (![min, max].every(Number.isSafeInteger) || range < 1 || range >= 2 ** 48)
    throw outOfRange("max");
  for (;;) {
    const value = randomBytes(6).readUIntBE(0, 6);
    if (value < 2 ** 48 - (2 ** 48 % range)) return min + (value % range);
  }
}

/** @param {string} type @param {any} key @param {unknown} data */
function oaep(type, key, data) {
  if (key.padding && key.padding !== constants.RSA_PKCS1_OAEP_PADDING)
    unsupported("RSA encryption without OAEP");
  return output(
    native(
      "RSA-OAEP",
      hashOf(key.oaepHash ?? "sha1"),
      keyOf(key, type).bytes,
      toBytes(data),
      toBytes(key.oaepLabel ?? ""),
    ),
  );
}

/** @param {any[]} args */
function generateKeyPair(...args) {
  const callback = args.pop();
  withCallback(generateKeyPairSync)(
    ...args,
    (/** @type {unknown} */ error, /** @type {Record<string, any>} */ pair) =>
      callback(error, pair?.publicKey, pair?.privateKey),
  );
}
Reflect.set(
  generateKeyPair,
  Symbol.for("nodejs.util.promisify.custom"),
  async (/** @type {string} */ type, /** @type {Record<string, any>} */ options) =>
    generateKeyPairSync(type, options),
);

// Each of these is exported with a callback, and with the suffix Sync.
const paired = {
  randomFill,
  /** @param {string} _type @param {Record<string, any>} options */
  generateKey: (_type, options) => new KeyObject(secret(randomBytes(options.length >> 3))),
  /** @param {unknown} password @param {unknown} salt @param {number} iterations @param {number} length @param {string} hash */
  pbkdf2: (password, salt, iterations, length, hash) =>
    output(native("PBKDF2", hashOf(hash), toBytes(password), toBytes(salt), iterations, length)),
  /** @param {string} hash @param {unknown} key @param {unknown} salt @param {unknown} info @param {number} length */
  hkdf: (hash, key, salt, info, length) =>
    native("HKDF", hashOf(hash), secretOf(key), toBytes(salt), toBytes(info), length),
  /** @param {unknown} password @param {unknown} salt @param {number} length @param {Record<string, any>} options */
  scrypt(password, salt, length, options = {}) {
    const {
      cost = 16384,
      blockSize = 8,
      parallelization = 1,
      N = cost,
      r = blockSize,
      p = parallelization,
      maxmem = 32 << 20,
    } = options;
    if (128 * r * (N + p + 2) > maxmem)
      throw coded("ERR_CRYPTO_INVALID_SCRYPT_PARAMS", "scrypt needs more than maxmem", RangeError);
    return output(native("scrypt", toBytes(password), toBytes(salt), length, N, r, p));
  },
  /** @param {string} variant @param {Record<string, any>} options */
  argon2(variant, options) {
    const { message, nonce, tagLength, passes, memory, parallelism } = options;
    if (options.secret || options.associatedData)
      unsupported("Argon2 with a secret or associated data");
    return output(
      native(
        "argon2",
        toBytes(message),
        toBytes(nonce),
        tagLength,
        variant,
        passes,
        memory,
        parallelism,
      ),
    );
  },
};

export default {
  ...Object.fromEntries(
    Object.entries(paired).flatMap(([name, run]) => [
      [name, withCallback(run)],
      [`${name}Sync`, run],
    ]),
  ),
  webcrypto,
  subtle: webcrypto.subtle,
  getRandomValues: webcrypto.getRandomValues,
  randomUUID: webcrypto.randomUUID,
  constants,
  Hash,
  KeyObject,
  generateKeyPair,
  generateKeyPairSync,
  randomBytes: optionalCallback(randomBytes),
  randomInt: optionalCallback(randomInt),
  sign: optionalCallback(sign),
  verify: optionalCallback(verify),
  publicEncrypt: oaep.bind(null, "public"),
  privateDecrypt: oaep.bind(null, "private"),
  getHashes: () => Object.keys(hashes),
  getCiphers: () => [...ciphers],
  getFips: () => 0,
  /** @param {string} hash @param {unknown} data */
  hash: (hash, data, encoding = "hex") =>
    output(native("digest", hashOf(hash), toBytes(data)), encoding),
  /** @param {string} hash */
  createHash: (hash) => new Hash(hash),
  /** @param {string} hash @param {unknown} key */
  createHmac: (hash, key) => new Hash(hash, secretOf(key)),
  /** @param {string} hash */
  createSign: (hash) => new Signature(hash),
  /** @param {string} hash */
  createVerify: (hash) => new Signature(hash),
  /** @param {string} name @param {unknown} key @param {unknown} iv @param {Record<string, any>} [options] */
  createCipheriv: (name, key, iv, options) => new Cipher(true, name, key, iv, options),
  /** @param {string} name @param {unknown} key @param {unknown} iv @param {Record<string, any>} [options] */
  createDecipheriv: (name, key, iv, options) => new Cipher(false, name, key, iv, options),
  /** @param {unknown} key @param {string} [encoding] */
  createSecretKey: (key, encoding) => new KeyObject(secret(toBytes(key, encoding))),
  /** @param {unknown} key */
  createPublicKey: (key) => new KeyObject(keyOf(key, "public")),
  /** @param {unknown} key */
  createPrivateKey: (key) => new KeyObject(keyOf(key, "private")),
  /** @param {Record<string, any>} keys */
  diffieHellman: (keys) =>
    output(
      native(
        "ECDH",
        keyOf(keys.privateKey, "private").bytes,
        keyOf(keys.publicKey, "public").bytes,
      ),
    ),
  /** @param {Uint8Array} a @param {Uint8Array} b */
  timingSafeEqual(a, b) {
    if (a.byteLength !== b.byteLength)
      throw coded(
        "ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH",
        "the buffers differ in length",
        RangeError,
      );
    return webcrypto.subtle.timingSafeEqual(Object(a), Object(b));
  },
};
