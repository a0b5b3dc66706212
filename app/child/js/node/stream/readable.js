// @ts-check
import { Buffer, output, toBytes } from "../buffer.js";
import { callable, coded, nextTick } from "../common.js";
import { StringDecoder } from "../string_decoder.js";
import { constructed, Destroyable, destroyIfDone, finished, newSide, reflect } from "./base.js";

/** Asks the source for more, unless enough is buffered. @param {any} stream */
function fill(stream) {
  const state = stream._readableState;
  if (state.reading || state.ended || stream.destroyed || !stream._life.constructed) return;
  if (state.length > 0 && state.length >= state.highWaterMark) return;
  state.reading = state.sync = true;
  try {
    stream._read(state.highWaterMark);
  } catch (error) {
    stream.destroy(error);
  }
  state.sync = false;
}

/** Delivers what is buffered, in a later microtask. @param {any} stream */
function schedule(stream) {
  const state = stream._readableState;
  if (state.scheduled) return;
  state.scheduled = true;
  nextTick(() => {
    state.scheduled = false;
    if (stream.destroyed || state.endEmitted) return;
    if (state.length > 0 || state.ended) stream.emit("readable");
    while (state.flowing && stream.read() !== null);
    fill(stream);
  });
}

/** @param {Record<string, any>} state @param {number} [size] */
function take(state, size) {
  if (state.objectMode) {
    state.length--;
    return state.buffer.shift();
  }
  const count = Math.min(size ?? (state.flowing ? state.buffer[0].length : Infinity), state.length);
  if (state.buffer[0].length < count)
    state.buffer = [state.decoder ? state.buffer.join("") : Buffer.concat(state.buffer)];
  const first = state.buffer.shift();
  state.length -= count;
  if (first.length === count) return first;
  state.buffer.unshift(first.slice(count));
  return first.slice(0, count);
}

/** @param {Record<string, any>} state @param {any} chunk */
function store(state, chunk, method = "push") {
  const size = state.objectMode ? 1 : chunk?.length;
  if (!size) return;
  state.buffer[method](chunk);
  state.length += size;
}

/** @param {Record<string, any>} state @param {unknown} chunk @param {string} [encoding] */
function convert(state, chunk, encoding) {
  if (state.objectMode || chunk === undefined) return chunk;
  const bytes = output(toBytes(chunk, encoding === "buffer" ? "" : encoding));
  return state.decoder?.write(bytes) ?? bytes;
}

/** @param {any} stream */
function end(stream) {
  const state = stream._readableState;
  if (state.endEmitted || state.length > 0 || stream.errored || stream._life.closed) return;
  state.endEmitted = true;
  state.readable = false;
  stream.emit("end");
  if (stream.allowHalfOpen === false) stream.end();
  destroyIfDone(stream);
}

