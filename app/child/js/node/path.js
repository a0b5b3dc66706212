// @ts-check
// POSIX paths. The working directory is the root.

import { invalidType } from "./common.js";

/** @param {string} path */
function checked(path) {
  if (typeof path !== "string") throw invalidType("a string");
  return path;
}

/** @param {string} path */
const isAbsolute = (path) => checked(path).startsWith("/");

/** @param {string} path */
function segments(path) {
  /** @type {string[]} */
  const kept = [];
  for (const name of checked(path).split("/")) {
    if (name === ".." && kept.length > 0 && kept.at(-1) !== "..") kept.pop();
    else if (name === ".." ? !isAbsolute(path) : name && name !== ".") kept.push(name);
  }
  return kept;
}

/** @param {string} path */
function normalize(path) {
  const clean = (isAbsolute(path) ? "/" : "") + segments(path).join("/") || ".";
  return path.endsWith("/") && clean !== "/" ? `${clean}/` : clean;
}

/** @param {any[]} paths */
const resolve = (...paths) =>
  `/${segments(paths.reduce((base, path) => (isAbsolute(path) ? path : `${base}/${path}`), "/")).join("/")}`;

/** @param {string} path */
function parse(path) {
  const root = isAbsolute(path) ? "/" : "";
  const names = path.replace(/\/+$/, "").split("/");
  const base = names.pop() ?? "";
  const dot = base.lastIndexOf(".");
  const name = dot > 0 && base !== ".." ? base.slice(0, dot) : base;
  return { root, dir: names.join("/") || root, base, ext: base.slice(name.length), name };
}

const path = {
  sep: "/",
  delimiter: ":",
  isAbsolute,
  normalize,
  resolve,
  parse,
  toNamespacedPath: checked,
  /** @param {any[]} paths */
  join: (...paths) => normalize(paths.filter(checked).join("/")),
  /** @param {string} path */
  dirname: (path) => parse(path).dir || ".",
  /** @param {string} path */
  extname: (path) => parse(path).ext,
  /** @param {string} path */
  basename(path, suffix = "") {
    const { base } = parse(path);
    return (base.endsWith(suffix) && base.slice(0, -suffix.length)) || base;
  },
  /** @param {string} from @param {string} to */
  relative(from, to) {
    const [a, b] = [from, to].map((path) => segments(resolve(path)));
    let common = 0;
    while (common < a.length && a[common] === b[common]) common++;
    return [...a.slice(common).fill(".."), ...b.slice(common)].join("/");
  },
  format({ root = "", dir = "", base = "", name = "", ext = "" }) {
    return (dir && dir !== root ? `${dir}/` : root) + (base || name + ext.replace(/^[^.]/, ".$&"));
  },
};

export default Object.assign(path, { posix: path });
