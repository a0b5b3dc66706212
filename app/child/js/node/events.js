// @ts-check
import { onAbort } from "../events.js";
import { aborted, callable, coded, invalidType } from "./common.js";

const errorMonitor = Symbol("events.errorMonitor");

/** Returns the listeners of an event. The list is never changed in place. @param {any} emitter @param {any} name @returns {any[]} */
const listOf = (emitter, name) => emitter._events?.[name] ?? [];

/** @param {any} emitter @param {any} name @param {any} listener @param {boolean} first */
function add(emitter, name, listener, first) {
  if (typeof listener !== "function") throw invalidType("a function");
  emitter._events ??= Object.create(null);
  if (emitter._events.newListener) emitter.emit("newListener", name, listener.listener ?? listener);
  emitter._events[name] = listOf(emitter, name).toSpliced(first ? 0 : Infinity, 0, listener);
  return emitter;
}

/** @param {any} emitter @param {any} name @param {Function} listener */
function single(emitter, name, listener) {
  let fired = false;
  /** @param {any[]} args */
  const wrapper = (...args) => {
    if (fired) return;
    fired = true;
    emitter.removeListener(name, wrapper);
    return listener.apply(emitter, args);
  };
  return Object.assign(wrapper, { listener });
}

/** @type {any} */
export const EventEmitter = callable(
  class EventEmitter {
    /** @type {any} */
    _events;

    /** @param {string} name @param {Function} listener */
    on(name, listener) {
      return add(this, name, listener, false);
    }
    /** @param {string} name @param {Function} listener */
    prependListener(name, listener) {
      return add(this, name, listener, true);
    }
    /** @param {string} name @param {Function} listener */
    once(name, listener) {
      this.on(name, single(this, name, listener));
      return this;
    }
    /** @param {string} name @param {Function} listener */
    prependOnceListener(name, listener) {
      return this.prependListener(name, single(this, name, listener));
    }
    /** @param {any} name @param {any} listener */
    removeListener(name, listener) {
      const list = listOf(this, name);
      const index = list.findLastIndex(
        (item) => item === listener || (listener && item.listener === listener),
      );
      if (index < 0) return this;
      if (list.length === 1) delete this._events[name];
      else this._events[name] = list.toSpliced(index, 1);
      if (this._events.removeListener)
        this.emit("removeListener", name, listener.listener ?? listener);
      return this;
    }
    /** @param {string} [only] */
    removeAllListeners(only) {
      for (const name of only === undefined ? this.eventNames() : [only]) {
        for (const listener of listOf(this, name).toReversed()) this.removeListener(name, listener);
      }
      return this;
    }
    /** @param {any} name @param {any[]} args */
    emit(name, ...args) {
      const list = listOf(this, name);
      if (name === "error") {
        for (const monitor of listOf(this, errorMonitor)) monitor.apply(this, args);
        if (list.length === 0)
          throw args[0] instanceof Error
            ? args[0]
            : coded("ERR_UNHANDLED_ERROR", `Unhandled error. (${args[0]})`);
      }
      for (const listener of list) listener.apply(this, args);
      return list.length > 0;
    }
    /** @param {string} name */
    listeners(name) {
      return listOf(this, name).map((item) => item.listener ?? item);
    }
    /** @param {string} name */
    rawListeners(name) {
      return [...listOf(this, name)];
    }
    /** @param {string} name */
    listenerCount(name) {
      return listOf(this, name).length;
    }
    eventNames() {
      return Reflect.ownKeys(this._events ?? {});
    }
    /** @param {number} count */
    setMaxListeners(count) {
      this._maxListeners = count;
      return this;
    }
    getMaxListeners() {
      return this._maxListeners ?? 10;
    }
  },
  (/** @type {Record<string, any>} */ self) => {
    if (!Object.hasOwn(self, "_events")) self._events = Object.create(null);
  },
);
EventEmitter.prototype.addListener = EventEmitter.prototype.on;
EventEmitter.prototype.off = EventEmitter.prototype.removeListener;

/** Adds listeners to an emitter or an event target, and returns a function that removes them. @param {any} source @param {any} listeners */
export function listen(source, listeners) {
  /** @param {Function} method */
  const each = (method) => {
    for (const name of Reflect.ownKeys(listeners)) method.call(source, name, listeners[name]);
  };
  each(source.on ?? source.addEventListener);
  return () => each(source.removeListener ?? source.removeEventListener);
}

/** @param {any} source @param {string} name @param {Record<string, any>} [options] */
function once(source, name, options) {
  const { promise, resolve, reject } = Promise.withResolvers();
  onAbort(options?.signal, (/** @type {unknown} */ reason) => reject(aborted(reason)));
  return promise.finally(
    listen(source, { error: reject, [name]: (/** @type {any[]} */ ...args) => resolve(args) }),
  );
}

/** @param {any} source @param {string} name @param {Record<string, any>} [options] */
function on(source, name, options) {
  /** @type {{args?: unknown[], error?: unknown}[]} */
  const queue = [];
  let waiting = Promise.withResolvers();
  /** @param {Record<string, any>} item */
  const push = (item) => waiting.resolve(queue.push(item));
  const stop = listen(source, {
    error: (/** @type {unknown} */ error) => push({ error }),
    [name]: (/** @type {any[]} */ ...args) => push({ args }),
  });
  onAbort(options?.signal, (/** @type {unknown} */ reason) => push({ error: aborted(reason) }));
  return (async function* () {
    try {
      while (await waiting.promise) {
        waiting = Promise.withResolvers();
        for (const { args, error } of queue.splice(0)) {
          if (!args) throw error;
          yield args;
        }
      }
    } finally {
      stop();
    }
  })();
}

export default Object.assign(EventEmitter, {
  EventEmitter,
  once,
  on,
  errorMonitor,
  defaultMaxListeners: 10,
  /** @param {any} emitter @param {string} name */
  listenerCount: (emitter, name) => emitter.listenerCount(name),
  /** @param {any} emitter @param {string} name */
  getEventListeners: (emitter, name) => emitter.listeners(name),
  /** @param {number} count @param {any[]} emitters */
  setMaxListeners(count, ...emitters) {
    for (const emitter of emitters) emitter.setMaxListeners?.(count);
  },
});
