// @ts-check
import { context, runIn, track } from "../context.js";

track();

class AsyncResource {
  #context = context();

  /** @param {Function} run @param {string} [_type] @param {unknown} [self] */
  static bind(run, _type, self) {
    return new AsyncResource().bind(run, self);
  }
  /** @param {Function} run @param {unknown} self @param {any[]} args */
  runInAsyncScope(run, self, ...args) {
    return runIn(this.#context, run, self, args);
  }
  emitDestroy() {
    return this;
  }
  /** @param {Function} run @param {unknown} [self] */
  bind(run, self) {
    const captured = this.#context;
    return /** @this {unknown} @param {unknown[]} args */ function (...args) {
      return runIn(captured, run, self ?? this, args);
    };
  }
}

class AsyncLocalStorage {
  #default;

  /** @param {Record<string, any>} [options] */
  constructor(options) {
    this.#default = options?.defaultValue;
  }
  /** @param {Function} run */
  static bind(run) {
    return AsyncResource.bind(run);
  }
  static snapshot() {
    return AsyncResource.bind((/** @type {Function} */ run, /** @type {any[]} */ ...args) =>
      run(...args),
    );
  }
  getStore() {
    const stores = context();
    return stores?.has(this) ? stores.get(this) : this.#default;
  }
  /** @param {unknown} store @param {Function} run @param {any[]} args */
  run(store, run, ...args) {
    return runIn(new Map(context()).set(this, store), run, undefined, args);
  }
  /** @param {Function} run @param {any[]} args */
  exit(run, ...args) {
    return this.run(undefined, run, ...args);
  }
  /** @param {unknown} store */
  enterWith(store) {
    context(new Map(context()).set(this, store));
  }
  disable() {
    context()?.delete(this);
  }
}

export default { AsyncLocalStorage, AsyncResource };
