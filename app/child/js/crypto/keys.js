// @ts-check
// The keys of Web Crypto: generation, import and export.

import { bytesOf, internal } from "../idl.js";
import * as material from "./material.js";

/** @typedef {any} Params An algorithm as a program gives it: a name or a dictionary. */

export const hashes = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"];
const signing = ["sign", "verify"];
const wrapping = ["wrapKey", "unwrapKey"];
const encryption = ["encrypt", "decrypt", ...wrapping];
const derivation = ["deriveKey", "deriveBits"];
/** @type {Record<string, string[]>} */
const usagesOf = {
  HMAC: signing,
  "AES-GCM": encryption,
  "AES-CBC": encryption,
  "AES-CTR": encryption,
  "AES-KW": wrapping,
  PBKDF2: derivation,
  HKDF: derivation,
  "RSASSA-PKCS1-v1_5": signing,
  "RSA-PSS": signing,
  "RSA-OAEP": encryption,
  ECDSA: signing,
  Ed25519: signing,
  ECDH: derivation,
  X25519: derivation,
};
/** @param {string} usage */
const isPublic = (usage) => ["verify", "encrypt", "wrapKey"].includes(usage);

/** @param {string} name @param {string} message @returns {never} */
export function fail(name, message) {
  throw new DOMException(message, name);
}

/** Runs work, and names its errors. @template T @param {string} name @param {() => T} work */
export function attempt(name, work) {
  try {
    return work();
  } catch (/** @type {any} */ error) {
    throw error instanceof DOMException ? error : new DOMException(error.message, name);
  }
}

/** Returns the registered spelling of a name. @param {Params} algorithm */
export function nameOf(algorithm, supported = Object.keys(usagesOf)) {
  const name = `${algorithm?.name ?? algorithm}`;
  return (
    supported.find((known) => known.toLowerCase() === name.toLowerCase()) ??
    fail("NotSupportedError", `${name} is not supported here; use ${supported.join(", ")}`)
  );
}

export class CryptoKey {
  /** @param {symbol} token @param {material.Material} key @param {Params} algorithm @param {boolean} extractable @param {string[]} usages */
  constructor(token, key, algorithm, extractable, usages) {
    if (token !== internal) throw new TypeError("use crypto.subtle.importKey");
    this.type = key.type;
    this.algorithm = { ...algorithm, ...sizeOf(key, algorithm.name) };
    this.extractable = !!extractable;
    this.usages = [...new Set(usages)];
    checkUsages(this);
    material.materials.set(Object.freeze(this), key);
  }

  get [Symbol.toStringTag]() {
    return "CryptoKey";
  }
}

/** @param {CryptoKey} key */
function checkUsages({ type, algorithm, usages }) {
  const allowed = usagesOf[algorithm.name].filter(
    (usage) => type === "secret" || isPublic(usage) === (type === "public"),
  );
  if (
    usages.some((usage) => !allowed.includes(usage)) ||
    (type !== "public" && usages.length === 0)
  ) {
    fail("SyntaxError", `the usages of a ${type} ${algorithm.name} key are [${allowed}]`);
  }
}

/** Returns the members of an algorithm that depend on the key. @param {material.Material} key @param {string} name */
function sizeOf({ bytes, bits, exponent }, name) {
  if (exponent) {
    const hex = exponent.toString(16);
    return {
      modulusLength: bits,
      publicExponent: Uint8Array.fromHex(hex.length % 2 ? `0${hex}` : hex),
    };
  }
  if (!/^(AES|HMAC)/.test(name)) return {};
  const fits = name === "HMAC" ? bytes.length > 0 : [16, 24, 32].includes(bytes.length);
  return fits ? { length: 8 * bytes.length } : fail("DataError", "invalid length of a key");
}

/** @param {Params} given */
function normalize(given) {
  const name = nameOf(given);
  if (/^(HMAC|RSA)/.test(name)) return { name, hash: { name: nameOf(given.hash, hashes) } };
  if (!name.startsWith("EC")) return { name };
  return { name, namedCurve: nameOf(given.namedCurve, ["P-256", "P-384", "P-521"]) };
}

/** Returns the kind of an algorithm's keys, unless they are secret. @param {Params} algorithm */
const kindOf = ({ name, namedCurve }) => namedCurve ?? /^RSA|.*25519/.exec(name)?.[0];

