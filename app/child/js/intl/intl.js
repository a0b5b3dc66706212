// @ts-check
// The Intl object, and the methods of other types that depend on a locale.

import { native } from "../idl.js";
import { data, memoize, unsupported } from "./data.js";
import { DateTimeFormat } from "./date.js";
import { getCanonicalLocales, Locale } from "./locale.js";
import { NumberFormat } from "./number.js";
import { DisplayNames, ListFormat, PluralRules, RelativeTimeFormat } from "./phrases.js";
import { Collator, Segmenter } from "./text.js";

/** @param {any} type */
const newOptional = (type) =>
  new Proxy(type, { apply: (_type, _self, [locales, options]) => new type(locales, options) });

/** @param {string} key */
function supportedValuesOf(key) {
  switch (key) {
    case "calendar":
      return ["gregory", "iso8601"];
    case "currency":
      return Object.keys(data("en/currencies"));
    case "unit":
      return [...data("units")];
    case "timeZone":
      return [...new Set(Object.values(data("zones")))]
        .filter((zone) => /^(?!Etc).*\//.test(zone))
        .sort();
  }
  return unsupported(`supportedValuesOf("${key}")`);
}

const namespace = {
  [Symbol.toStringTag]: "Intl",
  DateTimeFormat: newOptional(DateTimeFormat),
  NumberFormat: newOptional(NumberFormat),
  Collator: newOptional(Collator),
  DisplayNames,
  ListFormat,
  Locale,
  PluralRules,
  RelativeTimeFormat,
  Segmenter,
  getCanonicalLocales,
  supportedValuesOf,
};

export { namespace as Intl };

const formats = memoize((/** @type {string} */ _key, /** @type {Function} */ create) => create());

/** Returns a format, reusing one with the same arguments if its options are a plain object. @param {any} type @param {unknown} locales @param {Record<string, any>} [options] */
function shared(type, locales, options, caller = type.name) {
  const create = () => new type(locales, options, caller);
  if (options && Object.getPrototypeOf(options) !== Object.prototype) return create();
  return formats(`${caller} ${locales} ${JSON.stringify(options)}`, create);
}

// Each of these gets the name of the method, its receiver and its arguments.

/** @param {string} method @param {any} date @param {unknown} locales @param {Record<string, any>} options */
export const formatDate = (method, date, locales, options) =>
  Number.isNaN(date.getTime())
    ? "Invalid Date"
    : shared(DateTimeFormat, locales, options, method).format(date);
/** @param {string} _method @param {any} number @param {unknown} locales @param {Record<string, any>} options */
export const formatNumber = (_method, number, locales, options) =>
  shared(NumberFormat, locales, options).format(number.valueOf());
/** @param {string} _method @param {any[]} list @param {any[]} args */
export const formatList = (_method, list, ...args) =>
  Array.from(list, (item) => item?.toLocaleString(...args)).join();
/** @param {string} _method @param {string} a @param {string} b @param {unknown} locales @param {Record<string, any>} options */
export const compare = (_method, a, b, locales, options) =>
  shared(Collator, locales, options).compare(a, b);
/** @param {string} method @param {string} text @param {unknown} locales */
export function changeCase(method, text, locales) {
  const [locale] = getCanonicalLocales(locales);
  return native("intl", method, /^(az|el|lt|tr)\b/.exec(locale)?.[0], `${text}`);
}
