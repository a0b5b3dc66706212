// @ts-check
import { callable } from "./common.js";
import { addAbortSignal, finished, Stream } from "./stream/base.js";
import { Readable } from "./stream/readable.js";
import { initializeWritable, Writable } from "./stream/writable.js";

/** @type {any} */
const Duplex = callable(
  class Duplex extends Readable {
    /** @param {unknown} stream */
    static toWeb(stream) {
      return { readable: Readable.toWeb(stream), writable: Writable.toWeb(stream) };
    }
  },
  (/** @type {Record<string, any>} */ self, /** @type {Record<string, any>} */ options) => {
    Readable.call(self, options);
    initializeWritable(self, options);
    self.allowHalfOpen = options?.allowHalfOpen !== false;
  },
);
const { constructor: _, ...writing } = Object.getOwnPropertyDescriptors(Writable.prototype);
Object.defineProperties(Duplex.prototype, writing);

/** @param {any} stream @param {Function} callback */
function flush(stream, callback) {
  /** @param {unknown} [error] @param {unknown} data */
  const done = (error, data = null) => {
    if (error) return callback(error);
    if (data !== null) stream.push(data);
    stream.push(null);
    callback();
  };
  if (stream._flush) stream._flush(done);
  else done();
}

/** @type {any} */
export const Transform = callable(
  class Transform extends Duplex {
    /** @param {unknown} chunk @param {string} encoding @param {Function} callback */
    _write(chunk, encoding, callback) {
      this._transform(chunk, encoding, (/** @type {unknown} */ error, data = null) => {
        if (error) return callback(error);
        if (data !== null) this.push(data);
        const { length, highWaterMark, reading, ended } = this._readableState;
        if (this.writableEnded || ended || reading || length < highWaterMark) callback();
        else this._resumeWriting = callback;
      });
    }
    _read() {
      const resume = this._resumeWriting;
      this._resumeWriting = undefined;
      resume?.();
    }
    /** @param {Function} callback */
    _final(callback) {
      flush(this, callback);
    }
  },
  (/** @type {Record<string, any>} */ self, /** @type {Record<string, any>} */ options) => {
    Duplex.call(self, options);
    self._readableState.sync = false;
    if (self._final !== Transform.prototype._final)
      self.once("prefinish", () =>
        flush(self, (/** @type {unknown} */ error) => error && self.destroy(error)),
      );
  },
);

const PassThrough = callable(
  class PassThrough extends Transform {
    /** @param {unknown} chunk @param {string} _encoding @param {Function} callback */
    _transform(chunk, _encoding, callback) {
      callback(null, chunk);
    }
  },
  (/** @type {Record<string, any>} */ self, /** @type {Record<string, any>} */ options) =>
    Transform.call(self, options),
);

/** Connects a stage of a pipeline to the previous one. Returns a stream or a promise. @param {any} previous @param {any} stage */
function connect(previous, stage) {
  if (previous && typeof stage !== "function") {
    if (stage.readable instanceof ReadableStream)
      return Readable.from(Readable.toWeb(previous).pipeThrough(stage));
    return previous.pipe(stage instanceof WritableStream ? Writable.fromWeb(stage) : stage);
  }
  const result = typeof stage === "function" ? stage(previous) : stage;
  return result.pipe || result.then ? result : Readable.from(result);
}

/** @param {any[]} args */
function pipeline(...args) {
  let callback = args.pop();
  /** @type {any[]} */
  const streams = [];
  /** @param {unknown} error @param {unknown} [value] */
  const done = (error, value) => {
    if (error) for (const stream of streams) stream.destroy?.(error);
    const report = callback;
    callback = undefined;
    report?.(error, value);
  };
  for (const stage of args.length === 1 ? args[0] : args)
    streams.push(connect(streams.at(-1), stage));
  const last = streams.at(-1);
  for (const stream of streams.slice(0, -1))
    finished(stream, { writable: false }, (/** @type {unknown} */ error) => error && done(error));
  if (last.then) last.then(done.bind(null, undefined), done);
  else finished(last.write ? last : last.resume(), { readable: !last.write }, done);
  return last;
}

/** @param {Function} run */
const promised = (run) =>
  new Promise((resolve, reject) =>
    run((/** @type {unknown} */ error, /** @type {unknown} */ value) =>
      error ? reject(error) : resolve(value),
    ),
  );

const promises = {
  /** @param {unknown} stream @param {Record<string, any>} [options] */
  finished: (stream, options) => promised(finished.bind(null, stream, options)),
  /** @param {any[]} args */
  pipeline(...args) {
    const signal = args.at(-1).constructor === Object ? args.pop().signal : undefined;
    return promised((/** @type {Function} */ done) =>
      addAbortSignal(signal, pipeline(...args, done)),
    );
  },
};

export default Object.assign(Stream, {
  Stream,
  Readable,
  Writable,
  Duplex,
  Transform,
  PassThrough,
  pipeline,
  finished,
  addAbortSignal,
  promises,
  /** @param {Record<string, any>} stream */
  isReadable: (stream) => !!stream.readable,
  /** @param {Record<string, any>} stream */
  isErrored: (stream) => !!stream.errored,
});
