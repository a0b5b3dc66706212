// @ts-check
// Routes requests to the files in functions/, as Cloudflare Pages does.

import { withMutableHeaders } from "../fetch.js";
import { isObject } from "../idl.js";

/** @typedef {{handler: Function, params: object, functionPath: string}} Step */

const handlerName = /^onRequest(Get|Post|Put|Patch|Delete|Head|Options)?$/;
const placeholder = /\[(\[)?(\w+)\]\]?/g;

/** Orders a name before [one], and that before [[many]]. @param {string} segment */
const vagueness = (segment) => Number(segment.includes("[")) + Number(segment.includes("[["));

/** Returns the regular expression for a file or folder name. @param {string} segment */
function segmentPattern(segment) {
  if (segment.replace(placeholder, "").includes("[")) {
    throw new TypeError(
      `invalid ${segment} in functions/; name a parameter with letters, digits and _`,
    );
  }
  if (/^\[\[\w+\]\]$/.test(segment)) return "(?:/([^/]+(?:/[^/]+)*))?";
  const literals = segment
    .split(/\[\[?\w+\]\]?/)
    .map((text) => RegExp.escape(encodeURI(text.normalize())));
  return `/${literals.join("([^/]+?)")}`;
}

/** One exported handler, or list of handlers. */
class Route {
  /** @param {string} file @param {string} method @param {Function | Function[]} handlers */
  constructor(file, method, handlers) {
    this.method = method.toUpperCase();
    this.handlers = [handlers].flat();
    this.isMiddleware = /\/_middleware_?\.\w+$/.test(file);
    this.path = file.replace(/(\/(index|_middleware_?))?\.\w+$/, "");
    this.segments = this.path.split("/").slice(1);
    this.placeholders = [...this.path.matchAll(placeholder)];
    const end = this.isMiddleware ? "(?:/$|(?=/|$))" : "/?$";
    this.pattern = new RegExp(`^${this.segments.map(segmentPattern).join("")}${end}`, "i");
  }

  /** Puts the more specific route first. @param {Route} a @param {Route} b */
  static compare(a, b) {
    return (
      b.segments.length - a.segments.length ||
      a.segments.map((name, i) => vagueness(name) - vagueness(b.segments[i])).find(Boolean) ||
      Number(!a.method) - Number(!b.method) ||
      a.path.localeCompare(b.path)
    );
  }

  /** @param {string} method @param {string} path @returns {Step[]} */
  stepsFor(method, path) {
    const match = (!this.method || this.method === method) && this.pattern.exec(path);
    if (!match) return [];
    /** @type {Record<string, string | string[]>} */
    const params = {};
    this.placeholders.forEach(([, many, name], i) => {
      if (match[i + 1]) params[name] = many ? match[i + 1].split("/") : match[i + 1];
    });
    return this.handlers.map((handler) => ({ handler, params, functionPath: match[0] || "/" }));
  }
}

/** Returns the middleware from the top down, then the best route. @param {Route[]} routes @param {Request} request */
function stepsOf(routes, { method, url }) {
  const path = new URL(url).pathname;
  const guarded = path.replace(/\/+/g, "/"); // the assets ignore repeated slashes too
  /** @type {Step[]} */
  const middleware = [];
  /** @type {Step[]} */
  let last = [];
  for (const route of routes) {
    if (route.isMiddleware) middleware.unshift(...route.stepsFor(method, guarded));
    else if (last.length === 0) last = route.stepsFor(method, path);
  }
  return middleware.concat(last);
}

/** The way of one request through its handlers, which ends at the assets. */
class Chain {
  data = {};
  failsOpen = false;

  /** @param {Step[]} steps @param {Request} request @param {any} env @param {Function} waitUntil */
  constructor(steps, request, env, waitUntil) {
    this.steps = steps;
    this.request = request;
    this.env = env;
    this.waitUntil = waitUntil;
  }

  async run() {
    try {
      return await this.next();
    } catch (error) {
      if (!this.failsOpen) throw error;
      reportError(error);
      return this.env.ASSETS.fetch(this.request);
    }
  }

  /** @param {RequestInfo} [input] @param {RequestInit} [init] @returns {Promise<Response>} */
  async next(input, init) {
    if (input !== undefined) {
      this.request = new Request(
        typeof input === "string" ? new URL(input, this.request.url) : input,
        init,
      );
    }
    const step = this.steps.shift();
    const response = await (step
      ? step.handler(this.contextOf(step))
      : this.env.ASSETS.fetch(this.request));
    if (!(response instanceof Response))
      throw new TypeError("a function did not return a Response");
    return withMutableHeaders(response);
  }

  /** @param {Step} step */
  contextOf({ params, functionPath }) {
    const chain = this;
    return {
      params,
      functionPath,
      request: this.request.clone(),
      env: this.env,
      waitUntil: this.waitUntil,
      next: this.next.bind(this),
      get data() {
        return chain.data;
      },
      set data(value) {
        if (!isObject(value)) throw new TypeError("data must be an object");
        chain.data = value;
      },
      passThroughOnException() {
        chain.failsOpen = true;
      },
    };
  }
}

/** Returns a Worker for modules, which are given by their paths. @param {Record<string, object>} modules */
export function route(modules) {
  /** @type {Route[]} */
  const routes = [];
  for (const [file, members] of Object.entries(modules)) {
    const names = Object.keys(members).filter((name) => handlerName.test(name));
    if (names.length === 0 && file.includes("/_middleware.")) {
      throw new TypeError(`functions${file} would guard nothing; export onRequest from it`);
    }
    for (const name of names) {
      routes.push(new Route(file, name.slice("onRequest".length), Reflect.get(members, name)));
    }
  }
  routes.sort(Route.compare);
  return {
    /** @param {Request} request @param {object} env @param {{waitUntil: Function}} context */
    fetch: (request, env, context) =>
      new Chain(stepsOf(routes, request), request, env, context.waitUntil).run(),
  };
}
