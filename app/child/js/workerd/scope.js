// @ts-check
// Gives a Workers project the global scope of workerd. Other applications never load this file, so
// the libraries in those that are deployed keep detecting the same platform.

import { requestState } from "../fetch.js";
import { expose, mode } from "../idl.js";
import { defineLazily } from "../lazy.js";

mode.workerd = true;

defineLazily(globalThis, "workerd/urlpattern.js", "URLPattern");
defineLazily(globalThis, "workerd/streams.js", "IdentityTransformStream", "FixedLengthStream");
defineLazily(
  globalThis,
  "workerd/globals.js",
  "scheduler",
  "ErrorEvent",
  "HTMLRewriter",
  "WebSocketPair",
);

/** @type {Record<number, string>} */
const tlsVersions = { 771: "TLSv1.2", 772: "TLSv1.3" };

Object.defineProperty(Request.prototype, "cf", {
  configurable: true,
  get() {
    const state = requestState(this);
    // Cloudflare writes XX for an unknown country. Projects store it and the colo unchecked.
    state.cf ??= state.protocol && {
      httpProtocol: state.protocol.replace("2.0", "2"),
      tlsVersion: tlsVersions[state.tls] ?? "",
      country: "XX",
      colo: "",
    };
    return state.cf;
  },
  set(value) {
    requestState(this).cf = value;
  },
});

Object.defineProperty(Headers.prototype, "getAll", {
  configurable: true,
  writable: true,
  /** @this {Headers} @param {string} name */
  value(name) {
    if (!/^set-cookie$/i.test(name)) throw new TypeError("getAll takes only Set-Cookie; use get");
    return this.getSetCookie();
  },
});

/** @typedef {{waitUntil(promise: unknown): void}} Context */

class ExtendableEvent extends Event {
  #context;

  /** @param {string} type @param {Context} context @param {object} members */
  constructor(type, context, members) {
    super(type);
    this.#context = context;
    Object.assign(this, members);
  }

  /** @param {unknown} promise */
  waitUntil(promise) {
    this.#context.waitUntil(promise);
  }
}

/** @type {WeakMap<Event, unknown>} */
const responses = new WeakMap();

class FetchEvent extends ExtendableEvent {
  /** @param {unknown} response */
  respondWith(response) {
    if (responses.has(this)) throw new TypeError("respondWith has been called already");
    responses.set(this, response);
  }

  passThroughOnException() {} // there is no origin server to pass to
}

/** @type {Record<string, (argument: any, context: Context) => Event>} */
const eventFor = {
  fetch: (request, context) => new FetchEvent("fetch", context, { request }),
  scheduled: (run, context) => new ExtendableEvent("scheduled", context, run),
  email: (message, context) => new ExtendableEvent("email", context, { message }),
};

/** Unlike other listeners, these fail their event if they throw. @type {Map<string, Set<any>>} */
const handlers = new Map(Object.keys(eventFor).map((type) => [type, new Set()]));
const others = new EventTarget();

expose({
  ExtendableEvent,
  FetchEvent,
  /** @param {string} type @param {any} listener @param {any} options */
  addEventListener(type, listener, options) {
    handlers.get(type)?.add(listener);
    others.addEventListener(type, listener, options);
  },
  /** @param {string} type @param {any} listener */
  removeEventListener(type, listener) {
    handlers.get(type)?.delete(listener);
    others.removeEventListener(type, listener);
  },
  dispatchEvent: others.dispatchEvent.bind(others),
});

/** Calls listeners until one responds. @param {Set<any>} listeners @param {Event} event */
function notify(listeners, event) {
  const results = [];
  for (const listener of listeners) {
    results.push(listener.call ? listener(event) : listener.handleEvent(event));
    if (responses.has(event)) return responses.get(event);
  }
  return Promise.all(results);
}

/** Returns what a script would export if it were a module. */
export function listeningHandlers() {
  /** @type {Record<string, (argument: unknown, env: unknown, context: Context) => unknown>} */
  const exported = {};
  for (const [type, listeners] of handlers) {
    if (listeners.size === 0) continue;
    exported[type] = (argument, _, context) => notify(listeners, eventFor[type](argument, context));
  }
  return exported;
}

/**
 * Makes the configured members of env global, where a script expects them.
 * @param {Record<string, unknown>} env
 * @param {{variables: object, bindings?: {name: string}[]}} setup
 */
export function exposeBindings(env, { variables, bindings = [] }) {
  for (const name of [...Object.keys(variables), ...bindings.map((binding) => binding.name)]) {
    Reflect.set(globalThis, name, env[name]);
  }
}
