// @ts-check
// Plural categories, relative times, lists and names.

import {
  choice,
  data,
  fill,
  invalid,
  join,
  optional,
  part,
  substitute,
  unsupported,
} from "./data.js";
import { counted, digitOptions, plural, round, toDecimal } from "./decimal.js";
import { Locale, Service } from "./locale.js";
import { NumberFormat } from "./number.js";

/** @param {Record<string, any>} options */
const styleOf = (options) => choice(options, "style", "long short narrow");
/** @param {string} key @param {string} style */
const styled = (key, style) => (style === "long" ? key : `${key}-${style}`);

export class PluralRules extends Service {
  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    const type = choice(options, "type", "cardinal ordinal");
    this._options = {
      type,
      ...digitOptions(options, 0, 3),
      pluralCategories: Object.keys({
        ...Object.fromEntries(data(type)[this._locale.language]),
        other: "",
      }),
    };
  }
  /** @param {unknown} value */
  select(value) {
    const x = toDecimal(Number(value));
    return plural(
      this._locale.language,
      x.special ? x : round(x, this._options),
      this._options.type,
    );
  }
  selectRange() {
    unsupported("selectRange");
  }
}

export class RelativeTimeFormat extends Service {
  #numbers;
  #plurals;

  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    const numberingSystem = this._numberingSystem(options);
    this._options = {
      style: styleOf(options),
      numeric: choice(options, "numeric", "always auto"),
      numberingSystem,
    };
    this.#numbers = new NumberFormat(locales, { numberingSystem });
    this.#plurals = new PluralRules(locales);
  }
  /** @param {unknown} value @param {string} unit */
  format(value, unit) {
    return join(this.formatToParts(value, unit));
  }
  /** @param {unknown} given @param {string} units */
  formatToParts(given, units) {
    const [value, unit] = [Number(given), `${units}`.replace(/s$/, "")];
    if (!Number.isFinite(value)) invalid("number", given);
    const texts = this._data("fields")[styled(unit, this._options.style)] ?? invalid("unit", units);
    const word = this._options.numeric === "auto" && texts[`relative-type-${value}`];
    if (word) return [part("literal", word)];
    const patterns = texts[`relativeTime-type-${1 / value < 0 ? "past" : "future"}`];
    return fill(
      counted(patterns, "relativeTimePattern", this.#plurals.select(value)),
      this.#numbers.formatToParts(Math.abs(value)).map((piece) => ({ ...piece, unit })),
    );
  }
}

/** Adapts a conjunction to the word after it, as Spanish and Hebrew do. @param {string} language @param {string} pattern @param {string} word */
function before(language, pattern, word) {
  if (language === "he" && !/^\p{sc=Hebrew}/u.test(word)) return pattern.replace("ו{1}", "ו-{1}");
  if (language !== "es") return pattern;
  if (/^(i|hi(?![ae]))/i.test(word)) return pattern.replace(" y ", " e ");
  return /^(h?o|8|11( |$))/i.test(word) ? pattern.replace(" o ", " u ") : pattern;
}

export class ListFormat extends Service {
  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    this._options = {
      type: choice(options, "type", "conjunction disjunction unit"),
      style: styleOf(options),
    };
  }
  /** @param {any[]} list */
  format(list) {
    return join(this.formatToParts(list));
  }
  /** @param {any[]} list */
  formatToParts(list = []) {
    const items = [...list];
    if (items.some((item) => typeof item !== "string"))
      throw new TypeError("expected a list of strings");
    const type = this._options.type.replace("conjunction", "standard").replace("disjunction", "or");
    const patterns = this._data("lists")[styled(`listPattern-type-${type}`, this._options.style)];
    return items.reduceRight((rest, item, i) => {
      const position =
        items.length === 2 ? 2 : i === 0 ? "start" : i === items.length - 2 ? "end" : "middle";
      return fill(
        rest.length > 0 ? before(this._locale.language, patterns[position], items[i + 1]) : "{0}",
        [part("element", item)],
        rest,
      );
    }, []);
  }
}

export class DisplayNames extends Service {
  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options) {
    super(locales);
    const type = optional(options, "type", "language region currency");
    if (!type) throw new TypeError("DisplayNames needs the option type");
    this._options = {
      style: styleOf(options),
      type,
      fallback: choice(options, "fallback", "code none"),
      languageDisplay:
        type === "language" ? choice(options, "languageDisplay", "dialect standard") : undefined,
    };
  }
  /** @param {string} code */
  of(code) {
    const { type, fallback } = this._options;
    const name =
      type === "language"
        ? this.#language(new Locale(code))
        : type === "region"
          ? this.#name(type, code)
          : this.#currency(code.toUpperCase());
    return name ?? (fallback === "code" ? code : undefined);
  }
  /** @param {string} type @param {string} code */
  #name(type, code) {
    const names = this._data("names")[type];
    return (this._options.style !== "long" && names[`${code}-alt-short`]) || names[code];
  }
  /** @param {string} code */
  #currency(code) {
    const {
      displayName: long,
      symbol: short,
      "symbol-alt-narrow": narrow = short,
    } = this._data("currencies")[code] ?? {};
    return { long, short, narrow }[String(this._options.style)];
  }
  /** @param {Record<string, any>} locale */
  #language(locale) {
    const dialect =
      this._options.languageDisplay === "dialect" && this.#name("language", locale.baseName);
    const name = dialect || this.#name("language", locale.language);
    const details = ["script", "region"]
      .filter((type) => locale[type])
      .map((type) => this.#name(type, locale[type]) ?? locale[type]);
    if (dialect || !name || details.length === 0) return name;
    const { localePattern, localeSeparator } = this._data("names");
    return substitute(
      localePattern,
      name,
      details.reduce((a, b) => substitute(localeSeparator, a, b)),
    );
  }
}
