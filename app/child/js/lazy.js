// @ts-check
/// <reference lib="esnext" />
// The globals whose code is loaded at their first use.

import { expose, native } from "./idl.js";

/** The value of process.env. @type {Record<string, string>} */
export const environment = {};

/** @type {Record<string, any>} */
const loaded = {};

/** Returns the exports of a file below this directory. @param {string} file */
export function load(file) {
  loaded[file] ??= native("import", file);
  return loaded[file];
}

/** Defines properties as a file's exports. @param {object} owner @param {string} file @param {string[]} names */
export function defineLazily(owner, file, ...names) {
  for (const name of names) {
    Object.defineProperty(owner, name, {
      configurable: true,
      get: () => load(file)[name],
      set(value) {
        Object.defineProperty(this, name, { value, writable: true, configurable: true });
      },
    });
  }
}

expose({ global: globalThis });
defineLazily(globalThis, "crypto/subtle.js", "crypto", "Crypto", "CryptoKey", "SubtleCrypto");
defineLazily(globalThis, "crypto/libraries.js", "__trivetHashes");
defineLazily(globalThis, "caches.js", "caches");
defineLazily(globalThis, "webassembly.js", "WebAssembly");
defineLazily(globalThis, "compression.js", "CompressionStream", "DecompressionStream");
defineLazily(
  globalThis,
  "messages.js",
  "CustomEvent",
  "MessageEvent",
  "MessageChannel",
  "MessagePort",
  "WebSocket",
);
defineLazily(globalThis, "node/buffer.js", "Buffer");
defineLazily(globalThis, "node/process.js", "process");
defineLazily(globalThis, "node/timers.js", "setImmediate", "clearImmediate");
defineLazily(globalThis, "intl/intl.js", "Intl");
defineLazily(Array, "v8.js", "fromAsync");
defineLazily(Error, "v8.js", "captureStackTrace");
for (const name of ["dispose", "asyncDispose"]) {
  Object.defineProperty(Symbol, name, { value: Symbol.for(`Symbol.${name}`) }); // as in esbuild
}

/** Faster variants for calls without locale and options. @type {Record<string, (text: string, other: unknown) => unknown>} */
const shortcuts = {
  localeCompare: (text, other) => native("intl", "compare", "en", `${text}`, `${other}`),
  toLocaleLowerCase: (text) => `${text}`.toLowerCase(),
  toLocaleUpperCase: (text) => `${text}`.toUpperCase(),
};

/** Replaces methods of the engine that ignore their locale. @param {Function} type @param {string} replacement @param {string[]} methods */
function localize(type, replacement, ...methods) {
  for (const method of methods) {
    const shortcut = type === String && shortcuts[method];
    Object.defineProperty(type.prototype, method, {
      writable: true,
      configurable: true,
      /** @this {any} @param {unknown[]} args */
      value(...args) {
        if (shortcut && args.length < shortcut.length) return shortcut(this, args[0]);
        return load("intl/intl.js")[replacement](method, this, ...args);
      },
    });
  }
}

localize(Date, "formatDate", "toLocaleString", "toLocaleDateString", "toLocaleTimeString");
localize(Number, "formatNumber", "toLocaleString");
localize(BigInt, "formatNumber", "toLocaleString");
localize(Array, "formatList", "toLocaleString");
localize(Object.getPrototypeOf(Uint8Array), "formatList", "toLocaleString");
localize(String, "compare", "localeCompare");
localize(String, "changeCase", "toLocaleLowerCase", "toLocaleUpperCase");
