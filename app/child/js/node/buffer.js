// @ts-check
import { bytesOf, concat, decode, encode, native } from "../idl.js";
import { coded, invalidType, outOfRange } from "./common.js";

/** @type {Record<string, string>} */
const aliases = {
  "utf-8": "utf8",
  binary: "latin1",
  ucs2: "utf16le",
  "ucs-2": "utf16le",
  "utf-16le": "utf16le",
};

/** @param {string} text @param {any} units */
function codeUnits(text, units = new Uint8Array(text.length)) {
  for (let i = 0; i < text.length; i++) units[i] = text.charCodeAt(i);
  return bytesOf(units);
}

/** @param {string} text */
function fromBase64(text) {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    const clean = text
      .split("=", 1)[0]
      .replaceAll("-", "+")
      .replaceAll("_", "/")
      .replace(/[^\w+/]/g, "");
    return Uint8Array.fromBase64(clean.length % 4 === 1 ? clean.slice(0, -1) : clean);
  }
}

/** @param {Uint8Array} bytes */
function fromUTF16(bytes) {
  const units = new Uint16Array(bytes.slice(0, bytes.length & ~1).buffer);
  let text = "";
  for (let i = 0; i < units.length; i += 8192)
    text += String.fromCharCode(...units.subarray(i, i + 8192));
  return text;
}

/** @type {Record<string, [(text: string) => Uint8Array, (bytes: Uint8Array) => string]>} */
const codecs = {
  utf8: [encode, decode],
  latin1: [codeUnits, (bytes) => native("latin1", bytes)],
  ascii: [codeUnits, (bytes) => decode(bytes.map((byte) => byte & 0x7f))],
  utf16le: [(text) => codeUnits(text, new Uint16Array(text.length)), fromUTF16],
  hex: [
    (text) => Uint8Array.fromHex(text.slice(0, text.search(/[^\da-f]|$/i) & ~1)),
    (bytes) => bytes.toHex(),
  ],
  base64: [fromBase64, (bytes) => bytes.toBase64()],
  base64url: [fromBase64, (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true })],
};

/** @param {unknown} name */
const isEncoding = (name) =>
  [aliases, codecs].some((names) => Object.hasOwn(names, `${name}`.toLowerCase()));

/** @param {string} [given] */
export function encodingName(given) {
  const name = `${given || "utf8"}`.toLowerCase();
  if (!isEncoding(name))
    throw coded("ERR_UNKNOWN_ENCODING", `Unknown encoding: ${given}`, TypeError);
  return aliases[name] ?? name;
}

/** Returns the bytes of a string, or a view of binary data. @param {unknown} data @param {string} [encoding] @returns {Uint8Array} */
export const toBytes = (data, encoding) =>
  typeof data === "string" ? codecs[encodingName(encoding)][0](data) : bytesOf(data);

/** Returns a Buffer that shares the memory of data, or a string if given an encoding. @param {unknown} data @param {string} [encoding] @returns {any} */
export function output(data, encoding) {
  const buffer = Object.setPrototypeOf(bytesOf(data), Buffer.prototype);
  return encoding && encoding !== "buffer" ? buffer.toString(encoding) : buffer;
}

/** @param {any} value @param {any} [encoding] @param {number} [length] @returns {any} */
function from(value, encoding, length) {
  if (typeof value === "string")
    return output(toBytes(value, typeof encoding === "string" ? encoding : ""));
  if (value instanceof ArrayBuffer || value instanceof SharedArrayBuffer)
    return output(new Uint8Array(value, encoding, length));
  if (value instanceof String) return from(`${value}`, encoding);
  const items = value?.type === "Buffer" ? value.data : value;
  if (items?.length === undefined) throw invalidType("a string, a buffer or an array");
  return output(new Uint8Array(items));
}

/** @param {number} size @param {unknown} [fill] @param {string} [encoding] */
function alloc(size, fill, encoding) {
  if (typeof size !== "number") throw invalidType("a number");
  const buffer = output(new Uint8Array(size));
  return fill ? buffer.fill(fill, encoding) : buffer;
}

/** @type {any} */
export const Buffer = function Buffer(
  /** @type {any} */ value,
  /** @type {any} */ encoding,
  /** @type {number} */ length,
) {
  return typeof value === "number" ? alloc(value) : from(value, encoding, length);
};
Object.setPrototypeOf(Buffer, Uint8Array);
Object.setPrototypeOf(Buffer.prototype, Uint8Array.prototype);

