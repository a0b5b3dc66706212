// @ts-check
// The module cloudflare:workers.

import { unsupported } from "./env.js";
import { current } from "./loop.js";

export { sharedEnv as env } from "./env.js";

/** @param {Promise<unknown>} promise */
export function waitUntil(promise) {
  current.waitUntil(promise);
}

export class WorkerEntrypoint {
  /**
   * @param {object} ctx
   * @param {object} env
   */
  constructor(ctx, env) {
    this.ctx = ctx;
    this.env = env;
  }
}

// Libraries extend these even where a project does not use them. No binding creates an instance.
export class DurableObject extends WorkerEntrypoint {}
export class WorkflowEntrypoint extends WorkerEntrypoint {}
export class RpcTarget {}

/** Returns a function or class that throws when it is called. @param {string} name */
function missing(name) {
  return function refuse() {
    throw new TypeError(`${name} of cloudflare:workers is not supported`);
  };
}

export const RpcPromise = missing("RpcPromise");
export const RpcProperty = missing("RpcProperty");
export const RpcStub = missing("RpcStub");
export const ServiceStub = missing("ServiceStub");
export const abortIsolate = missing("abortIsolate");
export const restore = missing("restore");
export const withEnv = missing("withEnv");
export const withEnvAndExports = missing("withEnvAndExports");
export const withExports = missing("withExports");
export const cache = unsupported("cache of cloudflare:workers");
export const exports = unsupported("exports of cloudflare:workers");
export const tracing = unsupported("tracing of cloudflare:workers");
