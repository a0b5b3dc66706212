// @ts-check
// The streams that only workerd has.

import { announcedLengths } from "../body.js";
import { bytesOf, concat, encode } from "../idl.js";

/** Returns a copy of a chunk's bytes. @param {unknown} chunk */
const copy = (chunk) => (typeof chunk === "string" ? encode(chunk) : bytesOf(chunk).slice());

export class IdentityTransformStream extends TransformStream {
  constructor() {
    super({ transform: (chunk, controller) => controller.enqueue(copy(chunk)) });
  }
}

export class FixedLengthStream extends TransformStream {
  /** @param {number | bigint} length */
  constructor(length) {
    let left = Number(length);
    if (!Number.isSafeInteger(left) || left < 0) throw new TypeError("invalid length of a stream");
    super({
      transform(chunk, controller) {
        const bytes = copy(chunk);
        left -= bytes.length;
        if (left < 0) throw new TypeError(`the stream has more than ${length} bytes`);
        controller.enqueue(bytes);
      },
      flush() {
        if (left > 0) throw new TypeError(`the stream has fewer than ${length} bytes`);
      },
    });
    announcedLengths.set(this.readable, left);
  }
}

export class DigestStream extends WritableStream {
  bytesWritten = 0n;

  /** @param {AlgorithmIdentifier} algorithm */
  constructor(algorithm) {
    /** @type {Uint8Array[]} */
    const chunks = [];
    const { promise, resolve, reject } = Promise.withResolvers();
    super({
      write: (chunk) => {
        const bytes = copy(chunk);
        chunks.push(bytes);
        this.bytesWritten += BigInt(bytes.length);
      },
      close: () => resolve(crypto.subtle.digest(algorithm, concat(chunks.splice(0)))),
      abort: reject,
    });
    this.digest = promise;
  }
}
