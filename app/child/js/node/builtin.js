// @ts-check
// Finds Node's modules by name. Package builtin has the list.

import { native } from "../idl.js";
import { load } from "../lazy.js";
import { unsupported } from "./common.js";

/** The modules that have no file of their own. @type {Record<string, () => object>} */
const aliases = {
  "assert/strict": () => getBuiltinModule("assert").strict,
  "path/posix": () => getBuiltinModule("path"),
  "stream/promises": () => getBuiltinModule("stream").promises,
  "timers/promises": () => getBuiltinModule("timers").promises,
  "stream/web": () =>
    Object.fromEntries(
      Object.getOwnPropertyNames(globalThis)
        .filter((name) => /Stream|QueuingStrategy/.test(name))
        .map((name) => [name, Reflect.get(globalThis, name)]),
    ),
  console: () => console,
  module: () => ({
    createRequire: () => requireBuiltin,
    isBuiltin: (/** @type {string} */ id) => native("builtin", id)[1],
  }),
  perf_hooks: () => ({ performance }),
  tty: () => ({ isatty: () => false }),
};

/** The members of unavailable modules that packages use while they load. @type {Record<string, () => object>} */
const probes = {
  fs: () => ({ existsSync: () => false, constants: {}, promises: getBuiltinModule("fs/promises") }),
  http: () => ({ Agent: class {} }),
  https: () => ({ Agent: class {} }),
  worker_threads: () => ({ isMainThread: true, parentPort: null, MessageChannel }),
};

/** Returns a module in which every name is a function that throws. @param {string} name */
function unavailable(name) {
  const members = new Proxy(
    {},
    {
      get(target, key) {
        if (typeof key === "symbol" || key in target || key === "then" || key === "__esModule")
          return Reflect.get(target, key);
        return function refuse() {
          unsupported(`${key} of node:${name}`);
        };
      },
    },
  );
  return { __proto__: members, ...probes[name]?.() };
}

/** @type {Record<string, object>} */
const modules = {};

/** @param {string} specifier @returns {any} */
export function getBuiltinModule(specifier) {
  const [name, known, implemented] = native("builtin", specifier);
  if (!known) return undefined;
  modules[name] ??= implemented
    ? (aliases[name]?.() ?? load(`node/${name}.js`).default)
    : unavailable(name);
  return modules[name];
}

/** @param {string} id */
const requireBuiltin = (id) => getBuiltinModule(id) ?? unsupported(`require("${id}") at run time`);

/** Returns the source of an ES module with the exports of a built-in one. @param {string} specifier */
export function moduleSource(specifier) {
  return `import { getBuiltinModule } from "trivet/node/builtin.js";
    const all = getBuiltinModule("${specifier}");
    export default all;
    export const { ${Object.keys(getBuiltinModule(specifier))} } = all;`;
}
