// @ts-check
// Conventions that Node's modules share.

/** Returns an error with one of Node's codes. @param {string} code @param {string} message @param {any} type */
export const coded = (code, message, type = Error) => Object.assign(new type(message), { code });
/** @param {string} wanted */
export const invalidType = (wanted) =>
  coded("ERR_INVALID_ARG_TYPE", `the argument must be ${wanted}`, TypeError);
/** @param {string} name */
export const outOfRange = (name) =>
  coded("ERR_OUT_OF_RANGE", `the value of "${name}" is out of range`, RangeError);
/** @param {unknown} [cause] */
export const aborted = (cause) =>
  Object.assign(coded("ABORT_ERR", "The operation was aborted"), { name: "AbortError", cause });

/** @param {string} what @returns {never} */
export function unsupported(what) {
  throw coded("ERR_METHOD_NOT_IMPLEMENTED", `${what} is not supported in Trivet's applications`);
}

/** @param {Function} callback @param {any[]} args */
export const nextTick = (callback, ...args) => queueMicrotask(() => callback(...args));

/** Returns a constructor for a class's prototype that also works as `Base.call(this)`. @param {any} type @param {Function} initialize @returns {any} */
export function callable(type, initialize) {
  /** @this {any} @param {any[]} args */
  function construct(...args) {
    const self = Object.prototype.isPrototypeOf.call(type.prototype, this)
      ? this
      : Object.create(type.prototype);
    initialize(self, ...args);
    return self;
  }
  for (const name of Object.getOwnPropertyNames(type.prototype)) {
    Object.defineProperty(type.prototype, name, { enumerable: name !== "constructor" }); // for mixins
  }
  type.prototype.constructor = Object.assign(construct, { prototype: type.prototype });
  Object.defineProperty(construct, "name", { value: type.name });
  return Object.setPrototypeOf(construct, type);
}

/** Returns the variant of a synchronous function that takes a callback. @param {Function} run */
export function withCallback(run) {
  return (/** @type {any[]} */ ...args) => {
    const callback = args.pop();
    if (typeof callback !== "function") throw invalidType("a function");
    try {
      nextTick(callback, null, run(...args));
    } catch (error) {
      nextTick(callback, error);
    }
  };
}
