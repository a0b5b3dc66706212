// @ts-check
// Compression streams. They produce their output when the input ends, so that all their state is
// in the heap, under its limit.

import { bytesOf, concat, native } from "./idl.js";

/** @param {string} format @param {(input: Uint8Array) => ArrayBuffer[]} convert @returns {Transformer} */
function transformer(format, convert) {
  if (!["gzip", "deflate", "deflate-raw"].includes(format)) {
    throw new TypeError(`${format} is not supported; use gzip, deflate or deflate-raw`);
  }
  /** @type {Uint8Array[]} */
  const chunks = [];
  return {
    transform: (chunk) => void chunks.push(bytesOf(chunk).slice()),
    flush(controller) {
      for (const chunk of convert(concat(chunks.splice(0))))
        controller.enqueue(new Uint8Array(chunk));
    },
  };
}

// Programs commonly await their writes before they start to read.
const readable = { highWaterMark: 1 };

export class CompressionStream extends TransformStream {
  /** @param {string} format */
  constructor(format) {
    super(
      transformer(format, (input) => [native("compress", format, input, -1)]),
      {},
      readable,
    );
  }
}

export class DecompressionStream extends TransformStream {
  /** @param {string} format */
  constructor(format) {
    const decompress = transformer(format, (input) => {
      const [chunks, trailing] = native("decompress", format, input);
      if (trailing > 0) throw new TypeError("there are bytes after the compressed data");
      return chunks;
    });
    super(decompress, {}, readable);
  }
}
