// @ts-check
// Exact decimal rounding, and plural categories.

import { choice, data, integer, invalid, optional } from "./data.js";

/** Returns a number as digits × 10^exponent. The digits of NaN and infinity are undefined. @param {unknown} value @returns {Record<string, any>} */
export function toDecimal(value) {
  const number = Number(value);
  const negative = number < 0 || Object.is(number, -0);
  if (!Number.isFinite(number) && typeof value !== "bigint")
    return { negative, special: Number.isNaN(number) ? "nan" : "infinity" };
  const syntax = /^[+-]?(\d+)\.?(\d*)(?:e([+-]?\d+))?$/i;
  const [, whole, fraction, exponent = 0] =
    (number && syntax.exec(`${value}`)) || syntax.exec(`${number}`) || [];
  return {
    negative,
    digits: BigInt(whole + fraction),
    exponent: Number(exponent) - fraction.length,
  };
}

/** Returns the power of ten of the first digit. @param {Record<string, any>} x */
export const magnitude = (x) => (x.digits ? `${x.digits}`.length - 1 + x.exponent : 0);
/** @param {Record<string, any>} x @param {number} places */
export const shift = (x, places) => ({ ...x, exponent: x.exponent + places });

/** @param {Record<string, any>} options @param {number} least @param {number} most */
export function digitOptions(options, least, most, compact = false) {
  const [minF, maxF] = ["minimum", "maximum"].map((end) =>
    integer(options, `${end}FractionDigits`, 0, 100),
  );
  const [minS, maxS] = ["minimum", "maximum"].map((end) =>
    integer(options, `${end}SignificantDigits`, 1, 21),
  );
  const roundingIncrement = Number(
    optional(
      options,
      "roundingIncrement",
      "1 2 5 10 20 25 50 100 200 250 500 1000 2000 2500 5000",
    ) ?? 1,
  );
  let roundingPriority = choice(options, "roundingPriority", "auto morePrecision lessPrecision");
  if (Number(minF) > Number(maxF) || Number(minS) > Number(maxS))
    invalid("range of digits", "the minimum exceeds the maximum");
  const fraction = {
    minimumFractionDigits: minF ?? Math.min(least, maxF ?? least),
    maximumFractionDigits: maxF ?? Math.max(roundingIncrement > 1 ? least : most, minF ?? 0),
  };
  const significant = { minimumSignificantDigits: minS ?? 1, maximumSignificantDigits: maxS ?? 21 };
  if (compact && roundingPriority === "auto" && (minF ?? maxF ?? minS ?? maxS) === undefined) {
    Object.assign(fraction, { minimumFractionDigits: 0, maximumFractionDigits: 0 });
    significant.maximumSignificantDigits = 2;
    roundingPriority = "morePrecision";
  }
  return {
    minimumIntegerDigits: integer(options, "minimumIntegerDigits", 1, 21) ?? 1,
    ...(roundingPriority !== "auto"
      ? { ...fraction, ...significant }
      : minS || maxS
        ? significant
        : fraction),
    roundingIncrement,
    roundingPriority,
    roundingMode: choice(
      options,
      "roundingMode",
      "halfExpand ceil floor expand trunc halfCeil halfFloor halfTrunc halfEven",
    ),
    trailingZeroDisplay: choice(options, "trailingZeroDisplay", "auto stripIfInteger"),
  };
}

/** @param {Record<string, any>} x @param {number} exponent @param {Record<string, any>} options */
function roundAt(x, exponent, options) {
  const increment = BigInt(options.roundingIncrement);
  const digits = x.digits * 10n ** BigInt(Math.max(x.exponent - exponent, 0));
  const step = increment * 10n ** BigInt(Math.max(exponent - x.exponent, 0));
  const [steps, rest] = [digits / step, digits % step];
  const mode = `${options.roundingMode}`.toLowerCase();
  const away = { ceil: !x.negative, floor: x.negative, expand: true, even: steps % 2n === 1n }[
    mode.replace("half", "")
  ];
  const up = mode.startsWith("half") && 2n * rest !== step ? 2n * rest > step : rest > 0 && away;
  return { digits: (up ? steps + 1n : steps) * increment, exponent };
}

/** Rounds a decimal, and adds the texts of its whole and fractional parts. @param {Record<string, any>} x @param {Record<string, any>} options */
export function round(x, options) {
  const [byDigits, byPlaces] = [
    magnitude(x) + 1 - options.maximumSignificantDigits,
    -options.maximumFractionDigits,
  ];
  const significant =
    options.roundingPriority === "auto"
      ? Number.isNaN(byPlaces)
      : byDigits <= byPlaces === (options.roundingPriority === "morePrecision");
  const rounded = roundAt(x, significant ? byDigits : byPlaces, options);
  const places = Math.max(-rounded.exponent, 0);
  const text = `${rounded.digits}${"0".repeat(rounded.exponent + places)}`.padStart(
    places + options.minimumIntegerDigits,
    "0",
  );
  let fraction = text.slice(text.length - places).replace(/0+$/, "");
  if (fraction || options.trailingZeroDisplay === "auto")
    fraction = fraction.padEnd(
      significant
        ? options.minimumSignificantDigits - magnitude(rounded) - 1
        : options.minimumFractionDigits,
      "0",
    );
  return { ...rounded, whole: text.slice(0, text.length - places), fraction };
}

/** Evaluates CLDR's rules for a rounded number. @param {string} language @param {Record<string, any>} rounded @returns {string} */
export function plural(language, rounded, type = "cardinal") {
  const { whole, fraction = "" } = rounded;
  if (!whole) return "other";
  const trimmed = fraction.replace(/0+$/, "");
  /** @type {Record<string, number>} */
  const operands = {
    n: Number(`${whole}.${fraction}`),
    i: +whole,
    v: fraction.length,
    w: trimmed.length,
    f: +fraction,
    t: +trimmed,
    e: 0,
  };
  /** @param {string} relation */
  const holds = (relation) => {
    const [, name, modulus = Infinity, operator, ranges] =
      /(\w)(?: % (\d+))? (!?=) (.*)/.exec(relation) ?? [];
    const value = operands[name] % Number(modulus);
    const within =
      Number.isInteger(value) &&
      ranges.split(",").some((range) => {
        const [low, high = low] = range.split("..").map(Number);
        return value >= low && value <= high;
      });
    return within === (operator === "=");
  };
  for (const [category, rule] of data(type)[language]) {
    if (rule && `${rule}`.split(" or ").some((all) => all.split(" and ").every(holds)))
      return category;
  }
  return "other";
}

/** Returns the variant of a text for a plural category. @param {Record<string, any>} texts @param {string} key @param {string} category */
export const counted = (texts, key, category) =>
  texts[`${key}-count-${category}`] ?? texts[`${key}-count-other`];
