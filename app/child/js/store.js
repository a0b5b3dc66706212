// @ts-check
// The calls that KV and R2 share. Package appstore serves them.

import { partBytes } from "./blob.js";
import { receiveBody } from "./body.js";
import { isBytes } from "./idl.js";
import { current } from "./loop.js";

/**
 * An object as the node describes it.
 * @typedef {object} Stored
 * @property {string} key
 * @property {string} version
 * @property {number} size
 * @property {string} etag
 * @property {number} uploaded
 * @property {number} [expires]
 * @property {any} [metadata]
 * @property {Record<string, string>} [checksums]
 * @property {number[]} [parts]
 * @property {{offset: number, length: number}} [range]
 */

/** @typedef {{objects: Stored[], prefixes: string[], cursor?: string}} Listing */

/** The connection of a binding to its store. */
export class Store {
  /**
   * @param {import("./loop.js").Task} task
   * @param {string} binding
   */
  constructor(task, binding) {
    this.task = task;
    this.binding = binding;
  }

  /**
   * Resolves to the result of an operation, and to the bytes of a get.
   * @param {string} op
   * @param {object} options
   * @param {Uint8Array} [bytes]
   * @returns {Promise<[any, () => Response]>}
   */
  async call(op, options, bytes) {
    const task = this.task.ended ? current : this.task;
    const call = { binding: this.binding, request: { ...options, op } };
    const { head, body } = await task.call("storage", call, bytes);
    const content = () => receiveBody(task, head.stream, body)?.content ?? new Uint8Array();
    return [head.result, () => new Response(content())];
  }
}

/**
 * Returns the bytes of a value that is to be stored.
 * @param {unknown} value
 * @returns {Uint8Array | Promise<Uint8Array>}
 */
export function valueBytes(value) {
  if (value instanceof ReadableStream) return new Response(value).bytes();
  if (Object(value) !== value || isBytes(value) || value instanceof Blob) return partBytes(value);
  throw new TypeError(
    "a value must be a string, bytes or a stream; use JSON.stringify for objects",
  );
}
