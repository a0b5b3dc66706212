// @ts-check
// Node's older URL functions, on top of the standard parser.

import path from "./path.js";
import * as querystring from "./querystring.js";

/** @param {string} text */
function parse(text, parseQuery = false) {
  const url = URL.parse(text);
  const [, pathname, search, hash] =
    /^([^?#]*)([^#]*)(.*)/s.exec(url ? url.pathname + url.search + url.hash : text) ?? [];
  const parts = {
    protocol: url?.protocol,
    slashes: url?.href.startsWith(`${url.protocol}//`),
    auth: url && decodeURIComponent(url.username + (url.password && `:${url.password}`)),
    host: url?.host,
    port: url?.port,
    hostname: url?.hostname,
    hash,
    search,
    query: parseQuery ? querystring.parse(search.slice(1)) : search.slice(1),
    pathname,
    path: pathname + search,
    href: url?.href ?? text,
  };
  return Object.fromEntries(Object.entries(parts).map(([name, value]) => [name, value || null]));
}

/** Puts a mark before a component that is not empty. @param {string} mark @param {string} text */
const marked = (mark, text) => (text ? (`${text}`.startsWith(mark) ? text : mark + text) : "");

/** @param {any} url */
function format(url) {
  if (typeof url === "string" || url instanceof URL) return `${url}`;
  const host = url.host ?? (url.hostname ?? "") + marked(":", url.port);
  const auth = url.auth ? `${encodeURIComponent(url.auth).replace("%3A", ":")}@` : "";
  const search = url.search ?? (typeof url.query === "object" && querystring.stringify(url.query));
  return [
    url.protocol?.replace(/:?$/, ":"),
    url.slashes || (host && url.protocol) ? "//" : "",
    auth,
    host,
    marked(host && "/", url.pathname),
    marked("?", search),
    marked("#", url.hash),
  ].join("");
}

export default {
  URL,
  URLSearchParams,
  parse,
  format,
  /** @param {string} from @param {string} to */
  resolve: (from, to) =>
    new URL(to, new URL(from, "relative:///")).href.replace(
      from[0] === "/" || to[0] === "/" ? /^relative:\/\// : /^relative:\/+/,
      "",
    ),
  /** @param {string} name */
  domainToASCII: (name) => URL.parse(`http://${name}`)?.hostname ?? "",
  /** @param {string} url */
  fileURLToPath: (url) => decodeURIComponent(new URL(url).pathname),
  /** @param {string} name */
  pathToFileURL: (name) =>
    new URL(`file://${path.resolve(name).replace(/[%?#]/g, encodeURIComponent)}`),
};
