// @ts-check
// Members of V8's built-in objects that packages rely on and QuickJS lacks.

/** @param {any} items @param {Function} [map] @param {unknown} [self] */
export async function fromAsync(items, map, self) {
  /** @type {unknown[]} */
  const all = [];
  for await (const item of items[Symbol.asyncIterator] || items[Symbol.iterator]
    ? items
    : Array.from(items))
    all.push(map ? await map.call(self, item, all.length) : item);
  return all;
}

/** @param {string} frame */
function callSite(frame) {
  const [, name = null, file, line, column] = /at (.*) \((.*):(\d+):(\d+)\)/.exec(frame) ?? [];
  return {
    getFunctionName: () => name,
    getFileName: () => file,
    getLineNumber: () => Number(line),
    getColumnNumber: () => Number(column),
    getThis: () => undefined,
    getTypeName: () => null,
    getMethodName: () => null,
    isEval: () => false,
    isNative: () => !file,
    toString: () => frame.replace(/^\s*at /, ""),
  };
}

/** Sets a stack trace that starts at the caller, or at the caller of the given function. @param {Record<string, any>} target @param {Function} [hidden] */
export function captureStackTrace(target, hidden) {
  const all = `${new Error().stack}`.trimEnd().split("\n").slice(1);
  const frames = all.slice(all.findIndex((frame) => frame.includes(`at ${hidden?.name} (`)) + 1);
  const value =
    Object(Error).prepareStackTrace?.(target, frames.map(callSite)) ?? frames.join("\n");
  Object.defineProperty(target, "stack", { value, writable: true, configurable: true });
}