Object.assign(Buffer, {
  from,
  alloc,
  allocUnsafe: alloc,
  allocUnsafeSlow: alloc,
  isEncoding,
  poolSize: 8192,
  /** @param {unknown} value */
  isBuffer: (value) => value instanceof Buffer,
  /** @param {unknown} value @param {string} [encoding] */
  byteLength: (value, encoding) => toBytes(value, encoding).length,
  /** @param {Uint8Array} a @param {Uint8Array} b */
  compare: (a, b) => native("compare", bytesOf(a), bytesOf(b)),
  /** @param {any[]} list @param {number} [length] */
  concat(list, length) {
    return output(concat(list.map(bytesOf)).buffer.transfer(length));
  },
});

/** Splits optional positions from the encoding that may follow them. @param {any[]} args @returns {any[]} */
const encodingFirst = (args) => [
  args.find((arg) => typeof arg === "string"),
  ...args.filter((arg) => typeof arg !== "string"),
];

/** @param {Uint8Array} buffer @param {boolean} backwards @param {unknown} value @param {any[]} args */
function search(buffer, backwards, value, args) {
  const [encoding, offset = backwards ? buffer.length : 0] = encodingFirst(args);
  const wanted = typeof value === "number" ? Uint8Array.of(value) : toBytes(value, encoding);
  const at = offset < 0 ? offset + buffer.length : offset;
  if (backwards)
    return at < 0 ? -1 : native("search", buffer.subarray(0, at + wanted.length), wanted, true);
  const rest = bytesOf(buffer).subarray(Math.max(at, 0));
  const index = native("search", rest, wanted);
  return index < 0 ? -1 : index + buffer.length - rest.length;
}

/** @type {Record<string | symbol, Function> & ThisType<any>} */
const methods = {
  /** @param {string} [encoding] */
  toString(encoding, start = 0, end = Infinity) {
    return codecs[encodingName(encoding)][1](
      bytesOf(this).subarray(Math.max(start, 0), Math.max(end, 0)),
    );
  },
  toJSON() {
    return { type: "Buffer", data: [...this] };
  },
  slice: Uint8Array.prototype.subarray,
  /** @param {Uint8Array} other */
  equals(other) {
    return Buffer.compare(this, other) === 0;
  },
  /** @param {Uint8Array} other @param {any[]} range */
  compare(other, ...range) {
    return Buffer.compare(this.subarray(range[2], range[3]), other.subarray(range[0], range[1]));
  },
  /** @param {unknown} value @param {any[]} args */
  indexOf(value, ...args) {
    return search(this, false, value, args);
  },
  /** @param {unknown} value @param {any[]} args */
  lastIndexOf(value, ...args) {
    return search(this, true, value, args);
  },
  /** @param {any[]} args */
  includes(...args) {
    return this.indexOf(...args) >= 0;
  },
  /** @param {Uint8Array} target */
  copy(target, at = 0, start = 0, end = Infinity) {
    if (at < 0 || start < 0 || end < 0) throw outOfRange("offset");
    const part = bytesOf(this)
      .subarray(start, end)
      .subarray(0, Math.max(target.length - at, 0));
    if (part.length > 0) target.set(part, at);
    return part.length;
  },
  /** @param {string} text @param {any[]} args */
  write(text, ...args) {
    const [encoding, offset = 0, length = Infinity] = encodingFirst(args);
    if (offset < 0 || offset > this.length) throw outOfRange("offset");
    const [name, bytes] = [encodingName(encoding), toBytes(text, encoding)];
    let count = Math.min(bytes.length, length, this.length - offset);
    while (name === "utf8" ? (bytes[count] & 0xc0) === 0x80 : name === "utf16le" && count % 2)
      count--;
    this.set(bytes.subarray(0, count), offset);
    return count;
  },
  /** @param {any} value @param {any[]} args */
  fill(value, ...args) {
    const [encoding, start, end] = encodingFirst(args);
    const part = bytesOf(this).subarray(start, end);
    const pattern = value?.length ? toBytes(value, encoding) : [value];
    if (pattern.length === 1) part.fill(pattern[0]);
    else part.set(part.map((_, i) => pattern[i % pattern.length]));
    return this;
  },
  [Symbol.for("nodejs.util.inspect.custom")]() {
    const more = this.length > 50 ? ` ... ${this.length - 50} more bytes` : "";
    return `<Buffer ${this.toString("hex", 0, 50).replace(/..(?!$)/g, "$& ")}${more}>`;
  },
};

