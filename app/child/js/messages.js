// @ts-check
// Events with a payload, and message channels within the isolate.

export class CustomEvent extends Event {
  /** @param {string} type @param {CustomEventInit} [init] */
  constructor(type, init) {
    super(type, init);
    this.detail = init?.detail ?? null;
  }
}

export class MessageEvent extends Event {
  /** @param {string} type @param {MessageEventInit} [init] */
  constructor(type, init) {
    super(type, init);
    this.data = init?.data ?? null;
    this.origin = init?.origin ?? "";
    this.lastEventId = init?.lastEventId ?? "";
  }
}

/** @type {WeakMap<MessagePort, MessagePort>} */
const peers = new WeakMap();

export class MessagePort extends EventTarget {
  /** @type {Function | null} */
  #handler = null;
  /** @type {PromiseWithResolvers<void>} */
  #started = Promise.withResolvers();

  constructor() {
    super();
    this.addEventListener("message", (event) => this.#handler?.(event));
  }

  get onmessage() {
    return this.#handler;
  }
  set onmessage(handler) {
    this.#handler = handler;
    this.start();
  }
  start() {
    this.#started.resolve();
  }
  close() {
    peers.delete(peers.get(this) ?? this);
    peers.delete(this);
  }

  /** @param {unknown} message */
  postMessage(message) {
    const event = new MessageEvent("message", { data: structuredClone(message) });
    const peer = peers.get(this);
    if (peer) peer.#started.promise.then(() => setTimeout(() => peer.dispatchEvent(event)));
  }
}

export class MessageChannel {
  port1 = new MessagePort();
  port2 = new MessagePort();

  constructor() {
    peers.set(this.port1, this.port2).set(this.port2, this.port1);
  }
}

/** Exists because clients such as Supabase's look for it even if they never connect. */
export function WebSocket() {
  throw new TypeError("WebSocket is not supported in Trivet's applications");
}
