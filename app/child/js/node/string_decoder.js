// @ts-check
import { native } from "../idl.js";
import { Buffer, encodingName } from "./buffer.js";
import { callable } from "./common.js";

/** Returns how many bytes can be decoded without those that follow. @param {Uint8Array} bytes @param {string} encoding */
function complete(bytes, encoding) {
  if (encoding === "utf8") return native("decode", "utf-8", bytes, false)[1];
  if (encoding.startsWith("base64")) return bytes.length - (bytes.length % 3);
  if (encoding !== "utf16le") return bytes.length;
  const even = bytes.length & ~1;
  return (bytes[even - 1] & 0xfc) === 0xd8 ? even - 2 : even;
}

export const StringDecoder = callable(
  class StringDecoder {
    /** @this {any} @param {unknown} chunk */
    write(chunk) {
      if (typeof chunk === "string") return chunk;
      const bytes = Buffer.concat([this._rest, chunk]);
      const end = complete(bytes, this.encoding);
      this._rest = bytes.subarray(end);
      return bytes.toString(this.encoding, 0, end);
    }
    /** @this {any} */
    end(chunk = "") {
      const text = this.write(chunk) + this._rest.toString(this.encoding);
      this._rest = Buffer.alloc(0);
      return text;
    }
  },
  (/** @type {Record<string, any>} */ self, /** @type {string} */ encoding) =>
    Object.assign(self, { encoding: encodingName(encoding), _rest: Buffer.alloc(0) }),
);

export default { StringDecoder };
