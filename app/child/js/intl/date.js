// @ts-check

import {
  data,
  integer,
  invalid,
  join,
  optional,
  part,
  transliterator,
  unsupported,
} from "./data.js";
import { Service } from "./locale.js";
import { order, rangePatterns } from "./range.js";
import { bestPattern, combine, fieldOf, fieldsOf, isNumeric } from "./skeleton.js";
import { canonicalZone, offsetAt, zoneName } from "./zone.js";

/** @param {string} letter */
const numeric = (letter) => ({ numeric: letter, "2-digit": letter.repeat(2) });
/** @param {string} letter */
const textual = (letter, short = letter) => ({
  short,
  long: letter.repeat(4),
  narrow: letter.repeat(5),
});

/** The pattern symbol for each value of each option. @type {Record<string, Record<string, string>>} */
const symbols = {
  weekday: textual("E"),
  era: textual("G"),
  year: numeric("y"),
  month: { ...numeric("M"), ...textual("M", "MMM") },
  day: numeric("d"),
  dayPeriod: textual("B"),
  hour: numeric("h"),
  minute: numeric("m"),
  second: numeric("s"),
  timeZoneName: {
    short: "z",
    long: "zzzz",
    shortOffset: "O",
    longOffset: "OOOO",
    shortGeneric: "v",
    longGeneric: "vvvv",
  },
};
/** @type {Record<string, string>} */
const hourLetters = { h11: "K", h12: "h", h23: "H", h24: "k" };
const weekdays = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/** For each caller: the symbols that count as a choice of fields, and the fields otherwise. @type {Record<string, any>} */
const defaults = {
  format: [/[EyMdBhms]/, "yMd"],
  toLocaleString: [/[EyMdBhms]/, "yMdhms"],
  toLocaleDateString: [/[EyMd]/, "yMd"],
  toLocaleTimeString: [/[Bhms]/, "hms"],
};

/** @param {Record<string, any>} locale @param {Record<string, any>} options */
function hourCycleOf(locale, options) {
  if (options.hour12 !== undefined)
    return options.hour12 ? (locale.country === "JP" ? "h11" : "h12") : "h23";
  const usual =
    data("hours")[`${locale.language}-${locale.country}`] ?? data("hours")[locale.country];
  return (
    optional(
      { hourCycle: options.hourCycle ?? locale.hourCycle },
      "hourCycle",
      "h11 h12 h23 h24",
    ) ?? (usual?._preferred === "h" ? "h12" : "h23")
  );
}

/** @param {Record<string, any>} options */
function wantedFields(options) {
  const given = Object.keys(symbols).filter((name) => options[name] !== undefined);
  return Object.fromEntries(
    given.map((name) => [
      name,
      symbols[name][optional(options, name, Object.keys(symbols[name]).join(" "))],
    ]),
  );
}

/** Returns the options that describe the fields of a pattern. @param {Record<string, any>} fields */
function describe(fields) {
  /** @param {string} symbol */
  const width = (symbol) =>
    isNumeric(symbol)
      ? symbol.length === 2
        ? "2-digit"
        : "numeric"
      : (["long", "narrow"][symbol.length - 4] ?? "short");
  return Object.fromEntries(
    Object.keys(symbols).map((name) => [name, fields[name] && width(fields[name])]),
  );
}

/**
 * Splits a pattern into fields and literals. Like V8, it turns a narrow no-break space into a plain
 * one, because programs parse the output.
 * @param {string} pattern @returns {string[]}
 */
const tokenize = (pattern) =>
  pattern.replaceAll("\u202f", " ").match(/([a-zA-Z])\1*|('[^']*'|[^a-zA-Z'])+/g) ?? [];

