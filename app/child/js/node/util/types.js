// @ts-check
/** @param {unknown} value */
export const tagOf = (value) =>
  Object(value) === value ? Object.prototype.toString.call(value).slice(8, -1) : "";

const tags = `ArrayBuffer SharedArrayBuffer DataView Date RegExp Map Set WeakMap WeakSet Promise
  CryptoKey KeyObject Int8Array Int16Array Int32Array Uint8Array Uint8ClampedArray Uint16Array
  Uint32Array Float32Array Float64Array BigInt64Array BigUint64Array`.split(/\s+/);
const boxes = ["Number", "String", "Boolean", "BigInt", "Symbol"];
const patterns = {
  ...Object.fromEntries(tags.map((tag) => [tag, tag])),
  ...Object.fromEntries([...boxes, "Arguments", "Generator"].map((tag) => [`${tag}Object`, tag])),
  BoxedPrimitive: boxes.join("|"),
  NativeError: "Error",
  AnyArrayBuffer: ".*ArrayBuffer",
  TypedArray: ".+Array",
  ArrayBufferView: ".+Array|DataView",
  AsyncFunction: "Async.*Function",
  GeneratorFunction: ".*GeneratorFunction",
};

export default Object.fromEntries(
  Object.entries(patterns).map(([name, source]) => {
    const pattern = new RegExp(`^(${source})$`);
    return [`is${name}`, (/** @type {unknown} */ value) => pattern.test(tagOf(value))];
  }),
);
