// @ts-check
// URLPattern (https://urlpattern.spec.whatwg.org/). The properties of a pattern keep the spelling
// that they were given in.

/** @typedef {Record<string, string>} Parts */

const partNames = [
  "protocol",
  "username",
  "password",
  "hostname",
  "port",
  "pathname",
  "search",
  "hash",
];
/** @type {Parts} */
const defaultPorts = { http: "80", https: "443", ws: "80", wss: "443", ftp: "21" };
/** @type {Parts} */
const delimiters = { hostname: ".", pathname: "/" };

/** Splits a pattern into names, (expressions), escapes and single characters. @param {string} text */
function tokenize(text) {
  /** @type {string[]} */
  const tokens = [];
  let depth = 0;
  for (const token of text.match(/:[$_\p{ID_Start}][$\p{ID_Continue}]*|\\?./gsu) ?? []) {
    tokens.push(depth > 0 ? tokens.pop() + token : token);
    if (token === "(") depth++;
    if (token === ")" && depth > 0) depth--;
  }
  if (depth > 0) throw new TypeError(`a parenthesis is not closed in the pattern ${text}`);
  return tokens;
}

/** Returns text as a part of a URL spells it. @param {string} part @param {string} text */
function canonical(part, text) {
  if (part === "protocol" || part === "hostname") return text.toLowerCase();
  return text.replace(
    part === "pathname" ? /[^!-~]+|["#<>?`{}]/g : /[^!-~]+|["<>]/g,
    encodeURIComponent,
  );
}

