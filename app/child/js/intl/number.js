// @ts-check
import {
  choice,
  data,
  fill,
  invalid,
  join,
  optional,
  part,
  substitute,
  transliterator,
  unsupported,
} from "./data.js";
import { counted, digitOptions, magnitude, plural, round, shift, toDecimal } from "./decimal.js";
import { Service } from "./locale.js";

/** @param {Record<string, any>} options @returns {Record<string, any>} */
function styleOptions(options) {
  const style = choice(options, "style", "decimal percent currency unit");
  if (style === "decimal" || style === "percent") return { style };
  if (options[style] === undefined)
    throw new TypeError(`the style ${style} needs the option ${style}`);
  const name = `${options[style]}`;
  if (style === "unit") {
    const units = name.split("-per-");
    if (units.length > 2 || !units.every((unit) => data("units").includes(unit)))
      invalid("unit", name);
    return { style, unit: name, unitDisplay: choice(options, "unitDisplay", "short narrow long") };
  }
  if (!/^[a-z]{3}$/i.test(name)) invalid("currency code", name);
  return {
    style,
    currency: name.toUpperCase(),
    currencyDisplay: choice(options, "currencyDisplay", "symbol narrowSymbol code name"),
    currencySign: choice(options, "currencySign", "standard accounting"),
  };
}

/** Returns a part, with the spaces and direction marks around it as literals. @param {string} type @param {string} text */
function trimmed(type, text) {
  const [, ...pieces] = /^([\s\p{Cf}]*)(.*?)([\s\p{Cf}]*)$/u.exec(text) ?? [];
  return pieces.map((value, i) => part(i === 1 ? type : "literal", value));
}

/** @param {any[]} parts */
function mergeLiterals(parts) {
  /** @type {any[]} */
  const merged = [];
  for (const next of parts) {
    if (next.type === "literal" && merged.at(-1)?.type === "literal")
      merged.at(-1).value += next.value;
    else if (next.value) merged.push(next);
  }
  return merged;
}

