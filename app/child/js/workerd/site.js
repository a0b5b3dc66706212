// @ts-check
// The store behind __STATIC_CONTENT of Workers Sites.

/** @param {{fetch(path: string): Promise<Response>}} files */
export const siteStore = (files) => ({
  /** @param {string} op @param {{key: string}} options */
  async call(op, { key }) {
    if (op !== "get") throw new TypeError(`__STATIC_CONTENT does not support ${op}`);
    const path = /^\w+\?(.+)/.exec(key)?.[1].split("/"); // after the version of the deployment
    if (!path) return [null];
    const response = await files.fetch(`/${path.map(encodeURIComponent).join("/")}`);
    return [response.ok ? {} : null, () => response];
  },
});
