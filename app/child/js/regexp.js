// @ts-check
// Corrects the flag v. The engine applies the restrictions of character classes outside them too,
// and lacks their escapes of punctuation. The bundler turns literals into calls of RegExp.

const NativeRegExp = RegExp;
const maxKept = 256;

const tokenInClass = /\\[pPu]\{[^}]*\}|\\?./sy;
const tokenOutside =
  /\\[pPu]\{[^}]*\}|\(\?(?:<[=!]|[a-z-]*[:=!])|(?:\\k|\(\?)<[^>]*>|\{[\d,]+\}|\\?./sy;
const refusedInClass = /^\\[&!#%,:;<=>@`~]$/;
const refusedOutside = /^[-/&!#%,:;<=>@`~]$/;

/** Replaces the punctuation that the engine may refuse by its code. @param {string} source */
function respell(source) {
  let result = "";
  for (let at = 0, depth = 0; at < source.length;) {
    const [next, refused] =
      depth > 0 ? [tokenInClass, refusedInClass] : [tokenOutside, refusedOutside];
    next.lastIndex = at;
    const token = `${next.exec(source)}`;
    at += token.length;
    if (token === "[") depth++;
    if (token === "]") depth--;
    result += refused.test(token) ? `\\x${source.charCodeAt(at - 1).toString(16)}` : token;
  }
  return result;
}

/** Spares a former literal a compilation at each use. @type {Map<string, RegExp>} */
const compiled = new Map();

/** @param {string} source @param {string} flags */
function compile(source, flags) {
  const key = `${flags}/${source}`;
  const pattern = compiled.get(key) ?? new NativeRegExp(respell(source), flags);
  if (compiled.size < maxKept) compiled.set(key, pattern);
  return pattern;
}

/** @param {RegExpConstructor} _ @param {any[]} args @param {Function} type */
function construct(_, args, type) {
  if (!args[1]?.includes?.("v")) return Reflect.construct(NativeRegExp, args, type);
  const source = `${args[0]?.source ?? args[0] ?? ""}`;
  const model = compile(source, args[1]);
  const pattern = Reflect.construct(NativeRegExp, [model], type);
  const respelled = model.source !== source && model.source.includes("\\x");
  return respelled ? Object.defineProperty(pattern, "source", { value: source }) : pattern;
}

/** @type {RegExpConstructor} */
export const corrected = new Proxy(NativeRegExp, {
  construct,
  apply: (type, _, args) =>
    args[1] === undefined && args[0]?.constructor === corrected
      ? args[0]
      : construct(type, args, type),
});

// Methods such as split copy a pattern, which is respelled already, so they skip the proxy.
Object.defineProperty(NativeRegExp, Symbol.species, {
  get() {
    return this === corrected ? NativeRegExp : this;
  },
});
NativeRegExp.prototype.constructor = corrected;
globalThis.RegExp = corrected;
