// @ts-check
// Splits SQL into tokens and statements. It accepts unfinished text.

/** @typedef {{kind: string, text: string, from: number, to: number}} Token */

const common = `SELECT FROM WHERE ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC BEFORE BEGIN BETWEEN BY
CASCADE CASE CAST CHECK COLLATE COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT_DATE
CURRENT_TIME CURRENT_TIMESTAMP DEFAULT DEFERRABLE DEFERRED DELETE DESC DISTINCT DO DROP EACH ELSE END
ESCAPE EXCEPT EXCLUDE EXISTS EXPLAIN FALSE FILTER FIRST FOLLOWING FOR FOREIGN FULL GENERATED GROUP
HAVING IF IMMEDIATE IN INDEX INITIALLY INNER INSERT INSTEAD INTERSECT INTO IS JOIN KEY LAST LEFT LIKE
LIMIT MATERIALIZED NATURAL NOT NOTHING NULL NULLS OF OFFSET ON OR ORDER OUTER OVER PARTITION
PRECEDING PRIMARY RAISE RANGE RECURSIVE REFERENCES REINDEX RELEASE RENAME REPLACE RESTRICT RETURNING
RIGHT ROLLBACK ROW ROWS SAVEPOINT SET TABLE TEMP THEN TO TRANSACTION TRIGGER TRUE UNBOUNDED UNION
UNIQUE UPDATE USING VACUUM VALUES VIEW WHEN WINDOW WITH WITHOUT`;

const sqlite =
  `${common} ABORT AUTOINCREMENT FAIL GLOB IGNORE INDEXED MATCH PLAN PRAGMA QUERY REGEXP
STRICT VIRTUAL`.split(/\s+/);

const postgreSQL = `${common} ANY ARRAY CALL CUBE DOMAIN ENUM FETCH FUNCTION IDENTITY ILIKE INTERVAL
LANGUAGE LATERAL MERGE RETURNS ROLLUP SEQUENCE SIMILAR TRUNCATE ZONE`.split(/\s+/);

/** @param {string} dialect */
export const keywordsOf = (dialect) => (dialect === "postgresql" ? postgreSQL : sqlite);

/** @param {string} dialect */
function patternOf(dialect) {
  const isPostgreSQL = dialect === "postgresql";
  const kinds = {
    space: /\s+/,
    note: /--.*|\/\*[\s\S]*?(?:\*\/|$)/,
    text: isPostgreSQL
      ? /[eE]'(?:[^'\\]|\\[\s\S]|'')*'?|'(?:[^']|'')*'?|(?<tag>\$(?!\d)\w*\$)[\s\S]*?(?:\k<tag>|$)/
      : /'(?:[^']|'')*'?/,
    quoted: isPostgreSQL ? /"(?:[^"]|"")*"?/ : /"(?:[^"]|"")*"?|`[^`]*`?|\[[^\]]*\]?/,
    given: /[:@$]\w+/,
    figure: /0x[\da-fA-F]+|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/,
    name: /[\p{L}_][\p{L}\p{N}_$]*/u,
    symbol: /::|\S/,
  };
  const groups = Object.entries(kinds).map(([kind, part]) => `(?<${kind}>${part.source})`);
  return new RegExp(groups.join("|"), "gu");
}

/**
 * tokenize returns tokens that cover all of sql. Keywords have the kind "word".
 * @param {string} sql
 * @param {string} dialect
 * @returns {Token[]}
 */
export function tokenize(sql, dialect) {
  const keywords = new Set(keywordsOf(dialect));
  return Array.from(sql.matchAll(patternOf(dialect)), ({ 0: text, index, groups = {} }) => {
    const kind = Object.keys(groups).find((name) => groups[name]) ?? "";
    const isKeyword = keywords.has(text.toUpperCase());
    return { kind: isKeyword ? "word" : kind, text, from: index, to: index + text.length };
  });
}

/**
 * isComplete reports whether the semicolon at the end of tokens is outside a trigger's or function's body.
 * @param {Token[]} tokens
 */
function isComplete(tokens) {
  const words = tokens.map((t) => (["text", "quoted"].includes(t.kind) ? "_" : t.text)).join(" ");
  const hasBody = /^CREATE ((\w+ )?TRIGGER .* BEGIN |.* BEGIN ATOMIC )/i.test(words);
  return !hasBody || /(;|ATOMIC) END ;$/i.test(words);
}

/**
 * statementsOf returns the tokens of each statement, without white space and comments.
 * @param {Token[]} tokens
 */
export function statementsOf(tokens) {
  /** @type {Token[][]} */
  const all = [[]];
  for (const token of tokens) {
    if (token.kind === "space" || token.kind === "note") continue;
    const last = all[all.length - 1];
    last.push(token);
    if (token.text === ";" && isComplete(last)) all.push([]);
  }
  return all.filter(([first]) => first && first.text !== ";");
}

/**
 * statementAt returns the statement that has the cursor or begins later on its line, or else the one before.
 * @param {Token[][]} statements
 * @param {string} sql
 * @param {number} cursor
 */
export function statementAt(statements, sql, cursor) {
  const next = statements.find((tokens) => cursor <= tokens[tokens.length - 1].to);
  if (next && !sql.slice(cursor, next[0].from).includes("\n")) return next;
  return statements.findLast(([first]) => first.from <= cursor) ?? next ?? [];
}
