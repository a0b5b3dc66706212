// @ts-check
import { output, toBytes } from "../buffer.js";
import { callable, coded, nextTick } from "../common.js";
import { constructed, Destroyable, destroyIfDone, finished, newSide, reflect } from "./base.js";

/** Passes buffered chunks to the sink, one at a time. @param {any} stream */
function advance(stream) {
  const state = stream._writableState;
  while (!state.writing && !state.corked && !stream.destroyed && stream._life.constructed) {
    if (state.buffer.length === 0) return nextTick(settle, stream);
    const { chunk, encoding, size, callback } = state.buffer.shift();
    let returned = false;
    state.writing = true;
    stream._write(chunk, encoding, (/** @type {unknown} */ error) => {
      state.writing = false;
      state.length -= size;
      if (callback) nextTick(callback, error ?? null);
      if (error) stream.destroy(error);
      else if (returned) advance(stream);
    });
    returned = true;
  }
}

/** Emits drain or finish if nothing is left to write. @param {any} stream */
function settle(stream) {
  const state = stream._writableState;
  if (state.writing || state.buffer.length > 0 || state.finalCalled || stream.destroyed) return;
  const { needDrain } = state;
  state.needDrain = false;
  if (!state.ended) return needDrain && stream.emit("drain");
  state.finalCalled = true;
  /** @param {unknown} [error] */
  const done = (error) => {
    if (error) return stream.destroy(error);
    stream.emit("prefinish");
    nextTick(() => {
      if (stream.destroyed) return;
      state.finished = true;
      stream.emit("finish");
      destroyIfDone(stream);
    });
  };
  try {
    if (stream._final) stream._final(done);
    else done();
  } catch (error) {
    done(error);
  }
}

/** @param {Record<string, any>} self @param {Record<string, any>} [options] */
export function initializeWritable(self, options) {
  const { decodeStrings = true, defaultEncoding = "utf8" } = options ?? {};
  self._writableState = {
    ...newSide(self, "writable", options ?? {}),
    decodeStrings,
    defaultEncoding,
    writable: true,
    finished: false,
    needDrain: false,
    corked: 0,
  };
  if (self._construct) self.once(constructed, () => advance(self));
}

/** @type {any} */
export const Writable = callable(
  class Writable extends Destroyable {
    /** @param {unknown} chunk @param {string} encoding @param {Function} callback */
    _write(chunk, encoding, callback) {
      if (!this._writev)
        throw coded("ERR_METHOD_NOT_IMPLEMENTED", "The _write() method is not implemented");
      this._writev([{ chunk, encoding }], callback);
    }
    /** @param {any} chunk @param {any[]} rest */
    write(chunk, ...rest) {
      const state = this._writableState;
      const callback = rest.find((arg) => typeof arg === "function");
      let encoding = typeof rest[0] === "string" ? rest[0] : state.defaultEncoding;
      if (chunk === null) throw coded("ERR_STREAM_NULL_VALUES", "cannot write null", TypeError);
      if (state.ended || this.destroyed) {
        const error = coded(
          state.ended ? "ERR_STREAM_WRITE_AFTER_END" : "ERR_STREAM_DESTROYED",
          "write after end",
        );
        if (callback) nextTick(callback, error);
        this.destroy(error);
        return false;
      }
      if (!state.objectMode && (state.decodeStrings || typeof chunk !== "string"))
        [chunk, encoding] = [output(toBytes(chunk, encoding)), "buffer"];
      const size = state.objectMode ? 1 : chunk.length;
      state.length += size;
      state.buffer.push({ chunk, encoding, size, callback });
      advance(this);
      const full = state.length > 0 && state.length >= state.highWaterMark;
      state.needDrain ||= full;
      return !full && !this.destroyed;
    }
    /** @param {any[]} args */
    end(...args) {
      const callback = args.find((arg) => typeof arg === "function");
      const [chunk = null, encoding] = args.map((arg) => (arg === callback ? undefined : arg));
      if (chunk !== null) this.write(chunk, encoding);
      if (callback) finished(this, { readable: false }, callback);
      Object.assign(this._writableState, { ended: true, writable: false, corked: 0 });
      advance(this);
      return this;
    }
    cork() {
      this._writableState.corked++;
    }
    uncork() {
      if (this._writableState.corked > 0) this._writableState.corked--;
      advance(this);
    }
    /** @param {string} encoding */
    setDefaultEncoding(encoding) {
      this._writableState.defaultEncoding = encoding;
      return this;
    }
  },
  initializeWritable,
);
reflect(Writable, "_writableState", {
  writable: "writable",
  writableEnded: "ended",
  writableFinished: "finished",
  writableLength: "length",
  writableNeedDrain: "needDrain",
  writableObjectMode: "objectMode",
  writableHighWaterMark: "highWaterMark",
});

// A Duplex counts as a Writable, although it inherits from Readable.
Object.defineProperty(Writable, Symbol.hasInstance, {
  /** @param {any} object */
  value(object) {
    return (
      Function.prototype[Symbol.hasInstance].call(this, object) ||
      (this === Writable && !!object?._life && !!object._writableState)
    );
  },
});

Object.assign(Writable, {
  /** @param {any} target @param {Record<string, any>} [options] */
  fromWeb(target, options) {
    const writer = target.getWriter();
    return new Writable({
      ...options,
      /** @param {unknown} chunk @param {string} _encoding @param {Function} done */
      write: (chunk, _encoding, done) => writer.write(chunk).then(() => done(), done),
      /** @param {Function} done */
      final: (done) => writer.close().then(() => done(), done),
      /** @param {unknown} error @param {Function} done */
      destroy: (error, done) => writer.abort(error).then(() => done(error), done),
    });
  },
  /** @param {any} stream */
  toWeb(stream) {
    /** @param {string} method @param {any[]} args @returns {any} */
    const call = (method, ...args) =>
      new Promise((resolve, reject) =>
        stream[method](...args, (/** @type {unknown} */ error) =>
          error ? reject(error) : resolve(null),
        ),
      );
    return new WritableStream({
      start: (controller) =>
        void stream.on("error", (/** @type {unknown} */ error) => controller.error(error)),
      write: (chunk) => call("write", chunk),
      close: () => call("end"),
      abort: (reason) => void stream.destroy(reason),
    });
  },
});
