// @ts-check
import { bytesOf, isBytes, isObject, native } from "../../idl.js";
import types, { tagOf } from "./types.js";

/** Reports whether two values have the same structure and content. @param {any} a @param {any} b @param {boolean} strict @param {any[]} parents @returns {boolean} */
export function deepEqual(a, b, strict, parents = []) {
  if (!isObject(a) || !isObject(b) || typeof a === "function") {
    // biome-ignore lint/suspicious/noDoubleEquals: this is the loose comparison of assert.deepEqual
    return Object.is(a, b) || (!strict && a == b);
  }
  if (a === b || parents.some(([x, y]) => x === a && y === b)) return true;
  if (tagOf(a) !== tagOf(b) || (strict && Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)))
    return false;
  if (isBytes(a)) return native("equal", bytesOf(a), bytesOf(b));
  /** @param {unknown} x @param {unknown} y */
  const same = (x, y) => deepEqual(x, y, strict, [...parents, [a, b]]);
  if ((a instanceof Date || types.isBoxedPrimitive(a)) && !same(a.valueOf(), b.valueOf()))
    return false;
  if (/RegExp|Error|URL/.test(tagOf(a)) && `${a}` !== `${b}`) return false;
  if (Array.isArray(a) && a.length !== b.length) return false;
  if (a instanceof Map || a instanceof Set) {
    const rest = [...b];
    for (const item of a) {
      const index = rest.findIndex((other) => same(item, other));
      if (index < 0) return false;
      rest.splice(index, 1);
    }
    if (rest.length > 0) return false;
  }
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every((key) => Object.hasOwn(b, key) && same(a[key], b[key]))
  );
}
