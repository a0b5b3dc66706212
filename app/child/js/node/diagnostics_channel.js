// @ts-check
import { guarded } from "../loop.js";
import { unsupported } from "./common.js";

class Channel {
  #subscribers = new Set();

  /** @param {string} name */
  constructor(name) {
    this.name = name;
  }
  get hasSubscribers() {
    return this.#subscribers.size > 0;
  }
  /** @param {Function} subscriber */
  subscribe(subscriber) {
    this.#subscribers.add(subscriber);
  }
  /** @param {Function} subscriber */
  unsubscribe(subscriber) {
    return this.#subscribers.delete(subscriber);
  }
  /** @param {unknown} message */
  publish(message) {
    for (const subscriber of this.#subscribers) guarded(() => subscriber(message, this.name));
  }
}

const channels = new Map();

/** @param {string} name */
const channel = (name) => channels.get(name) ?? channels.set(name, new Channel(name)).get(name);
/** @param {Function} run @param {unknown} _message @param {unknown} self @param {any[]} args */
const untraced = (run, _message, self, ...args) => run.apply(self, args);

export default {
  Channel,
  channel,
  /** @param {string} name */
  hasSubscribers: (name) => channel(name).hasSubscribers,
  /** @param {string} name @param {Function} subscriber */
  subscribe: (name, subscriber) => channel(name).subscribe(subscriber),
  /** @param {string} name @param {Function} subscriber */
  unsubscribe: (name, subscriber) => channel(name).unsubscribe(subscriber),
  tracingChannel: () => ({
    hasSubscribers: false,
    traceSync: untraced,
    tracePromise: untraced,
    subscribe: () => unsupported("subscribing to a tracing channel"),
  }),
};
