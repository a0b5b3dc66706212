// @ts-check
// Native replacements for the password hashes of bcryptjs and @noble/hashes; see accelerate.go.
// Each returns nothing for arguments that it does not handle, and the library's own code runs.

import { native } from "../idl.js";

/** @param {unknown[]} values */
const areBytes = (...values) =>
  values.every((v) => typeof v === "string" || v instanceof Uint8Array);
/** @param {number[]} values */
const areCounts = (...values) => values.every((n) => Number.isSafeInteger(n) && n > 0);
/** @param {unknown[]} call */
const derive = (...call) => ({ result: new Uint8Array(native(...call)) });

export const __trivetHashes = {
  /** @param {number[]} key @param {number[]} salt @param {number} cost @param {Function} [callback] @param {Function} [progress] */
  _crypt(key, salt, cost, callback, progress) {
    if (!(cost >= 4 && cost <= 31) || salt.length !== 16 || key.length === 0) return;
    const hash = [...derive("bcrypt", new Uint8Array(key), new Uint8Array(salt), cost).result];
    progress?.(1);
    return { result: callback ? queueMicrotask(() => callback(null, hash)) : hash };
  },

  /** @param {unknown} password @param {unknown} salt @param {any} options */
  scrypt(password, salt, options) {
    const { N, r, p, dkLen = 32, maxmem, onProgress } = options ?? {};
    if (!areBytes(password, salt) || !areCounts(N, r, p, dkLen) || 128 * r * (N + p) > maxmem)
      return;
    const key = derive("scrypt", password, salt, dkLen, N, r, p);
    onProgress?.(1);
    return key;
  },

  /** @param {Function} hash @param {unknown} password @param {unknown} salt @param {any} options */
  pbkdf2(hash, password, salt, options) {
    const { c, dkLen = 32 } = options ?? {};
    if (!areBytes(password, salt) || !areCounts(c, dkLen) || c === 1) return;
    const sample = hash(new Uint8Array());
    const name = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"].find((name) =>
      native("equal", sample, derive("digest", name).result),
    );
    return name && derive("PBKDF2", name, password, salt, c, dkLen);
  },

  /** @param {number} type @param {unknown} password @param {unknown} salt @param {any} options */
  argon2(type, password, salt, options) {
    const { t, m, p, dkLen = 32, version = 0x13, maxmem, onProgress } = options ?? {};
    if (!areBytes(password, salt) || !areCounts(type, t, m, p, dkLen) || 1024 * m > maxmem) return;
    if (version !== 0x13 || options.key || options.personalization) return;
    const key = derive(
      "argon2",
      password,
      salt,
      dkLen,
      type === 1 ? "argon2i" : "argon2id",
      t,
      m,
      p,
    );
    onProgress?.(1);
    return key;
  },
};