const literalToken = /^[^:(*?+{}]/;

/** The pattern for one part of a URL. */
class Component {
  /** @type {string[]} */
  names = [];
  hasRegExp = false;
  #unnamed = 0;
  #part;
  #tokens;
  #expression;

  /** @param {string} part @param {string} pattern @param {boolean} ignoreCase */
  constructor(part, pattern, ignoreCase) {
    this.#part = part;
    this.#tokens = tokenize(pattern);
    try {
      let source = "";
      while (this.#tokens.length > 0) source += this.#next();
      this.#expression = new RegExp(`^${source}$`, ignoreCase ? "ui" : "u");
    } catch (error) {
      throw new TypeError(`invalid ${part} pattern ${pattern}: ${Object(error).message}`);
    }
  }

  /** @param {string} input */
  match(input) {
    const found = this.#expression.exec(input);
    return (
      found && {
        input,
        groups: Object.fromEntries(this.names.map((name, i) => [name, found[i + 1]])),
      }
    );
  }

  /** Removes and returns the next token if it is of a kind. @param {RegExp} kind */
  #take(kind) {
    return (kind.test(this.#tokens[0] ?? "") && this.#tokens.shift()) || "";
  }

  /** @param {string} token */
  #escape(token) {
    return RegExp.escape(canonical(this.#part, token.replace(/^\\/, "")));
  }

  #text() {
    let source = "";
    while (literalToken.test(this.#tokens[0] ?? ""))
      source += this.#escape(this.#take(literalToken));
    return source;
  }

  /** Returns the regular expression for the next character or group. */
  #next() {
    if (this.#take(/^\{/)) {
      const prefix = this.#text();
      const capture = this.#capture();
      const suffix = this.#text();
      if (!this.#take(/^\}/)) throw new Error("expected }");
      return this.#group(prefix, capture, suffix);
    }
    const character = this.#take(literalToken);
    if (character && (character !== "/" || this.#part !== "pathname"))
      return this.#escape(character);
    const capture = this.#capture();
    if (!capture && !character) throw new Error(`unexpected ${this.#tokens[0]}`);
    return capture ? this.#group(character, capture, "") : character;
  }

  /** Returns what a name, an expression or * matches, or "" if none comes next. */
  #capture() {
    const name = this.#take(/^:./).slice(1);
    const expression = this.#take(name ? /^\(/ : /^[(*]/);
    if (!name && !expression) return "";
    if (this.names.includes(name)) throw new Error(`${name} occurs twice`);
    this.names.push(name || `${this.#unnamed++}`);
    if (!expression) return `[^${delimiters[this.#part] ?? ""}]+?`;
    if (expression === "*" || expression === "(.*)") return ".*";
    this.hasRegExp = true;
    return `(?:${expression.slice(1)}`;
  }

  /** @param {string} prefix @param {string} capture @param {string} suffix */
  #group(prefix, capture, suffix) {
    const modifier = this.#take(/^[?*+]/);
    if (!capture) return `(?:${prefix})${modifier}`;
    if (modifier === "" || modifier === "?") return `(?:${prefix}(${capture})${suffix})${modifier}`;
    const repeated = `${capture}(?:${suffix}${prefix}${capture})*`;
    return `(?:${prefix}(${repeated})${suffix})${modifier === "*" ? "?" : ""}`;
  }
}

/** Replaces the syntax of patterns by underscores, and leaves that of URLs. @param {string} text */
function mask(text) {
  const masked = tokenize(text).map((token) =>
    token.length > 1 ? "*".repeat(token.length) : token,
  );
  return masked.join("").replace(/(\{[^}]*\}|\*)\??/g, (group) => "_".repeat(group.length));
}

const urlSyntax = new RegExp(
  "^(?:(?<protocol>[^:/?#]+):(?://(?:(?<username>[^:@/?#]*)(?::(?<password>[^@/?#]*))?@)?" +
    "(?<hostname>[^:/?#]*)(?::(?<port>[^/?#]*))?)?)?" +
    "(?<pathname>[^?#]+)?(?:\\?(?<search>[^#]*))?(?:#(?<hash>.*))?$",
  "ds",
);

/** Splits a pattern that is written like a URL. @param {string} text @param {string} [baseURL] */
function split(text, baseURL) {
  /** @type {Parts} */
  const parts = baseURL ? { baseURL } : {};
  for (const [name, range] of Object.entries(urlSyntax.exec(mask(text))?.indices?.groups ?? {})) {
    if (range) parts[name] = text.slice(...range);
  }
  if (!parts.protocol && !baseURL) throw new TypeError(`the pattern ${text} needs a base URL`);
  if ("hash" in parts && (parts.hostname || parts.pathname)) parts.search ??= "";
  if ("search" in parts && parts.hostname) parts.pathname ??= "/";
  if ("hostname" in parts) parts.port ??= "";
  return parts;
}

/** @type {Record<string, RegExp>} */
const punctuation = { protocol: /:$/, search: /^\?/, hash: /^#/ };

/** Returns the parts that a URL or an object has. @param {any} source @returns {Parts} */
function partsOf(source) {
  const given = partNames.filter((name) => source[name] !== undefined);
  return Object.fromEntries(
    given.map((name) => [name, `${source[name]}`.replace(punctuation[name] ?? "", "")]),
  );
}

/** Adds the parts of baseURL that precede the given ones. @param {Parts} init @param {(text: string) => string} quote */
function resolve(init, quote) {
  const parts = partsOf(init);
  if (init.baseURL === undefined) return parts;
  const base = partsOf(new URL(init.baseURL));
  if (parts.pathname !== undefined && !/^[\\{]?\//.test(parts.pathname)) {
    parts.pathname = quote(base.pathname.replace(/[^/]*$/, "")) + parts.pathname;
  }
  for (const name of ["protocol", "hostname", "port", "pathname", "search", "hash"]) {
    if (name in parts) break;
    parts[name] = quote(base[name]);
  }
  return parts;
}

/** Returns the parts to match, or null for an invalid URL. @param {any} input @param {string} [base] */
function inputParts(input, base) {
  if (typeof input === "string") {
    const url = URL.parse(input, base);
    return url && partsOf(url);
  }
  const parts = Object.entries(resolve(input, String));
  return Object.fromEntries(parts.map(([name, text]) => [name, canonical(name, text)]));
}

export class URLPattern {
  #components;

  /** @param {string | Parts} input @param {any[]} rest an optional base URL, then options */
  constructor(input = {}, ...rest) {
    const base = typeof rest[0] === "string" || rest[0] instanceof URL ? `${rest[0]}` : undefined;
    const init = typeof input === "string" ? split(input, base) : input;
    const parts = resolve(init, (text) => text.replace(/[+*?:{}()\\]/g, "\\$&"));
    if (parts.port && parts.port === defaultPorts[parts.protocol]) parts.port = "";
    this.#components = partNames.map((name) => {
      const value = parts[name] ?? "*";
      Object.defineProperty(this, name, { value, enumerable: true });
      return new Component(name, value, !!rest.at(-1)?.ignoreCase);
    });
  }

  get hasRegExpGroups() {
    return this.#components.some((component) => component.hasRegExp);
  }

  /** @param {unknown} [input] @param {string} [base] */
  test(input, base) {
    return this.exec(input, base) !== null;
  }

  /** @param {unknown} input @param {string} [base] */
  exec(input = {}, base = undefined) {
    const parts = inputParts(input, base);
    /** @type {Record<string, unknown>} */
    const result = { inputs: base === undefined ? [input] : [input, base] };
    for (const [i, name] of partNames.entries()) {
      result[name] = parts && this.#components[i].match(parts[name] ?? "");
      if (!result[name]) return null;
    }
    return result;
  }
}
