// @ts-check
// Language tags, and the choice of a locale.

import { native } from "../idl.js";
import { data, invalid, memoize } from "./data.js";

const syntax =
  /^([a-z]{2,3}|[a-z]{5,8})(?:-([a-z]{4}))?(?:-([a-z]{2}|\d{3}))?((?:-(?:[a-z\d]{5,8}|\d[a-z\d]{3}))*)((?:-[a-wyz\d](?:-[a-z\d]{2,8})+)*)(-x(?:-[a-z\d]{1,8})+)?$/;
const unicodeExtension = /-u(-\w{2,})+/;
const keywords = Object.entries({
  ca: "calendar",
  co: "collation",
  hc: "hourCycle",
  kf: "caseFirst",
  kn: "numeric",
  nu: "numberingSystem",
});
/** @type {Record<string, string>} */
const renamed = { iw: "he", in: "id", tl: "fil" };

/** @param {any[]} subtags */
const tagOf = (...subtags) => subtags.filter(Boolean).join("-");

export class Locale {
  #tag;

  /** @param {unknown} tag @param {Record<string, any>} options */
  constructor(tag, options = {}) {
    const [, language, script, region, variants, extensions, own = ""] =
      syntax.exec(`${tag}`.toLowerCase()) ?? invalid("language tag", tag);
    this.language = options.language ?? renamed[language] ?? language;
    this.script = (options.script ?? script)?.replace(/./, (/** @type {string} */ first) =>
      first.toUpperCase(),
    );
    this.region = (options.region ?? region)?.toUpperCase();
    this.baseName = tagOf(this.language, this.script, this.region) + variants;
    const values = new Map(
      unicodeExtension
        .exec(extensions)?.[0]
        .matchAll(/-(\w\w)\b((?:-\w{3,})*)/g)
        .map(([, key, value]) => [key, value.slice(1) || "true"]),
    );
    for (const [key, name] of keywords) {
      if (options[name] !== undefined) values.set(key, `${options[name]}`);
      Reflect.set(this, name, key === "kn" ? values.get(key) === "true" : values.get(key));
    }
    const unicode = tagOf(...[...values].sort().flat()).replaceAll("-true", "");
    this.#tag =
      this.baseName + extensions.replace(unicodeExtension, "") + (unicode && `-u-${unicode}`) + own;
  }
  toString() {
    return this.#tag;
  }
  maximize() {
    const [language, script, region] = native("intl", "likely", this.baseName);
    return new Locale(this, { language, script, region });
  }
  minimize() {
    const { language, script, region } = this.maximize();
    const full = tagOf(language, script, region);
    const shortest = [language, tagOf(language, region), tagOf(language, script)].find(
      (tag) => new Locale(tag).maximize().baseName === full,
    );
    return new Locale(`${this.maximize()}`.replace(full, shortest ?? full));
  }
  getTextInfo() {
    return {
      direction: /Arab|Hebr|Thaa|Syrc|Nkoo|Adlm/.test(this.maximize().script) ? "rtl" : "ltr",
    };
  }
  getWeekInfo() {
    const { region } = this.maximize();
    /** @param {string} name */
    const value = (name) => data("weeks")[name][region] ?? data("weeks")[name]["001"];
    /** @param {string} name */
    const day = (name) =>
      ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].indexOf(value(name)) + 1;
    return {
      firstDay: day("firstDay"),
      weekend: [...new Set(["weekendStart", "weekendEnd"].map(day))],
      minimalDays: Number(value("minDays")),
    };
  }
}

/** Returns a tag's members, and as id the name of its data if there is any. */
const lookUp = memoize((/** @type {string} */ tag) => {
  const locale = new Locale(tag);
  const { language, region } = locale;
  const [, script, country] = native("intl", "likely", locale.baseName);
  const candidates = [
    tagOf(language, script, region),
    tagOf(language, script),
    tagOf(language, region),
    language,
  ];
  return {
    ...locale,
    tag: `${locale}`,
    country,
    id: candidates.find((id) => id in data("parents")),
  };
});

/** @param {any} locales @returns {any[]} */
export function getCanonicalLocales(locales = []) {
  const list = typeof locales === "string" || locales instanceof Locale ? [locales] : locales;
  return [...new Set(Array.from(list, (tag) => lookUp(`${tag}`).tag))];
}

const defaultLocale = "en-US";

/** Tests whether the value of a keyword has data. @type {Record<string, (value: string, language: string) => boolean>} */
const isSupported = {
  calendar: (value) => /^(gregory|iso8601)$/.test(value),
  caseFirst: (value) => /^(upper|lower|false)$/.test(value),
  collation: (value, language) => /^(de-phonebk|zh-(pinyin|stroke))$/.test(`${language}-${value}`),
  hourCycle: (value) => /^h(11|12|23|24)$/.test(value),
  numberingSystem: (value) => !!data("digits")[value]?._digits,
};

/** Returns a locale without the keywords that have no data. @param {Record<string, any>} locale */
function withSupportedKeywords(locale) {
  if (locale.tag === locale.baseName) return locale;
  const kept = Object.keys(isSupported)
    .filter((name) => locale[name] && isSupported[name](locale[name], locale.language))
    .map((name) => [name, locale[name]]);
  const options = { ...Object.fromEntries(kept), numeric: locale.numeric || undefined };
  return lookUp(`${new Locale(locale.baseName, options)}`);
}

/** The base of the formats. As in ECMA-402, it chooses the first locale with data, or the default. */
export class Service {
  /** @param {unknown} locales */
  constructor(locales) {
    const requested = getCanonicalLocales(locales).map((tag) =>
      lookUp(tag.replace(/^(default|und)(?=-u-)/, defaultLocale)),
    );
    this._locale = withSupportedKeywords(requested.find(({ id }) => id) ?? lookUp(defaultLocale));
    /** @type {Record<string, any>} */
    this._options = {};
  }
  /** @param {unknown} locales */
  static supportedLocalesOf(locales) {
    return getCanonicalLocales(locales).filter((tag) => lookUp(tag).id);
  }
  get [Symbol.toStringTag]() {
    return `Intl.${this.constructor.name}`;
  }
  resolvedOptions() {
    return JSON.parse(JSON.stringify({ locale: this._locale.tag, ...this._options }));
  }
  /** @param {string} section */
  _data(section) {
    return data(`${this._locale.id}/${section}`);
  }
  /** Returns a keyword's option if that has data, or else the tag's value. @param {Record<string, any>} options @param {string} name */
  _keyword(options, name) {
    if (options[name] === undefined) return this._locale[name];
    const value = `${options[name]}`.toLowerCase();
    if (!/^[a-z\d]{3,8}(-[a-z\d]{3,8})*$/.test(value)) invalid(name, value);
    return isSupported[name](value, this._locale.language) ? value : this._locale[name];
  }
  /** @param {Record<string, any>} options */
  _numberingSystem(options) {
    const chosen = this._keyword(options, "numberingSystem");
    return chosen ?? this._data("numbers").defaultNumberingSystem;
  }
}
