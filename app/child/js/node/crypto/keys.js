// @ts-check
import * as material from "../../crypto/material.js";
import { decode, isBytes, native } from "../../idl.js";
import { output, toBytes } from "../buffer.js";
import { invalidType, unsupported } from "../common.js";

const { materialOf, materials } = material;

/** @type {Record<string, string>} */
const kinds = {
  rsa: "RSA",
  ed25519: "Ed25519",
  x25519: "X25519",
  prime256v1: "P-256",
  secp384r1: "P-384",
  secp521r1: "P-521",
};

/** Returns the PEM label of an encoding. @param {string} encoding @param {string} type */
const labelOf = (encoding, type) =>
  ({
    spki: "PUBLIC KEY",
    pkcs8: "PRIVATE KEY",
    sec1: "EC PRIVATE KEY",
    pkcs1: `RSA ${type.toUpperCase()} KEY`,
  })[encoding] ?? unsupported(`the key encoding ${encoding}`);

export class KeyObject {
  /** @param {material.Material} key */
  constructor(key) {
    materials.set(this, key);
    this.type = key.type;
    const name = Object.keys(kinds).find((name) => kinds[name] === key.kind);
    if (!key.kind) this.symmetricKeySize = key.bytes.length;
    else this.asymmetricKeyType = key.kind.startsWith("P-") ? "ec" : name;
    if (key.exponent)
      this.asymmetricKeyDetails = { modulusLength: key.bits, publicExponent: BigInt(key.exponent) };
    else if (key.kind)
      this.asymmetricKeyDetails = this.asymmetricKeyType === "ec" ? { namedCurve: name } : {};
  }
  /** @param {Record<string, any>} key */
  static from(key) {
    return new KeyObject(materialOf(key));
  }
  get [Symbol.toStringTag]() {
    return "KeyObject";
  }
  /** @param {Record<string, any>} other */
  equals(other) {
    return native("equal", materialOf(this).bytes, materialOf(other).bytes);
  }
  /** @param {Record<string, any>} options */
  export(options = {}) {
    const key = materialOf(this);
    if (options.cipher) unsupported("encrypting a key");
    if (options.format === "jwk") return material.toJWK(key);
    if (key.type === "secret") return output(key.bytes.slice());
    const label = labelOf(options.type, key.type);
    const der = output(native("exportKey", label, key.bytes));
    return options.format === "der"
      ? der
      : `-----BEGIN ${label}-----\n${der.toBase64().replace(/.{1,64}/g, "$&\n")}-----END ${label}-----\n`;
  }
}

/** @param {any} input @param {string} wanted */
function parse(input, wanted) {
  const { key, format, type, encoding } = Object(
    typeof input === "string" || isBytes(input) || materials.has(input) ? { key: input } : input,
  );
  if (materials.has(key)) return materialOf(key);
  if (format === "jwk") return material.fromJWK(key);
  if (format === "der") return material.parse(labelOf(type, wanted), toBytes(key, encoding));
  const pem = /-----BEGIN ([A-Z ]+KEY|CERTIFICATE)-----([^-]+)-----END/.exec(
    decode(toBytes(key, encoding)),
  );
  if (!pem) throw invalidType("an unencrypted key in PEM");
  return material.parse(pem[1], toBytes(pem[2], "base64"));
}

/** Returns the "public" or "private" key in any of the forms that Node accepts. @param {unknown} input @param {string} type */
export function keyOf(input, type) {
  const key = parse(input, type);
  if (key.type === type) return key;
  if (key.type !== "private") throw invalidType(`a ${type} key`);
  return material.publicPart(key);
}

/** @param {any} key @param {string} [encoding] */
export function secretOf(key, encoding) {
  const { type, bytes } = materials.get(key) ?? material.secret(toBytes(key, encoding));
  if (type !== "secret") throw invalidType("a secret key");
  return bytes;
}

/** @param {string} type @param {Record<string, any>} options */
export function generateKeyPairSync(type, options = {}) {
  const name = type === "ec" ? options.namedCurve : type;
  const key = material.generate(
    kinds[name] ?? name,
    options.modulusLength,
    options.publicExponent ?? 65537,
  );
  /** @param {any} part @param {Record<string, any>} [encoding] */
  const encoded = (part, encoding) =>
    encoding ? new KeyObject(part).export(encoding) : new KeyObject(part);
  return {
    publicKey: encoded(material.publicPart(key), options.publicKeyEncoding),
    privateKey: encoded(key, options.privateKeyEncoding),
  };
}
