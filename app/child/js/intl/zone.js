// @ts-check
// Time zones: identifiers, offsets and names.

import { native } from "../idl.js";
import { data, invalid, substitute } from "./data.js";

export function canonicalZone(name = "UTC") {
  if (name === "UTC") return name;
  const fixed = /^([+-](?:[01]\d|2[0-3]))(?::?([0-5]\d))?$/.exec(name);
  if (fixed) return `${fixed[1]}:${fixed[2] ?? "00"}`;
  const zone = data("zones")[`${name}`.toLowerCase()];
  return typeof zone === "string" ? zone : invalid("time zone specified", name);
}

/** Returns the offset in seconds, and whether it is summer time. @param {string} zone @param {number} time @returns {any[]} */
export function offsetAt(zone, time) {
  if (zone[3] === ":") return [-Date.parse(`1970-01-01T00:00${zone}`) / 1000, false];
  return native("intl", "zone", zone, time);
}

/** @param {Record<string, any>} names @param {number} offset @param {boolean} long @param {Function} digits */
function offsetName(names, offset, long, digits) {
  const [hours, minutes, seconds] = new Date(Math.abs(offset) * 1000)
    .toISOString()
    .slice(11, 19)
    .split(":");
  const shown = [long ? hours : Number(hours), minutes, seconds].slice(
    0,
    offset % 60 ? 3 : long || offset % 3600 ? 2 : 1,
  );
  const pattern = `${names.hourFormat}`.split(";")[offset < 0 ? 1 : 0];
  return substitute(
    names.gmtFormat,
    pattern.replace(/H+(.*)mm/, (_, separator) => digits(shown.join(separator))),
  );
}

/** Returns a zone's name for a symbol z, v or O. Without a name in the locale, it is the offset. @param {Record<string, any>} names @param {string} zone @param {number} time @param {string} symbol @param {Function} digits */
export function zoneName(names, zone, time, symbol, digits) {
  const [offset, summer] = offsetAt(zone, time);
  const width = symbol.length === 4 ? "long" : "short";
  const fallback = offsetName(names, offset, width === "long", digits);
  if (symbol[0] === "O") return fallback;
  /** @param {any} tree */
  const find = (tree) =>
    (zone === "UTC" ? "Etc/UTC" : zone).split("/").reduce((node, name) => node?.[name], tree);
  const now = new Date(time).toISOString().replace("T", " ");
  const period = find(data("metazones"))
    ?.map((/** @type {Record<string, any>} */ entry) => entry.usesMetazone)
    .find(({ _from = "1970", _to = "9999" }) => _from <= now && now < _to);
  const known = { ...names.metazone?.[period?._mzone]?.[width], ...find(names.zone)?.[width] };
  return (
    (symbol[0] === "v" && known.generic) || known[summer ? "daylight" : "standard"] || fallback
  );
}