/** @type {any} */
export const Readable = callable(
  class Readable extends Destroyable {
    _read() {
      throw coded("ERR_METHOD_NOT_IMPLEMENTED", "The _read() method is not implemented");
    }
    /** @param {unknown} chunk @param {string} [encoding] */
    push(chunk, encoding) {
      const state = this._readableState;
      state.reading = false;
      if (chunk === null) {
        const rest = state.decoder?.end();
        if (rest) store(state, rest);
        state.ended = true;
      } else if (state.ended) {
        this.destroy(coded("ERR_STREAM_PUSH_AFTER_EOF", "stream.push() after EOF"));
      } else if (!this.destroyed) {
        store(state, convert(state, chunk, encoding));
        if (state.flowing && !state.sync && state.buffer.length === 1)
          this.emit("data", take(state));
      }
      schedule(this);
      return !state.ended && (state.length < state.highWaterMark || state.length === 0);
    }
    /** @param {unknown} chunk @param {string} [encoding] */
    unshift(chunk, encoding) {
      store(this._readableState, convert(this._readableState, chunk, encoding), "unshift");
      schedule(this);
    }
    /** @param {number} [size] */
    read(size) {
      const state = this._readableState;
      if (this.destroyed) return null;
      const needed = state.objectMode ? 1 : size || 1;
      state.highWaterMark = Math.max(state.highWaterMark, size ?? 0);
      if (state.length < needed) fill(this);
      const ready = size !== 0 && state.length >= (state.ended ? 1 : needed);
      const chunk = ready ? take(state, size) : null;
      if (ready) {
        this.emit("data", chunk);
        fill(this);
      }
      if (state.ended && state.length === 0) nextTick(end, this);
      return chunk;
    }
    /** @param {string} name @param {Function} listener */
    on(name, listener) {
      super.on(name, listener);
      if (name === "data" && !this.isPaused()) this.resume();
      if (name === "readable") {
        this._readableState.flowing = false;
        schedule(this);
      }
      return this;
    }
    /** @param {string} name @param {Function} listener */
    addListener(name, listener) {
      return this.on(name, listener);
    }
    isPaused() {
      return this._readableState.flowing === false;
    }
    pause() {
      if (!this.isPaused()) {
        this._readableState.flowing = false;
        this.emit("pause");
      }
      return this;
    }
    resume() {
      if (!this._readableState.flowing) nextTick(() => this.emit("resume"));
      this._readableState.flowing = this.listenerCount("readable") === 0;
      schedule(this);
      return this;
    }
    /** @param {string} encoding */
    setEncoding(encoding) {
      const state = this._readableState;
      const decoder = new StringDecoder(encoding);
      Object.assign(state, { decoder, encoding: decoder.encoding, length: 0 });
      for (const chunk of state.buffer.splice(0)) store(state, decoder.write(chunk));
      return this;
    }
    /** @param {unknown} [only] */
    unpipe(only) {
      for (const [target, detach] of this._pipes ?? []) if (!only || only === target) detach();
      return this._pipes?.size ? this : this.pause();
    }
    async *[Symbol.asyncIterator]() {
      let waiting = Promise.withResolvers();
      /** @type {unknown[]} */
      const outcome = [];
      this.on("readable", () => waiting.resolve(null));
      finished(this, { writable: false }, (/** @type {unknown} */ error) =>
        waiting.resolve(outcome.push(error)),
      );
      try {
        while (outcome.length === 0) {
          waiting = Promise.withResolvers();
          const chunk = this.read();
          if (chunk === null) await waiting.promise;
          else yield chunk;
        }
        if (outcome[0]) throw outcome[0];
      } finally {
        if (!this.readableEnded) this.destroy();
      }
    }
    async toArray() {
      const all = [];
      for await (const chunk of this) all.push(chunk);
      return all;
    }
    /** @param {Function} visit */
    async forEach(visit) {
      for await (const chunk of this) await visit(chunk);
    }
    /** @param {Function} expand */
    flatMap(expand) {
      return from(
        (async function* (/** @type {any} */ source) {
          for await (const chunk of source) yield* await expand(chunk);
        })(this),
      );
    }
    /** @param {Function} change */
    map(change) {
      return this.flatMap(async (/** @type {unknown} */ chunk) => [await change(chunk)]);
    }
    /** @param {Function} keep */
    filter(keep) {
      return this.flatMap(async (/** @type {unknown} */ chunk) =>
        (await keep(chunk)) ? [chunk] : [],
      );
    }
  },
  (/** @type {Record<string, any>} */ self, /** @type {Record<string, any>} */ options) => {
    self._readableState = {
      ...newSide(self, "readable", options ?? {}),
      readable: true,
      flowing: null,
      endEmitted: false,
      sync: true,
      encoding: null,
    };
    if (options?.encoding) self.setEncoding(options.encoding);
    if (self._construct) self.once(constructed, () => schedule(self));
  },
);
reflect(Readable, "_readableState", {
  readable: "readable",
  readableEnded: "endEmitted",
  readableFlowing: "flowing",
  readableLength: "length",
  readableEncoding: "encoding",
  readableObjectMode: "objectMode",
  readableHighWaterMark: "highWaterMark",
});

/** @param {any} source @param {Record<string, any>} [options] @returns {any} */
function from(source, options) {
  const iterator = (async function* () {
    yield* typeof source === "string" || Buffer.isBuffer(source) ? [source] : source;
  })();
  const stream = new Readable({
    objectMode: true,
    highWaterMark: 1,
    ...options,
    read() {
      iterator
        .next()
        .then(({ done, value }) => stream.push(done ? null : value))
        .catch((error) => stream.destroy(error));
    },
    /** @param {unknown} error @param {Function} callback */
    destroy(error, callback) {
      iterator.return().catch(reportError);
      callback(error);
    },
  });
  return stream;
}

Object.assign(Readable, {
  from,
  toWeb: Reflect.get(ReadableStream, "from"),
  /** @param {unknown} source @param {Record<string, any>} [options] */
  fromWeb: (source, options) => from(source, { objectMode: false, ...options }),
});
