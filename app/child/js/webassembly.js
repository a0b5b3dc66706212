// @ts-check
// Workers cannot compile WebAssembly at run time either. Astro and others try it when they load,
// and expect a rejected promise rather than a missing global.

class CompileError extends Error {
  name = "CompileError";
}

function refuse() {
  throw new CompileError("WebAssembly is not supported");
}

export const WebAssembly = {
  CompileError,
  Module: refuse,
  Instance: refuse,
  validate: () => false,
  compile: async () => refuse(),
  instantiate: async () => refuse(),
};
