// @ts-check
// Finds the completions for the name at the cursor.
import { keywordsOf, statementAt, statementsOf, tokenize } from "asset:sql-lexer.js";

/**
 * @typedef {import("./sql-lexer.js").Token} Token
 * @typedef {{schema: string, schemas: Record<string, Record<string, string[]>>, functions: string[]}} Vocabulary
 * @typedef {{text: string, about: string}} Offer
 */

const maxOffers = 12;

/** @param {string} name */
const fold = (name) => name.replaceAll('"', "").toLowerCase();

/** @param {Token | undefined} token */
const isName = (token) => ["name", "quoted", "word"].includes(token?.kind ?? "");

/**
 * @template T
 * @param {Record<string, T> | undefined} entries
 * @param {string} name
 */
const lookUp = (entries, name) =>
  Object.entries(entries ?? {}).find(([key]) => fold(key) === fold(name))?.[1];

/**
 * @param {string[]} names
 * @param {string} about
 */
const offersOf = (names, about = "") => names.map((text) => ({ text, about }));

/**
 * sourcesOf returns the tables that a statement names, each with its alias and columns.
 * @param {Token[]} tokens
 * @param {Vocabulary} names
 */
function sourcesOf(tokens, names) {
  return tokens.flatMap((token, i) => {
    const schema = tokens[i - 1]?.text === "." ? (tokens[i - 2]?.text ?? "") : names.schema;
    const columns = isName(token) && lookUp(lookUp(names.schemas, schema), token.text);
    if (!columns || tokens[i + 1]?.text === ".") return [];
    const next = tokens[tokens[i + 1]?.text.toUpperCase() === "AS" ? i + 2 : i + 1];
    const alias = isName(next) && next.kind !== "word" ? next : token;
    return [{ alias: fold(alias.text), columns: offersOf(columns, token.text) }];
  });
}

/**
 * candidates returns all that may stand at a position of a statement, the likeliest first.
 * @param {Token[]} tokens
 * @param {number} position
 * @param {Vocabulary} names
 * @param {string} dialect
 * @returns {Offer[]}
 */
function candidates(tokens, position, names, dialect) {
  const [previous = "", qualifier = ""] = tokens
    .filter((t) => t.to <= position)
    .map((t) => t.text)
    .reverse();
  const sources = sourcesOf(tokens, names);
  const own = names.schemas[names.schema];
  if (previous === ".") {
    const members = lookUp(own, qualifier) ?? Object.keys(lookUp(names.schemas, qualifier) ?? {});
    return (
      sources.find((s) => s.alias === fold(qualifier))?.columns ?? offersOf(members, qualifier)
    );
  }
  const tables = offersOf([...Object.keys(own), ...Object.keys(names.schemas).map((s) => `${s}.`)]);
  const keywords = offersOf(keywordsOf(dialect));
  if (!previous) return keywords;
  if (/^(FROM|JOIN|INTO|UPDATE|TABLE)$/i.test(previous)) return [...tables, ...keywords];
  const functions = offersOf(names.functions.map((name) => `${name}(`));
  return [...sources.flatMap((s) => s.columns), ...tables, ...keywords, ...functions];
}

/**
 * complete returns the offers for the name before the cursor, and the range that one would replace.
 * @param {string} sql
 * @param {number} cursor
 * @param {Vocabulary} names
 * @param {string} dialect
 */
export function complete(sql, cursor, names, dialect) {
  /** @type {Token | undefined} */
  const last = tokenize(sql.slice(0, cursor), dialect).at(-1);
  const typed = last && isName(last) ? last.text : "";
  const isQuoted = typed.startsWith('"');
  const from = cursor - typed.length;
  const to = isQuoted && sql[cursor] === '"' ? cursor + 1 : cursor;
  const followsDot = typed ? sql[from - 1] === "." : last?.text === ".";
  if (!followsDot && !isQuoted && typed.length < 2) return { from, to, offers: [] };

  // An open quote would hide the rest of the statement.
  const masked = `${sql.slice(0, from)}_${sql.slice(to)}`;
  const tokens = statementAt(statementsOf(tokenize(masked, dialect)), masked, from + 1);
  const offers = candidates(tokens, from, names, dialect)
    .filter(
      ({ text }) =>
        fold(text).startsWith(fold(typed)) && text.toLowerCase() !== typed.toLowerCase(),
    )
    .filter(({ text }) => !isQuoted || !/^[A-Z]|\($/.test(text))
    .filter(({ text }, i, all) => all.findIndex((other) => other.text === text) === i);
  return { from, to, offers: offers.slice(0, maxOffers) };
}