export class NumberFormat extends Service {
  /** @type {Record<string, string>} */
  #symbols;
  #digits;
  #currency;
  #pattern;

  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    const style = styleOptions(options);
    const notation = choice(options, "notation", "standard scientific engineering compact");
    const compact = notation === "compact";
    const places =
      style.currency && !compact
        ? Number(data("fractions")[style.currency]?._digits ?? 2)
        : undefined;
    const { useGrouping = compact ? "min2" : "auto" } = options;
    /** @type {Record<string, any>} */
    this._options = {
      numberingSystem: this._numberingSystem(options),
      ...style,
      ...digitOptions(options, places ?? 0, places ?? (style.style === "percent" ? 0 : 3), compact),
      useGrouping:
        useGrouping === true
          ? "always"
          : !!useGrouping && optional({ useGrouping }, "useGrouping", "auto always min2"),
      notation,
      compactDisplay: compact ? choice(options, "compactDisplay", "short long") : undefined,
      signDisplay: choice(options, "signDisplay", "auto never always exceptZero negative"),
    };
    this.#digits = transliterator(this._options.numberingSystem);
    this.#symbols = this.#table("symbols");
    this.#pattern = this.#table(
      style.style === "percent" ? "percentFormats" : "decimalFormats",
    ).standard;
    if (!style.currency) return;
    this.#currency = this._data("currencies")[style.currency] ?? {};
    const { decimal, group, currencyDecimal = decimal, currencyGroup = group } = this.#symbols;
    this.#symbols = {
      ...this.#symbols,
      decimal: currencyDecimal,
      group: currencyGroup,
      ...this.#currency,
    };
    if (style.currencyDisplay !== "name")
      this.#pattern = this.#currency.pattern ?? this.#table("currencyFormats")[style.currencySign];
  }

  get format() {
    return (/** @type {unknown} */ value) => join(this.formatToParts(value));
  }
  formatRange() {
    unsupported("formatRange");
  }
  formatRangeToParts() {
    unsupported("formatRangeToParts");
  }

  /** @param {unknown} value */
  formatToParts(value) {
    const { style, notation, currencyDisplay } = this._options;
    const x = toDecimal(value);
    const { rounded, scale, compact } = x.special
      ? { rounded: x, scale: 0, compact: "" }
      : this.#scale(shift(x, style === "percent" ? 2 : 0));
    const number = x.special ? [part(x.special, this.#symbols[x.special])] : this.#number(rounded);
    if (!x.special && /scientific|engineering/.test(notation)) {
      number.push(
        part("exponentSeparator", this.#symbols.exponential),
        ...(scale < 0 ? trimmed("exponentMinusSign", this.#symbols.minusSign) : []),
        part("exponentInteger", this.#digits(Math.abs(scale))),
      );
    }
    const pattern = compact?.includes("¤")
      ? compact
      : this.#pattern.replace(/[#0,.]+/g, compact || "0");
    const parts = this.#affix(
      this.#signed(pattern, x.negative, !rounded.digits && x.special !== "infinity"),
      number,
    );
    if (style !== "unit" && currencyDisplay !== "name") return mergeLiterals(parts);
    return mergeLiterals(
      this.#name(
        parts,
        plural(
          this._locale.language,
          scale > 0 ? { whole: rounded.whole + "0".repeat(scale) } : rounded,
        ),
      ),
    );
  }

  /** @param {string} name */
  #table(name) {
    const tables = this._data("numbers");
    return {
      ...tables[`${name}-numberSystem-latn`],
      ...tables[`${name}-numberSystem-${this._options.numberingSystem}`],
    };
  }

  /** Divides a number by the power of ten that its notation calls for, and rounds it. @param {Record<string, any>} x @returns {Record<string, any>} */
  #scale(x, power = magnitude(x)) {
    const { notation, compactDisplay } = this._options;
    if (notation === "standard") return { rounded: round(x, this._options) };
    let scale = notation === "scientific" ? power : 3 * Math.floor(power / 3);
    const patterns = this.#pattern.includes("¤")
      ? this.#table("currencyFormats").short.standard
      : this.#table("decimalFormats")[compactDisplay]?.decimalFormat;
    let key = "1".padEnd(power + 1, "0");
    if (compactDisplay) {
      while (key && !counted(patterns, key, "other")) key = key.slice(0, -1);
      const other = counted(patterns, key, "other") ?? "0";
      scale = other === "0" ? 0 : key.length - other.match(/0+/)[0].length;
    }
    const rounded = round(shift(x, -scale), this._options);
    if (rounded.digits && magnitude(rounded) + scale > power) return this.#scale(x, power + 1);
    if (!compactDisplay || !scale) return { rounded, scale };
    const exact =
      rounded.fraction || x.negative ? undefined : patterns[`${key}-count-${rounded.whole}`];
    return {
      rounded,
      scale,
      compact: exact ?? counted(patterns, key, plural(this._locale.language, rounded)),
    };
  }

  /** @param {Record<string, any>} rounded */
  #number(rounded) {
    const { useGrouping } = this._options;
    const least =
      { always: 1, min2: 2, false: Infinity }[String(useGrouping)] ??
      Number(this._data("numbers").minimumGroupingDigits);
    const boundary = this.#pattern.includes(",##,") ? /(?=(?:\d\d)*\d{3}$)/ : /(?=(?:\d{3})+$)/;
    const groups =
      rounded.whole.length >= 3 + least ? rounded.whole.split(boundary) : [rounded.whole];
    const parts = groups
      .flatMap((/** @type {string} */ group) => [
        part("group", this.#symbols.group),
        part("integer", this.#digits(group)),
      ])
      .slice(1);
    if (rounded.fraction)
      parts.push(
        part("decimal", this.#symbols.decimal),
        part("fraction", this.#digits(rounded.fraction)),
      );
    return parts;
  }

  /** @param {string} pattern @param {boolean} negative @param {boolean} zero */
  #signed(pattern, negative, zero) {
    const [plain, minus = `-${plain}`] = pattern.split(";");
    const { signDisplay } = this._options;
    if (signDisplay === "never" || (zero && /exceptZero|negative/.test(signDisplay))) return plain;
    if (negative) return minus;
    if (!/always|exceptZero/.test(signDisplay)) return plain;
    return minus.includes("-") ? minus.replace("-", "+") : `+${plain}`;
  }

  /** @param {string} pattern @param {any[]} number */
  #affix(pattern, number) {
    return pattern
      .replaceAll("'", "")
      .split(/(0+|[-+%¤()])/)
      .filter(Boolean)
      .flatMap((token, i, tokens) => {
        if (token[0] === "0") return number;
        if (token === "¤")
          return this.#symbol(
            ...[i - 1, i + 1].map((at) => tokens[at]?.[0] === "0" && number[0].type === "integer"),
          );
        const sign = { "-": "minusSign", "+": "plusSign", "%": "percentSign" }[token];
        return sign
          ? trimmed(sign, this.#symbols[sign])
          : trimmed(/[()]/.test(token) ? "literal" : "compact", token);
      });
  }

  /** Returns the currency's symbol. A space separates its letters from digits. */
  #symbol(afterDigit = false, beforeDigit = false) {
    const { currency, currencyDisplay } = this._options;
    const { symbol = currency, "symbol-alt-narrow": narrowSymbol = symbol } = this.#currency;
    const text = { symbol, narrowSymbol }[String(currencyDisplay)] ?? currency;
    /** @param {boolean} needed @param {string} edge */
    const space = (needed, edge) => (needed && !/\p{S}/u.test(edge) ? "\u00a0" : "");
    return trimmed("currency", space(afterDigit, text[0]) + text + space(beforeDigit, text.at(-1)));
  }

  /** Adds the name of the unit or the currency. @param {any[]} parts @param {string} category */
  #name(parts, category) {
    const { currency, unit, unitDisplay } = this._options;
    if (currency) {
      const name =
        counted(this.#currency, "displayName", category) ?? this.#currency.displayName ?? currency;
      return fill(
        counted(this.#table("currencyFormats"), "unitPattern", category) ?? "{0} {1}",
        parts,
        [part("currency", name)],
      );
    }
    const units = this._data("units")[unitDisplay];
    const [first, per] = unit in units ? [unit] : unit.split("-per-");
    let pattern = counted(units[first], "unitPattern", category);
    if (per)
      pattern = substitute(
        units[per].perUnitPattern ?? units.per.compoundUnitPattern,
        pattern,
        substitute(counted(units[per], "unitPattern", "one"), "").trim(),
      );
    return `${pattern}`
      .split(/(\{0\})/)
      .flatMap((text) => (text === "{0}" ? parts : trimmed("unit", text)));
  }
}
