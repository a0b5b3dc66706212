// @ts-check
// Small globals of workerd.

import { onAbort } from "../events.js";

export const scheduler = {
  /** @param {number} delay @param {{signal?: AbortSignal}} [options] */
  wait: (delay, options) =>
    new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, delay);
      onAbort(options?.signal, (/** @type {unknown} */ reason) => {
        clearTimeout(timer);
        reject(reason);
      });
    }),
};

export class ErrorEvent extends Event {
  /** @param {string} type @param {ErrorEventInit} [init] */
  constructor(type, init) {
    super(type, init);
    const { message = "", filename = "", lineno = 0, colno = 0, error } = init ?? {};
    Object.assign(this, { message, filename, lineno, colno, error });
  }
}

/** Can be set up while a module loads, so that only the routes that use it fail. */
export class HTMLRewriter {
  on() {
    return this;
  }
  onDocument() {
    return this;
  }
  transform() {
    throw new TypeError("HTMLRewriter is not supported");
  }
}

export function WebSocketPair() {
  throw new TypeError("WebSocketPair is not supported");
}
