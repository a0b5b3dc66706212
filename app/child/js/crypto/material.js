// @ts-check
// Key material and block modes, shared by Web Crypto and node:crypto. See native/key.go.

import { concat, decode, native } from "../idl.js";

/** @typedef {{bytes: Uint8Array, type: string, kind?: string, bits?: number, exponent?: number}} Material */

/** The material of each CryptoKey and KeyObject. @type {WeakMap<object, Material>} */
export const materials = new WeakMap();

/** @param {object} key */
export function materialOf(key) {
  const material = materials.get(key);
  if (!material) throw new TypeError("expected a key");
  return material;
}

/** Calls a native function that returns bytes. @param {unknown[]} call */
export const compute = (...call) => new Uint8Array(native(...call));
/** @param {Uint8Array} bytes */
export const toBase64URL = (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true });
/** @param {string} text */
export const fromBase64URL = (text) =>
  Uint8Array.fromBase64(text.replaceAll("-", "+").replaceAll("_", "/"));
/** @param {Uint8Array} bytes @returns {Material} */
export const secret = (bytes) => ({ bytes: new Uint8Array(bytes), type: "secret" });

/** @param {any[]} description @returns {Material} */
function described([der, type, kind, bits, exponent]) {
  return { bytes: new Uint8Array(der), type, kind, bits, exponent };
}

/** @param {string} format @param {Uint8Array | string} data */
export const parse = (format, data) => described(native("importKey", format, data));
/** @param {string} kind @param {number} [bits] @param {number} [exponent] */
export const generate = (kind, bits, exponent) =>
  described(native("generateKey", kind, bits, exponent));
/** @param {Material} key */
export const publicPart = (key) =>
  parse("PUBLIC KEY", compute("exportKey", "PUBLIC KEY", key.bytes));

/** @param {Record<string, any>} jwk */
export function fromJWK(jwk) {
  if (jwk.kty === "oct") return secret(fromBase64URL(jwk.k));
  const numbers = ["n", "e", "d", "p", "q", "dp", "dq", "qi", "x", "y"]
    .filter((name) => jwk[name])
    .map((name) => [name, toBase64URL(fromBase64URL(jwk[name]))]);
  return parse(
    "jwk",
    JSON.stringify({ kty: jwk.kty, crv: jwk.crv, ...Object.fromEntries(numbers) }),
  );
}

/** @param {Material} key */
export function toJWK({ type, bytes }) {
  if (type === "secret") return { kty: "oct", k: toBase64URL(bytes) };
  return JSON.parse(decode(compute("exportKey", "jwk", bytes)));
}

/** Returns the public key for a point. @param {string} crv @param {Uint8Array} point */
export function fromPoint(crv, point) {
  if (crv.endsWith("25519")) return fromJWK({ kty: "OKP", crv, x: toBase64URL(point) });
  if (point[0] !== 4) throw new TypeError("expected an uncompressed point");
  const middle = (point.length + 1) >> 1;
  const [x, y] = [point.subarray(1, middle), point.subarray(middle)].map(toBase64URL);
  return fromJWK({ kty: "EC", crv, x, y });
}

/** @param {Material} key */
export function toPoint(key) {
  const { x, y } = toJWK(key);
  return y ? concat([[4], fromBase64URL(x), fromBase64URL(y)]) : fromBase64URL(x);
}

/** Adds the padding of PKCS #7. @param {Uint8Array} data */
export function pad(data) {
  const count = 16 - (data.length % 16);
  return concat([data, new Uint8Array(count).fill(count)]);
}

/** @param {Uint8Array} data */
export function unpad(data) {
  const count = data.at(-1) ?? 0;
  const matches = native("equal", data.subarray(-count), new Uint8Array(count).fill(count));
  if (count < 1 || count > 16 || !matches) throw new Error("bad decrypt");
  return data.slice(0, -count);
}

/**
 * Applies AES-CTR from an offset in the key stream. Only the last bits of the counter count up.
 * @param {Uint8Array} key @param {Uint8Array} data @param {Uint8Array} counter @param {number} bits
 */
export function counterMode(key, data, counter, bits, offset = 0) {
  const input = concat([new Uint8Array(offset % 16), data]);
  if (counter.length !== 16 || !(bits >= 1 && bits <= 128) || input.length > 16 * 2 ** bits) {
    throw new RangeError("invalid counter");
  }
  const [initial, period] = [BigInt(`0x${counter.toHex()}`), 1n << BigInt(bits)];
  /** @param {Uint8Array} part @param {bigint} count */
  const apply = (part, count) => {
    const block = (initial - (initial % period) + count).toString(16).padStart(32, "0");
    return compute("AES-CTR", true, key, part, Uint8Array.fromHex(block));
  };
  const first = (initial + BigInt(offset) / 16n) % period;
  const wrap = Math.min(16 * Number(period - first), input.length);
  return concat([
    apply(input.subarray(0, wrap), first).subarray(offset % 16),
    apply(input.subarray(wrap), 0n),
  ]);
}
