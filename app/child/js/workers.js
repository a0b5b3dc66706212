// @ts-check
// The module cloudflare:workers.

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
