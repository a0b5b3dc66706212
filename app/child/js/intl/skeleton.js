// @ts-check
// Finds a locale's date pattern for a set of fields, as in "Matching Skeletons" of UTS #35.

import { data, memoize, substitute } from "./data.js";

/** Matches a quoted text or a field of a pattern. */
export const token = /'[^']*'|([a-zA-Z])\1*/g;

/** @type {Record<string, string>} */
export const fieldOf = {
  G: "era",
  y: "year",
  M: "month",
  L: "month",
  E: "weekday",
  c: "weekday",
  d: "day",
  a: "dayPeriod",
  B: "dayPeriod",
  h: "hour",
  H: "hour",
  k: "hour",
  K: "hour",
  m: "minute",
  s: "second",
  S: "fractionalSecond",
  z: "timeZoneName",
  v: "timeZoneName",
  O: "timeZoneName",
};

/** @param {string} symbol */
export const isNumeric = (symbol) => /^([ydhHkKmsS]|[ML]{1,2}$)/.test(symbol);

/** Returns the symbols of a pattern by field. @param {string} pattern */
export function fieldsOf(pattern) {
  /** @type {Record<string, string>} */
  const fields = {};
  for (const symbol of pattern.match(token) ?? [])
    if (symbol[0] !== "'" && symbol[0] !== "a") fields[fieldOf[symbol[0]]] = symbol;
  return fields;
}

/** Places a symbol on a scale on which similar ones are close. @param {string} symbol */
function rank(symbol) {
  const variant = 16 * ({ L: 1, c: 2, K: 1, H: 10, k: 11, z: 1, O: 1 }[symbol[0]] ?? 0);
  if (isNumeric(symbol)) return 256 + variant + symbol.length;
  return -256 - variant - (symbol.length === 5 ? 1 : Math.max(symbol.length, 3));
}

/** @param {Record<string, string>} fields @param {Record<string, string>} wanted */
export function distance(fields, wanted) {
  let sum = 0;
  for (const name in wanted)
    sum += fields[name] ? Math.abs(rank(fields[name]) - rank(wanted[name])) : 4096;
  return sum;
}

const candidatesOf = memoize((/** @type {string} */ id) => {
  const { dateFormats, timeFormats, dateTimeFormats } = data(`${id}/dates`);
  const styles = ["full", "long", "medium", "short"].flatMap((style) => [
    dateFormats[style],
    timeFormats[style],
  ]);
  const [candidates, shapes] = [new Map(), new Set()];
  for (const pattern of [..."GyMEdBHmsSv", ...styles.map((style) => style._value ?? style)]) {
    const fields = fieldsOf(pattern);
    const symbols = Object.values(fields).sort();
    const shape = symbols.map((symbol) => (isNumeric(symbol) ? symbol[0] : symbol)).join();
    if (!shapes.has(shape)) candidates.set(symbols.join(), { fields, pattern });
    shapes.add(shape);
  }
  for (const [skeleton, pattern] of Object.entries(dateTimeFormats.availableFormats)) {
    const fields = fieldsOf(skeleton);
    if (!/[-Q]/.test(skeleton))
      candidates.set(Object.values(fields).sort().join(), { fields, pattern, explicit: true });
  }
  return [...candidates.values()];
});

/** Returns the closest pattern that has no other fields, and the names of those that it lacks. @param {string} id @param {Record<string, any>} wanted */
function closest(id, wanted) {
  const names = Object.keys(wanted);
  let [best, least] = [Object(), Infinity];
  for (const candidate of candidatesOf(id)) {
    const { fields } = candidate;
    if (Object.keys(fields).some((name) => !wanted[name])) continue;
    const gap = distance(fields, wanted);
    if (gap < least) [best, least] = [candidate, gap];
  }
  return { pattern: adjust(best, wanted), missing: names.filter((name) => !best.fields[name]) };
}

/** Gives the fields of a pattern the wanted widths, unless the locale has chosen others. @param {Record<string, any>} candidate @param {Record<string, any>} wanted @returns {string} */
export function adjust(candidate, wanted) {
  return candidate.pattern.replace(token, (/** @type {string} */ symbol) => {
    const name = fieldOf[symbol[0]];
    const [want, offered] = [wanted[name], candidate.fields[name]];
    if (symbol === "B" && !want) return "a";
    if (!want || name === "minute" || name === "second") return symbol;
    if (name === "timeZoneName") return want;
    const chosen =
      candidate.explicit &&
      offered &&
      (offered.length === want.length || isNumeric(symbol) !== isNumeric(offered));
    return (name === "hour" ? want : symbol)[0].repeat((chosen ? symbol : want).length);
  });
}

/** Returns a pattern for date fields or time fields, appending those that no pattern has. @param {string} id @param {any[]} entries @returns {string} */
function complete(id, entries) {
  if (entries.length === 0) return "";
  const { pattern, missing } = closest(id, Object.fromEntries(entries));
  const name = missing.at(-1);
  if (!name) return pattern;
  const key =
    { weekday: "Day-Of-Week", timeZoneName: "Timezone" }[name] ??
    name[0].toUpperCase() + name.slice(1);
  const rest = complete(
    id,
    entries.filter(([field]) => missing.includes(field)),
  );
  return substitute(
    data(`${id}/dates`).dateTimeFormats.appendItems[key] ?? "{0} {1}",
    pattern,
    rest,
    `'${data(`${id}/fields`)[name]?.displayName}'`,
  );
}

/** @param {string} id @param {string} style @param {string} date @param {string} time */
export function combine(id, style, date, time) {
  return date && time
    ? substitute(data(`${id}/dates`)["dateTimeFormats-atTime"].standard[style], time, date)
    : date || time;
}

const patterns = memoize(
  (
    /** @type {string} */ _key,
    /** @type {string} */ id,
    /** @type {Record<string, any>} */ wanted,
  ) => {
    const { pattern, missing } = closest(id, wanted);
    if (missing.length === 0) return pattern;
    const { date = [], time = [] } = Object.groupBy(Object.entries(wanted), ([, symbol]) =>
      /[GyMEd]/.test(symbol) ? "date" : "time",
    );
    const style =
      { MMMM: wanted.weekday ? "full" : "long", MMM: "medium" }[String(wanted.month)] ?? "short";
    return combine(id, style, complete(id, date), complete(id, time));
  },
);

/** @param {string} id @param {Record<string, any>} wanted @returns {string} */
export const bestPattern = (id, wanted) => patterns(`${id} ${Object.values(wanted)}`, id, wanted);
