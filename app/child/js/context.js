// @ts-check
// The asynchronous context behind AsyncLocalStorage. A job inherits the context in which it was
// queued (see quickjs/context.go). This file makes reactions and timers run in the context in
// which they were registered.

import { isObject, native } from "./idl.js";

const NativePromise = Promise;

/** @typedef {Map<object, unknown> | undefined} Context */
/** Returns the context, and replaces it if given one. @type {(next?: Context) => Context} */
export let context;

/** @param {Context} next @param {Function} run @param {unknown} self @param {unknown[]} args */
export function runIn(next, run, self, args) {
  const previous = context(next);
  try {
    return Reflect.apply(run, self, args);
  } finally {
    context(previous);
  }
}

/** Binds a callback to the current context until the end of its job. @param {any} callback */
export function bind(callback) {
  if (!context || typeof callback !== "function") return callback;
  const captured = context();
  return (/** @type {unknown} */ value) => {
    context(captured);
    return callback(value);
  };
}

/**
 * Constructs the promise that await waits for. It settles in the context of the await.
 * @param {(resolve: (value: unknown) => void, reject: Function) => void} executor
 */
export function Awaited(executor) {
  return new NativePromise((resolve, reject) => {
    executor((value) => {
      if (isObject(value) && "then" in Object(value))
        NativePromise.resolve(value).then(resolve, reject);
      else resolve(value);
    }, reject);
  });
}

/** Starts to track contexts, which makes promises slower. */
export function track() {
  context = native("trackContext");
  const { then } = NativePromise.prototype;
  // biome-ignore lint/suspicious/noThenProperty: this is the method of promises
  Object.defineProperty(NativePromise.prototype, "then", {
    /** @param {unknown} fulfilled @param {unknown} rejected */
    value(fulfilled, rejected) {
      return then.call(this, bind(fulfilled), bind(rejected));
    },
  });
}
