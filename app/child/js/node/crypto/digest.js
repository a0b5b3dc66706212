// @ts-check
// Hashes, MACs and signatures. They keep their input in the heap until the result is asked for.

import { concat, native } from "../../idl.js";
import { output, toBytes } from "../buffer.js";
import { coded, unsupported } from "../common.js";
import { Transform } from "../stream.js";
import { keyOf } from "./keys.js";

export const constants = {
  RSA_PKCS1_PADDING: 1,
  RSA_PKCS1_OAEP_PADDING: 4,
  RSA_PKCS1_PSS_PADDING: 6,
  RSA_PSS_SALTLEN_DIGEST: -1,
  RSA_PSS_SALTLEN_MAX_SIGN: -2,
  RSA_PSS_SALTLEN_AUTO: -2,
};

/** @type {Record<string, string>} */
export const hashes = {
  md5: "MD5",
  sha1: "SHA-1",
  sha224: "SHA-224",
  sha256: "SHA-256",
  sha384: "SHA-384",
  sha512: "SHA-512",
  "sha512-256": "SHA-512/256",
  "sha3-256": "SHA3-256",
  "sha3-384": "SHA3-384",
  "sha3-512": "SHA3-512",
};

/** @param {string} name */
export const hashOf = (name) =>
  hashes[name.toLowerCase().replace(/^rsa-/, "").replace("sha-", "sha")] ??
  unsupported(`the hash ${name}`);

/** @param {string} hash @param {unknown} data @param {any} options @param {string} type */
function signatureArguments(hash, data, options, type) {
  const key = keyOf(options, type);
  const { padding, dsaEncoding = "der", saltLength = constants.RSA_PSS_SALTLEN_AUTO } = options;
  const scheme =
    key.kind === "RSA" && padding === constants.RSA_PKCS1_PSS_PADDING ? "pss" : dsaEncoding;
  if (scheme === "pss" && saltLength === 0) unsupported("RSA-PSS without a salt");
  return [
    hashOf(hash ?? "sha256"),
    key.bytes,
    toBytes(data),
    scheme,
    saltLength === constants.RSA_PSS_SALTLEN_AUTO ? 0 : saltLength,
  ];
}

/** @param {string} hash @param {unknown} data @param {unknown} key */
export const sign = (hash, data, key) =>
  output(native("sign", ...signatureArguments(hash, data, key, "private")));
/** @param {string} hash @param {unknown} data @param {unknown} key @param {unknown} signature */
export const verify = (hash, data, key, signature) =>
  native("verify", ...signatureArguments(hash, data, key, "public"), toBytes(signature));

class Collector extends Transform {
  /** @type {Uint8Array[] | undefined} */
  _chunks = [];

  /** @param {string} hash */
  constructor(hash) {
    super();
    hashOf(hash);
    this._hash = hash;
  }
  /** @param {unknown} data @param {string} [encoding] */
  update(data, encoding) {
    this._input().push(toBytes(data, encoding).slice());
    return this;
  }
  _input() {
    if (!this._chunks) throw coded("ERR_CRYPTO_HASH_FINALIZED", "Digest already called");
    return this._chunks;
  }
  _take() {
    const data = concat(this._input());
    this._chunks = undefined;
    return data;
  }
  /** @param {unknown} chunk @param {string} _encoding @param {Function} done */
  _transform(chunk, _encoding, done) {
    this.update(chunk);
    done();
  }
}

export class Hash extends Collector {
  #key;

  /** With a key, computes an HMAC. @param {string} hash @param {Uint8Array} [key] */
  constructor(hash, key) {
    super(hash);
    this.#key = key;
  }
  copy() {
    return new Hash(this._hash, this.#key).update(concat(this._input()));
  }
  /** @param {string} [encoding] */
  digest(encoding) {
    const [hash, data] = [hashOf(this._hash), this._take()];
    return output(
      this.#key ? native("HMAC", hash, this.#key, data) : native("digest", hash, data),
      encoding,
    );
  }
  /** @param {any[]} args */
  end(...args) {
    super.end(...args);
    this.push(this.copy().digest());
    return this;
  }
}

export class Signature extends Collector {
  /** @param {unknown} key @param {string} [encoding] */
  sign(key, encoding) {
    return output(sign(this._hash, this._take(), key), encoding);
  }
  /** @param {unknown} key @param {unknown} signature @param {string} [encoding] */
  verify(key, signature, encoding) {
    return verify(this._hash, this._take(), key, toBytes(signature, encoding));
  }
}
