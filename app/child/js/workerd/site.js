// @ts-check
// The store behind __STATIC_CONTENT of Workers Sites.

import { encode } from "../idl.js";

/** @param {{fetch(path: string): Promise<Response>}} files @param {string} salt */
export const siteStore = (files, salt) => ({
  /** @param {string} op @param {{key: string}} options */
  async call(op, { key }) {
    if (op !== "get") throw new TypeError(`__STATIC_CONTENT does not support ${op}`);
    const [token, ...path] = key.split("/");
    const digest = await crypto.subtle.digest("SHA-256", encode(salt + path.join("/")));
    if (token !== new Uint8Array(digest, 0, 8).toHex()) return [null];
    const response = await files.fetch(`/${path.map(encodeURIComponent).join("/")}`);
    return [response.ok ? {} : null, () => response];
  },
});
