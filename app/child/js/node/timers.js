// @ts-check
import { onAbort } from "../events.js";
import { aborted } from "./common.js";

const { setTimeout, setInterval, clearTimeout } = globalThis;

/** Returns a timer's object. No timer keeps an event alive, so ref and unref change nothing. @param {number} id */
const handle = (id) => ({
  ref() {
    return this;
  },
  unref() {
    return this;
  },
  [Symbol.toPrimitive]: () => id,
});

/** @param {Function} callback @param {any[]} args */
export const setImmediate = (callback, ...args) => handle(setTimeout(callback, 0, ...args));
export const clearImmediate = clearTimeout;

/** @param {number} delay @param {unknown} [value] @param {Record<string, any>} [options] */
const sleep = (delay, value, options) =>
  new Promise((resolve, reject) => {
    setTimeout(resolve, delay, value);
    onAbort(options?.signal, (/** @type {unknown} */ reason) => reject(aborted(reason)));
  });

export default {
  setImmediate,
  clearImmediate,
  clearTimeout,
  clearInterval,
  /** @param {Function} callback @param {any[]} args */
  setTimeout: (callback, ...args) => handle(setTimeout(callback, ...args)),
  /** @param {Function} callback @param {any[]} args */
  setInterval: (callback, ...args) => handle(setInterval(callback, ...args)),
  promises: {
    setTimeout: sleep,
    setImmediate: sleep.bind(null, 0),
    /** @param {number} delay @param {any[]} args */
    async *setInterval(delay, ...args) {
      for (;;) yield sleep(delay, ...args);
    },
  },
};
