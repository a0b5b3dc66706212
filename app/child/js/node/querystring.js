// @ts-check
import { native } from "../idl.js";

/** @param {string} text */
const percentDecode = (text) => native("unescape", text);

/** @param {string} query @param {string} [separator] @param {string} [equals] @param {Record<string, any>} [options] */
export function parse(query, separator, equals, options) {
  const { maxKeys = 1000, decodeURIComponent: decode = percentDecode } = options ?? {};
  const result = Object.create(null);
  for (const pair of (query ?? "").split(separator || "&", maxKeys || undefined).filter(Boolean)) {
    const [first, ...rest] = pair.replaceAll("+", " ").split(equals || "=");
    const [name, value] = [decode(first), decode(rest.join(equals || "="))];
    result[name] = name in result ? [result[name], value].flat() : value;
  }
  return result;
}

/** @param {Record<string, any>} values @param {string} [separator] @param {string} [equals] @param {Record<string, any>} [options] */
export function stringify(values, separator, equals, options) {
  const encode = options?.encodeURIComponent ?? encodeURIComponent;
  /** @param {unknown} value */
  const text = (value) =>
    /string|boolean|bigint/.test(typeof value) || Number.isFinite(value) ? encode(`${value}`) : "";
  return Object.entries(values ?? {})
    .flatMap(([name, value]) =>
      [value].flat().map((item) => text(name) + (equals || "=") + text(item)),
    )
    .join(separator || "&");
}

export default {
  parse,
  stringify,
  decode: parse,
  encode: stringify,
  escape: encodeURIComponent,
  unescape: percentDecode,
};