/** Returns the length of a secret key, or null if it has no fixed one. @param {Params} given */
export function keyBits(given) {
  const { name, hash } = normalize(given);
  if (hash) return given.length ?? (/384|512/.test(hash.name) ? 1024 : 512);
  if (!name.startsWith("AES")) return null;
  return [128, 192, 256].includes(given.length)
    ? given.length
    : fail("OperationError", "invalid length of a key");
}

/** @param {Params} given @param {boolean} extractable @param {string[]} usages */
export function generateKey(given, extractable, [...usages]) {
  const algorithm = normalize(given);
  const kind = kindOf(algorithm);
  if (!kind) {
    const bits = keyBits(given) ?? fail("NotSupportedError", `import keys for ${algorithm.name}`);
    return importKey(
      "raw",
      crypto.getRandomValues(new Uint8Array(bits / 8)),
      given,
      extractable,
      usages,
    );
  }
  const exponent = kind === "RSA" ? Number(`0x${bytesOf(given.publicExponent).toHex()}`) : 0;
  const key = attempt("OperationError", () =>
    material.generate(kind, given.modulusLength, exponent),
  );
  const privateUsages = usages.filter((usage) => !isPublic(usage));
  return {
    publicKey: new CryptoKey(
      internal,
      material.publicPart(key),
      algorithm,
      true,
      usages.filter(isPublic),
    ),
    privateKey: new CryptoKey(internal, key, algorithm, extractable, privateUsages),
  };
}

/** Returns the "alg" of a JSON Web Key. @param {Params} algorithm */
function jwkAlgorithm({ name, hash, length }) {
  const size = hash?.name.slice(4);
  if (name.startsWith("AES")) return `A${length}${name.slice(4)}`;
  if (name === "RSA-OAEP") return size === "1" ? name : `${name}-${size}`;
  return size && `${name === "RSA-PSS" ? "P" : name[0]}S${size}`;
}

/** Checks the restrictions that a JSON Web Key states. @param {JsonWebKey} jwk @param {CryptoKey} key */
function checkJWK({ alg, use, ext, key_ops }, { algorithm, usages, extractable }) {
  const purpose = usagesOf[algorithm.name] === signing ? "sig" : "enc";
  if (alg && alg !== (jwkAlgorithm(algorithm) ?? alg)) fail("DataError", `the key is for ${alg}`);
  if (ext === false && extractable) fail("DataError", "the key must not be extractable");
  if (usages.some((usage) => (use && use !== purpose) || key_ops?.includes(usage) === false)) {
    fail("DataError", `the key is not for ${usages}`);
  }
}

/** @param {string} format @param {any} data @param {Params} given @param {boolean} extractable @param {string[]} usages */
export function importKey(format, data, given, extractable, usages) {
  const algorithm = normalize(given);
  const kind = kindOf(algorithm);
  nameOf(format, kind ? ["raw", "jwk", "spki", "pkcs8"] : ["raw", "jwk"]);
  const bytes = format !== "jwk" && bytesOf(data);
  const found = attempt("DataError", () => {
    if (!bytes) return material.fromJWK(data);
    if (format === "raw") return kind ? material.fromPoint(kind, bytes) : material.secret(bytes);
    return material.parse(format === "spki" ? "PUBLIC KEY" : "PRIVATE KEY", bytes);
  });
  if (found.kind !== kind) fail("DataError", `the key is not for ${kind ?? algorithm.name}`);
  const key = new CryptoKey(internal, found, algorithm, extractable, usages);
  if (!bytes) checkJWK(data, key);
  return key;
}

/** @param {string} format @param {CryptoKey} key */
export function exportKey(format, key) {
  const found = material.materialOf(key);
  if (!key.extractable) fail("InvalidAccessError", "the key is not extractable");
  if (format === "jwk") {
    const alg = jwkAlgorithm(key.algorithm);
    return { key_ops: [...key.usages], ext: true, ...material.toJWK(found), ...(alg && { alg }) };
  }
  if (format === { secret: "raw", private: "pkcs8", public: "spki" }[key.type])
    return found.bytes.slice().buffer;
  if (format === "raw" && key.type === "public" && found.kind !== "RSA")
    return material.toPoint(found).buffer;
  return fail("InvalidAccessError", `this ${key.type} key cannot be exported as ${format}`);
}
