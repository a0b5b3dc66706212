// @ts-check
import { Buffer, toBytes } from "../buffer.js";

/** @param {any} stream */
async function buffer(stream) {
  const chunks = [];
  for await (const chunk of stream) chunks.push(toBytes(chunk));
  return Buffer.concat(chunks);
}

export default {
  buffer,
  ...Object.fromEntries(
    ["text", "json", "blob", "arrayBuffer"].map((name) => [
      name,
      async (/** @type {unknown} */ stream) => Object(new Response(await buffer(stream)))[name](),
    ]),
  ),
};
