// @ts-check
// The life cycle that readable and writable streams share.

import { onAbort } from "../../events.js";
import { aborted, callable, coded, nextTick } from "../common.js";
import { EventEmitter, listen } from "../events.js";

export const Stream = callable(
  class Stream extends EventEmitter {
    /** @param {any} target @param {Record<string, any>} [options] */
    pipe(target, options) {
      const stopSource = listen(this, {
        /** @param {unknown} chunk */
        data: (chunk) => target.write(chunk) === false && this.pause?.(),
        end: () => {
          if (options?.end !== false) target.end?.();
          detach();
        },
      });
      const stopTarget = listen(target, {
        drain: () =>
          this._pipes
            .keys()
            .some((/** @type {Record<string, any>} */ pipe) => pipe.writableNeedDrain) ||
          this.resume?.(),
        close: () => detach(),
      });
      const detach = () => {
        stopSource();
        stopTarget();
        this._pipes.delete(target);
        target.emit("unpipe", this);
      };
      /** @type {any} */
      this._pipes = (this._pipes ?? new Map()).set(target, detach);
      target.emit("pipe", this);
      if (this.readableEnded && options?.end !== false) nextTick(() => target.end());
      if (this._readableState) this.resume();
      return target;
    }
  },
  (/** @type {Record<string, any>} */ self) => EventEmitter.call(self),
);

/** Returns the state of one side, "readable" or "writable", and initializes what the sides share. @param {any} stream @param {string} side @param {Record<string, any>} options */
export function newSide(stream, side, options) {
  if (!Object.hasOwn(stream, "_life")) initialize(stream, options);
  const objectMode = !!(options.objectMode || options[`${side}ObjectMode`]);
  const highWaterMark =
    options.highWaterMark ?? options[`${side}HighWaterMark`] ?? (objectMode ? 16 : 65536);
  return { objectMode, highWaterMark, buffer: [], length: 0, ended: false };
}

/** @param {any} stream @param {Record<string, any>} options */
function initialize(stream, options) {
  Stream.call(stream);
  for (const name of [
    "read",
    "write",
    "writev",
    "final",
    "destroy",
    "construct",
    "transform",
    "flush",
  ]) {
    if (typeof options[name] === "function") stream[`_${name}`] = options[name];
  }
  const { autoDestroy = true, emitClose = true } = options;
  stream._life = {
    autoDestroy,
    emitClose,
    constructed: !stream._construct,
    destroyed: false,
    closed: false,
    errored: null,
  };
  if (options.signal) nextTick(addAbortSignal, options.signal, stream);
  if (!stream._construct) return;
  nextTick(() =>
    stream._construct((/** @type {unknown} */ error) => {
      if (error) return stream.destroy(error);
      stream._life.constructed = true;
      stream.emit(constructed);
    }),
  );
}

export const constructed = Symbol("constructed");

/** @param {unknown} signal @param {any} stream */
export function addAbortSignal(signal, stream) {
  onAbort(signal, (/** @type {unknown} */ reason) => stream.destroy(aborted(reason)));
  return stream;
}

/** Defines properties that show members of a stream's state. @param {Function} type @param {string} state @param {Record<string, any>} members */
export function reflect(type, state, members) {
  for (const [name, member] of Object.entries(members)) {
    Object.defineProperty(type.prototype, name, {
      configurable: true,
      get() {
        return this[state]?.[member];
      },
      set(value) {
        if (this[state]) this[state][member] = value;
      },
    });
  }
}

export class Destroyable extends Stream {
  /** @param {unknown} [reason] */
  destroy(reason) {
    const life = this._life;
    if (life.destroyed) return this;
    Object.assign(life, { destroyed: true, errored: reason ?? null });
    for (const side of ["readable", "writable"]) if (this[side]) Reflect.set(this, side, false);
    this._destroy(life.errored, (/** @type {unknown} */ error) =>
      nextTick(() => {
        for (const { callback } of this._writableState?.buffer.splice(0) ?? [])
          callback?.(error ?? coded("ERR_STREAM_DESTROYED", "the stream was destroyed"));
        life.closed = true;
        if (error) this.emit("error", error);
        if (life.emitClose) this.emit("close");
      }),
    );
    return this;
  }
  /** @param {unknown} error @param {Function} callback */
  _destroy(error, callback) {
    callback(error);
  }
}
reflect(Destroyable, "_life", { destroyed: "destroyed", closed: "closed", errored: "errored" });

/** @param {any} stream */
export function destroyIfDone(stream) {
  if (
    stream._life.autoDestroy &&
    stream.readableEnded !== false &&
    stream.writableFinished !== false
  )
    stream.destroy();
}

/** Calls back once when a stream has ended or failed. Returns a function that stops listening. @param {any} stream @param {any} options @param {Function} callback */
export function finished(stream, options, callback = options) {
  let reading =
    options?.readable !== false &&
    (stream._readableState ? !stream._readableState.endEmitted : stream.readable);
  let writing =
    options?.writable !== false &&
    (stream._writableState ? !stream._writableState.finished : stream.writable);
  let called = false;
  /** @param {unknown} [error] */
  const report = (error) => {
    if (called || (!error && (reading || writing))) return;
    called = true;
    callback(error);
  };
  const close = () =>
    report(
      stream.errored ??
        (reading || writing ? coded("ERR_STREAM_PREMATURE_CLOSE", "Premature close") : undefined),
    );
  nextTick(stream._life?.closed ? close : report);
  return listen(stream, {
    error: report,
    close,
    end() {
      reading = false;
      report();
    },
    finish() {
      writing = false;
      report();
    },
  });
}
