// @ts-check
// Shows values in Node's notation. Long lists are not arranged in columns.

const custom = Symbol.for("nodejs.util.inspect.custom");
const maxItems = 100;

/** @param {string} text */
function quote(text) {
  const json = JSON.stringify(text);
  return text.includes("'") ? json : `'${json.slice(1, -1).replaceAll('\\"', '"')}'`;
}

/** Shows a value without members, or returns nothing. @param {any} value */
function leaf(value) {
  if (typeof value === "string") return quote(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function")
    return value.name ? `[Function: ${value.name}]` : "[Function (anonymous)]";
  if (value instanceof Date) return value.toJSON() ?? "Invalid Date";
  if (value instanceof Error) return `${value}\n${value.stack ?? ""}`.trimEnd();
  if (Object(value) !== value || value instanceof RegExp)
    return Object.is(value, -0) ? "-0" : String(value);
}

/** @param {any} value @param {number} size @param {Function} inner */
function members(value, size, inner) {
  if (size === undefined)
    return Object.keys(value).map(
      (key) => `${/^[a-z_]\w*$/i.test(key) ? key : quote(key)}: ${inner(value[key])}`,
    );
  const shown = Iterator.from(value)
    .take(maxItems)
    .map((/** @type {any} */ item) =>
      value instanceof Map ? `${inner(item[0])} => ${inner(item[1])}` : inner(item),
    );
  return size > maxItems ? [...shown, `... ${size - maxItems} more items`] : [...shown];
}

/** @param {any} value @param {Record<string, any>} options @param {any[]} parents @returns {string} */
function show(value, options, parents) {
  const depth = (options.depth ?? Infinity) - parents.length;
  if (typeof value?.[custom] === "function") {
    value = value[custom](depth, options, inspect);
    if (typeof value === "string") return value;
  }
  const simple = parents.includes(value) ? "[Circular]" : leaf(value);
  if (simple) return simple;
  const type = value.constructor?.name ?? "[Object: null prototype]";
  if (depth < 0) return `[${type}]`;
  const isList = Array.isArray(value) || ArrayBuffer.isView(value);
  const size = isList
    ? Object(value).length
    : value instanceof Map || value instanceof Set
      ? value.size
      : undefined;
  const items = members(value, size, (/** @type {unknown} */ item) =>
    show(item, options, [...parents, value]),
  );
  const prefix =
    type === "Object" || type === "Array" ? "" : `${type}${size === undefined ? "" : `(${size})`} `;
  const line = items.join(", ");
  const body =
    line.length + 8 > options.breakLength
      ? `${`\n${items.join(",\n")}`.replaceAll("\n", "\n  ")}\n`
      : line && ` ${line} `;
  return prefix + (isList ? `[${body}]` : `{${body}}`);
}

/** @param {unknown} value @param {Record<string, any>} [options] */
export function inspect(value, options, depth = 2) {
  return show(value, { depth, breakLength: 80, stylize: String, ...options }, []);
}
inspect.custom = custom;

/** @param {unknown} value */
const plain = (value) => (typeof value === "string" ? value : inspect(value));

/** @type {Record<string, (value: any) => unknown>} */
const verbs = {
  s: (value) =>
    Object(value) === value &&
    !Array.isArray(value) &&
    value.toString &&
    value.toString !== Object.prototype.toString
      ? `${value}`
      : value,
  d: (value) => (typeof value === "bigint" ? value : Number(value)),
  i: Number.parseInt,
  f: Number.parseFloat,
  j: JSON.stringify,
  o: inspect,
  O: inspect,
  c: () => "",
};

/** @param {any[]} args */
export function format(...args) {
  if (typeof args[0] === "string" && args.length > 1) {
    args[0] = args[0].replace(/%([sdifjoOc%])/g, (all, verb) => {
      if (verb === "%") return verb;
      return args.length > 1 ? plain(verbs[verb](args.splice(1, 1)[0])) : all;
    });
  }
  return args.map(plain).join(" ");
}