export class DateTimeFormat extends Service {
  #tokens;
  #fields;
  #digits;

  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}, caller = "format") {
    super(locales);
    const calendar = this._keyword(options, "calendar") ?? "gregory";
    const [dateStyle, timeStyle] = ["dateStyle", "timeStyle"].map((name) =>
      optional(options, name, "full long medium short"),
    );
    const [wanted, hourCycle] = [wantedFields(options), hourCycleOf(this._locale, options)];
    const styled = dateStyle || timeStyle;
    if (styled && Object.keys(wanted).length > 0)
      throw new TypeError("dateStyle and timeStyle cannot be combined with fields");
    this._options = {
      calendar,
      numberingSystem: this._numberingSystem(options),
      timeZone: canonicalZone(options.timeZone),
      dateStyle,
      timeStyle,
      fractionalSecondDigits: integer(options, "fractionalSecondDigits", 1, 3),
    };
    const [chosen, usual] = defaults[caller];
    if (!chosen.test(Object.values(wanted).join()) && !options.fractionalSecondDigits)
      Object.assign(wanted, fieldsOf(usual));
    const pattern = styled
      ? this.#stylePattern(hourLetters[hourCycle])
      : this.#fieldPattern(wanted, hourLetters[hourCycle]);
    const fields = fieldsOf(pattern);
    Object.assign(
      this._options,
      fields.hour && { hourCycle, hour12: hourCycle < "h2" },
      !styled && describe(fields),
      { timeZoneName: options.timeZoneName },
    );
    this.#tokens = tokenize(pattern);
    this.#fields = styled ? fields : { ...wanted, ...(fields.hour && { hour: fields.hour }) };
    this.#digits = transliterator(this._options.numberingSystem);
  }

  /** @param {Record<string, any>} wanted @param {string} hour */
  #fieldPattern(wanted, hour) {
    const fields = { ...wanted };
    if (fields.hour) fields.hour = hour.repeat(fields.hour.length);
    if (/[Hk]/.test(fields.hour ?? "")) delete fields.dayPeriod;
    const fraction = "S".repeat(this._options.fractionalSecondDigits ?? 0);
    if (fraction && !fields.second) fields.fractionalSecond = fraction;
    const pattern = bestPattern(this._locale.id, fields);
    if (!fraction) return pattern;
    const { decimal } = this._data("numbers")[
      `symbols-numberSystem-${this._options.numberingSystem}`
    ] ?? { decimal: "." };
    return pattern.replace(/'[^']*'|s+/g, (text) =>
      text[0] === "s" ? text + decimal + fraction : text,
    );
  }

  /** @param {string} hour */
  #stylePattern(hour) {
    const { dateStyle, timeStyle } = this._options;
    const { dateFormats, timeFormats } = this._data("dates");
    let time = timeFormats[timeStyle] ?? "";
    if (time && fieldsOf(time).hour[0] !== hour) time = this.#fieldPattern(fieldsOf(time), hour);
    return combine(this._locale.id, dateStyle, dateFormats[dateStyle] ?? "", time);
  }

  get format() {
    return (/** @type {any} */ date) => join(this.formatToParts(date));
  }

  /** @param {unknown} start @param {unknown} end */
  formatRange(start, end) {
    const [from, to] = [start, end].map((date) => this.#parts(order, date));
    const largest = order.findIndex((_, i) => from[i].value !== to[i].value);
    const smallest = order.findLastIndex(
      (symbol) => this.#fields[fieldOf[symbol]] || (symbol === "d" && this.#fields.weekday),
    );
    if (largest < 0 || largest > smallest) return this.format(start);
    const patterns = rangePatterns(this._locale.id, this.#fields, order[largest]);
    return join([start, end].flatMap((date, i) => this.#parts(tokenize(patterns[i]), date)));
  }

  formatRangeToParts() {
    unsupported("formatRangeToParts");
  }

  formatToParts(date = Date.now()) {
    return this.#parts(this.#tokens, date);
  }

  /** @param {string[]} tokens @param {unknown} date */
  #parts(tokens, date) {
    const time = new Date(Number(date)).getTime();
    if (Number.isNaN(time)) invalid("time value", date);
    const local = new Date(time + 1000 * offsetAt(this._options.timeZone, time)[0]);
    return tokens.map((symbol) => {
      const type = fieldOf[symbol[0]];
      if (!type) return part("literal", symbol.replace(/'('?)/g, "$1"));
      if (type === "timeZoneName")
        return part(
          type,
          zoneName(this._data("zones"), this._options.timeZone, time, symbol, this.#digits),
        );
      return part(
        type,
        isNumeric(symbol)
          ? this.#digits(`${numberOf(symbol, local)}`.padStart(symbol.length, "0"))
          : this.#name(symbol, local),
      );
    });
  }

  /** @param {string} symbol @param {Date} local */
  #name(symbol, local) {
    const { eras, months, days, dayPeriods } = this._data("dates");
    const width = ["wide", "narrow"][symbol.length - 4] ?? "abbreviated";
    const context = /[Lc]/.test(symbol) ? "stand-alone" : "format";
    switch (fieldOf[symbol[0]]) {
      case "era":
        return eras[["eraNames", "eraNarrow"][symbol.length - 4] ?? "eraAbbr"][
          local.getUTCFullYear() > 0 ? 1 : 0
        ];
      case "month":
        return months[context][width][local.getUTCMonth() + 1];
      case "weekday":
        return days[context][width][weekdays[local.getUTCDay()]];
    }
    const names = dayPeriods.format[width];
    const name =
      (symbol[0] === "B" && names[this.#period(local)]) ||
      names[local.getUTCHours() < 12 ? "am" : "pm"];
    return name.replaceAll("\u202f", " ");
  }

  /** Returns the part of the day, such as "morning1". @param {Date} local */
  #period(local) {
    const rules = data("periods")[this._locale.language] ?? {};
    const clock = local.toISOString().slice(-13, -8);
    if (
      rules.noon &&
      clock.startsWith(this.#tokens.some((symbol) => symbol[0] === "m") ? "12:00" : "12")
    )
      return "noon";
    return (
      Object.keys(rules).find((name) => {
        const { _from, _before } = rules[name];
        return _from < _before
          ? clock >= _from && clock < _before
          : clock >= _from || clock < _before;
      }) ?? ""
    );
  }
}

/** @param {string} symbol @param {Date} local */
function numberOf(symbol, local) {
  switch (symbol[0]) {
    case "y": {
      const year = local.getUTCFullYear();
      return (year > 0 ? year : 1 - year) % (symbol === "yy" ? 100 : Infinity);
    }
    case "d":
      return local.getUTCDate();
    case "H":
      return local.getUTCHours();
    case "k":
      return local.getUTCHours() || 24;
    case "K":
      return local.getUTCHours() % 12;
    case "h":
      return local.getUTCHours() % 12 || 12;
    case "m":
      return local.getUTCMinutes();
    case "s":
      return local.getUTCSeconds();
    case "S":
      return Math.floor(local.getUTCMilliseconds() / 10 ** (3 - symbol.length));
  }
  return local.getUTCMonth() + 1;
}
