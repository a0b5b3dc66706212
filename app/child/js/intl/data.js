// @ts-check
// CLDR's data, and the handling of options and patterns that all formats share.

import { native } from "../idl.js";

/** Returns a function that remembers a bounded number of results by its first argument. @param {Function} compute */
export function memoize(compute) {
  const results = new Map();
  return (/** @type {string} */ key, /** @type {any[]} */ ...rest) => {
    if (results.has(key)) return results.get(key);
    if (results.size >= 64) results.clear();
    return results.set(key, compute(key, ...rest)).get(key);
  };
}

/** @param {any} base @param {any} patch */
function merge(base, patch) {
  if (!base || typeof patch !== "object" || !patch) return patch ?? undefined;
  const merged = { ...base };
  for (const key in patch) {
    if (patch[key] === null) delete merged[key];
    else merged[key] = merge(base[key], patch[key]);
  }
  return merged;
}

/** Returns a document, such as "zones" or "de-CH/numbers". @type {(name: string) => any} */
export const data = memoize((/** @type {string} */ name) => {
  const own = JSON.parse(native("intl", "data", name) ?? "{}");
  const [locale, section] = name.split("/");
  const parent = section && data("parents")[locale];
  return parent ? merge(data(`${parent}/${section}`), own) : own;
});

/** @param {string} what @returns {never} */
export function unsupported(what) {
  throw new RangeError(`${what} is not supported in Trivet's applications`);
}

/** @param {string} name @param {unknown} value @returns {never} */
export function invalid(name, value) {
  throw new RangeError(`Invalid ${name}: ${value}`);
}

/** Returns an option that must be one of some words, or undefined. @param {Record<string, any>} options @param {string} name @param {string} words @returns {any} */
export function optional(options, name, words) {
  const value = options[name];
  if (value !== undefined)
    return words.split(" ").includes(`${value}`) ? `${value}` : invalid(name, value);
}

/** Returns an option that must be one of some words. The first is the default. @param {Record<string, any>} options @param {string} name @param {string} words */
export const choice = (options, name, words) =>
  optional(options, name, words) ?? words.split(" ", 1)[0];

/** @param {Record<string, any>} options @param {string} name @param {number} min @param {number} max */
export function integer(options, name, min, max) {
  const value = options[name];
  if (value !== undefined)
    return value >= min && value <= max ? Math.floor(value) : invalid(name, value);
}

/** @param {string} type @param {string} value */
export const part = (type, value) => ({ type, value });
/** @param {any[]} parts */
export const join = (parts) => parts.map(({ value }) => value).join("");

/** Returns the parts of a pattern, with lists of parts in the place of {0} and {1}. @param {string} pattern @param {any[]} lists @returns {any[]} */
export const fill = (pattern, ...lists) =>
  pattern
    .split(/\{(\d)\}/)
    .flatMap((text, i) => (i % 2 ? lists[Number(text)] : text ? part("literal", text) : []));

/** @param {string} pattern @param {any[]} texts */
export const substitute = (pattern, ...texts) => pattern.replace(/\{(\d)\}/g, (_, i) => texts[i]);

/** Returns a function that converts ASCII digits to those of a numbering system. @param {string} system */
export function transliterator(system) {
  if (system === "latn") return String;
  const digits = [...data("digits")[system]._digits];
  return (/** @type {unknown} */ text) =>
    `${text}`.replace(/\d/g, (digit) => digits[Number(digit)]);
}