/** Returns a DataView of a number's bytes. @param {Uint8Array} buffer @param {number} offset @param {number} size @returns {any} */
function field(buffer, offset, size) {
  if (!Number.isInteger(offset) || offset < 0 || !(offset + size <= buffer.length))
    throw outOfRange("offset");
  return new DataView(buffer.buffer, buffer.byteOffset + offset, size);
}

/** @param {number} value @param {number} size @param {boolean} signed */
function checkInteger(value, size, signed) {
  const limit = 2 ** (8 * size - Number(signed));
  if (value >= limit || value < (signed ? -limit : 0)) throw outOfRange("value");
}

/** Defines the accessors of a type that DataView has. @param {string} name @param {string} type */
function defineFixed(name, type) {
  const [size, little] = [Number(type.replace(/\D+/, "")) / 8, name.endsWith("LE")];
  methods[`read${name}`] = /** @this {Uint8Array} */ function (offset = 0) {
    return field(this, offset, size)[`get${type}`](0, little);
  };
  methods[`write${name}`] = /** @this {Uint8Array} */ function (
    /** @type {number} */ value,
    offset = 0,
  ) {
    if (type[0] !== "F") checkInteger(value, size, !type.includes("U"));
    field(this, offset, size)[`set${type}`](0, value, little);
    return offset + size;
  };
}

/** Defines the accessors of integers whose size is an argument. @param {string} name */
function defineVariable(name) {
  const [signed, little] = [name[0] === "I", name.endsWith("LE")];
  methods[`read${name}`] = /** @this {Uint8Array} */ function (
    /** @type {number} */ offset,
    /** @type {number} */ size,
  ) {
    const bytes = bytesOf(field(this, offset, size));
    const value = Number.parseInt((little ? bytes.toReversed() : bytes).toHex(), 16);
    return signed && value >= 256 ** size / 2 ? value - 256 ** size : value;
  };
  methods[`write${name}`] = /** @this {Uint8Array} */ function (
    /** @type {number} */ value,
    /** @type {number} */ offset,
    /** @type {number} */ size,
  ) {
    checkInteger(value, size, signed);
    const bytes = bytesOf(field(this, offset, size));
    for (let i = 0; i < size; i++) bytes[little ? i : size - 1 - i] = Math.floor(value / 256 ** i);
    return offset + size;
  };
}

for (const order of ["LE", "BE"]) {
  defineFixed(`Float${order}`, "Float32");
  defineFixed(`Double${order}`, "Float64");
  for (const [name, type] of Object.entries({ Int: "Int", UInt: "Uint", Uint: "Uint" })) {
    defineVariable(name + order);
    defineFixed(`${name}8`, `${type}8`);
    for (const bits of [16, 32]) defineFixed(name + bits + order, type + bits);
    defineFixed(`Big${name}64${order}`, `Big${type}64`);
  }
}
for (const size of [2, 4, 8]) {
  methods[`swap${8 * size}`] = /** @this {Uint8Array} */ function () {
    if (this.length % size) throw outOfRange("length");
    for (let i = 0; i < this.length; i += size) this.subarray(i, i + size).reverse();
    return this;
  };
}
for (const name of [...Object.keys(codecs), "ucs2"]) {
  methods[`${name}Slice`] = function (/** @type {any[]} */ ...range) {
    return Buffer.prototype.toString.call(this, name, ...range);
  };
  methods[`${name}Write`] = function (/** @type {any[]} */ ...args) {
    return Buffer.prototype.write.call(this, ...args, name);
  };
}
Object.assign(Buffer.prototype, methods);

const constants = { MAX_LENGTH: 2 ** 31 - 1, MAX_STRING_LENGTH: 2 ** 30 - 1 };

export default {
  Buffer,
  SlowBuffer: Buffer,
  Blob,
  File,
  atob,
  btoa,
  constants,
  kMaxLength: constants.MAX_LENGTH,
  /** @param {Uint8Array} data */
  isUtf8: (data) => Buffer.compare(encode(decode(bytesOf(data))), data) === 0,
  /** @param {Uint8Array} data */
  isAscii: (data) => bytesOf(data).every((byte) => byte < 0x80),
};
