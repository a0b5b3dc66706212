// @ts-check
// Finds the pattern for a range of dates, as in "Interval Formats" of UTS #35.

import { data, substitute } from "./data.js";
import { adjust, bestPattern, distance, fieldOf, fieldsOf, isNumeric, token } from "./skeleton.js";

/** The symbols of the fields in which two dates can differ, from the largest. */
export const order = [..."yMdahmsS"];

/** @param {Record<string, any>} fields @param {any} symbols */
const only = (fields, symbols) =>
  Object.fromEntries(Object.entries(fields).filter(([, symbol]) => symbols.test(symbol)));
/** @param {Record<string, any>} fields */
const shape = (fields) =>
  `${Object.keys(fields).sort()} ${isNumeric(fields.month ?? "")} ${/[hK]/.test(fields.hour ?? "")}`;

/** Splits a pattern before the first field that it has twice. @param {string} pattern */
function halves(pattern) {
  const symbols = [...pattern.matchAll(token)].filter((match) => match[1]);
  const names = symbols.map((match) => fieldOf[match[1]]);
  const at = symbols.find((_, i) => names.indexOf(names[i]) < i)?.index ?? pattern.length;
  return [pattern.slice(0, at), pattern.slice(at)];
}

/** @param {string} id @param {Record<string, any>} fields @param {string} largest */
function interval(id, fields, largest) {
  const formats = data(`${id}/dates`).dateTimeFormats.intervalFormats;
  const [best] = Object.keys(formats)
    .filter((key) => shape(fieldsOf(key)) === shape(fields))
    .sort((a, b) => distance(fieldsOf(a), fields) - distance(fieldsOf(b), fields));
  const pattern = formats[best]?.[largest] ?? (/[ah]/.test(largest) && formats[best]?.H);
  if (pattern)
    return halves(
      adjust({ pattern, fields: fieldsOf(best), explicit: true }, only(fields, /[^hHkK]/)),
    );
  const whole = bestPattern(id, fields);
  return [
    whole + formats.intervalFormatFallback.replace(/\{\d\}/g, "").replace(/[a-z]+/gi, "'$&'"),
    whole,
  ];
}

/** Returns the patterns for the start and the end of a range, given the largest field that differs. @param {string} id @param {Record<string, any>} fields @param {string} largest */
export function rangePatterns(id, fields, largest) {
  const [date, time] = [only(fields, /[GyMLEcd]/), only(fields, /[^GyMLEcd]/)];
  if (/[yMd]/.test(largest)) {
    const hasTime = Object.keys(time).length > 0;
    const needed =
      hasTime && !date.day
        ? "yMd"
        : "yMd".slice(order.indexOf(largest), date.day ? 3 : date.month ? 2 : 0);
    return interval(id, { ...fieldsOf(needed), ...fields }, largest);
  }
  const [start, end] = interval(id, time, largest);
  if (Object.keys(date).length === 0) return [start, end];
  return substitute(
    data(`${id}/dates`).dateTimeFormats.medium,
    `${start}\n${end}`,
    bestPattern(id, date),
  ).split("\n");
}
