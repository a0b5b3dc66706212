// @ts-check
import { ignore, usvString } from "../idl.js";
import { invalidType, nextTick } from "./common.js";
import timers from "./timers.js";
import { deepEqual } from "./util/equal.js";
import { format, inspect } from "./util/inspect.js";
import types from "./util/types.js";

/** @param {any} run @returns {Function} */
function promisify(run) {
  if (typeof run !== "function") throw invalidType("a function");
  if (run === setTimeout) return timers.promises.setTimeout;
  return (
    run[promisify.custom] ??
    /** @this {unknown} */ function (/** @type {any[]} */ ...args) {
      return new Promise((resolve, reject) =>
        run.call(this, ...args, (/** @type {unknown} */ error, /** @type {unknown} */ value) =>
          error ? reject(error) : resolve(value),
        ),
      );
    }
  );
}
promisify.custom = Symbol.for("nodejs.util.promisify.custom");

/** @param {Function} run */
function callbackify(run) {
  return /** @this {unknown} */ function (/** @type {any[]} */ ...args) {
    const callback = args.pop();
    run.apply(this, args).then(nextTick.bind(null, callback, null), nextTick.bind(null, callback));
  };
}

export default {
  TextEncoder,
  TextDecoder,
  format,
  inspect,
  types,
  promisify,
  callbackify,
  isArray: Array.isArray,
  toUSVString: usvString,
  _extend: Object.assign,
  debuglog: () => ignore,
  /** @param {Function} run */
  deprecate: (run) => run,
  /** @param {unknown} _style @param {string} text */
  styleText: (_style, text) => text, // the log is not a terminal
  /** @param {string} text */
  stripVTControlCharacters: (text) => text.replace(/\p{Cc}(?<!\s)\[[\d;?]*[a-zA-Z]/gu, ""),
  /** @param {unknown} _options @param {any[]} args */
  formatWithOptions: (_options, ...args) => format(...args),
  /** @param {unknown} a @param {unknown} b */
  isDeepStrictEqual: (a, b) => deepEqual(a, b, true),
  /** @param {any} type @param {Function} base */
  inherits(type, base) {
    type.super_ = base;
    Object.setPrototypeOf(type.prototype, base.prototype);
  },
};
