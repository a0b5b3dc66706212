// @ts-check
// The streams produce their output when the input ends, like those in ../compression.js.

import { native } from "../idl.js";
import { Buffer, output, toBytes } from "./buffer.js";
import { callable, coded, unsupported, withCallback } from "./common.js";
import { Transform } from "./stream.js";

/** @param {string} format @param {unknown} data @param {Record<string, any>} [options] */
function compress(format, data, options) {
  if (options?.dictionary) unsupported("a dictionary for zlib");
  return output(native("compress", format, toBytes(data), options?.level ?? -1));
}

/** @param {string} format @param {unknown} data @param {Record<string, any>} [options] */
function decompress(format, data, options) {
  const bytes = toBytes(data);
  let content;
  try {
    content = Buffer.concat(
      native("decompress", format || (bytes[0] === 0x1f ? "gzip" : "deflate"), bytes)[0],
    );
  } catch (/** @type {any} */ error) {
    throw coded("Z_DATA_ERROR", error.message);
  }
  if (content.length > options?.maxOutputLength)
    throw coded("ERR_BUFFER_TOO_LARGE", "the content exceeds maxOutputLength", RangeError);
  return content;
}

/** @param {Function} convert @param {unknown} stream @param {Record<string, any>} [options] */
function initialize(convert, stream, options) {
  /** @type {Uint8Array[]} */
  const chunks = [];
  Transform.call(stream, {
    /** @param {Uint8Array} chunk @param {string} _encoding @param {Function} done */
    transform(chunk, _encoding, done) {
      chunks.push(Buffer.from(chunk));
      done();
    },
    /** @param {Function} done */
    flush: (done) => done(null, convert(Buffer.concat(chunks.splice(0)), options)),
  });
}

const constants = {
  Z_NO_FLUSH: 0,
  Z_SYNC_FLUSH: 2,
  Z_FINISH: 4,
  Z_MIN_CHUNK: 64,
  Z_NO_COMPRESSION: 0,
  Z_BEST_SPEED: 1,
  Z_BEST_COMPRESSION: 9,
  Z_DEFAULT_COMPRESSION: -1,
};
/** @type {Record<string, unknown>} */
const zlib = {
  constants,
  ...constants,
  /** @param {unknown} data */
  crc32: (data, previous = 0) => native("crc32", toBytes(data), previous),
};
const conversions = {
  gzip: compress.bind(null, "gzip"),
  deflate: compress.bind(null, "deflate"),
  deflateRaw: compress.bind(null, "deflate-raw"),
  gunzip: decompress.bind(null, "gzip"),
  inflate: decompress.bind(null, "deflate"),
  inflateRaw: decompress.bind(null, "deflate-raw"),
  unzip: decompress.bind(null, ""),
  brotliCompress: () => unsupported("Brotli"),
  brotliDecompress: () => unsupported("Brotli"),
};
for (const [name, convert] of Object.entries(conversions)) {
  zlib[name] = withCallback(convert);
  zlib[`${name}Sync`] = convert;
  const type = name[0].toUpperCase() + name.slice(1);
  zlib[type] = callable(class Zlib extends Transform {}, initialize.bind(null, convert));
  zlib[`create${type}`] = zlib[type];
}

export default zlib;
