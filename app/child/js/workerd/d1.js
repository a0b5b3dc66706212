// @ts-check
// A binding of d1_databases, with D1's values and errors. Package d1 adapts the SQL.

import { Database, decodeValue } from "../database.js";
import { current } from "../loop.js";

/** @typedef {{columns: string[], rows: any[][], meta: Record<string, any>}} Result */
/** @typedef {{task: import("../loop.js").Task, latest: boolean}} Connection */

/** @param {string} code @param {string} text @param {string} cause */
const failure = (code, text, cause = text) =>
  new Error(`${code}: ${text}`, { cause: new Error(cause) });

/** @param {unknown} item */
const isByte = (item) => typeof item === "number" && item >= 0 && item < 256;

/** Returns null, a number, a string or a wrapped blob. @param {any} value */
function toParameter(value) {
  if (value === null || typeof value === "string" || typeof value === "number") return value;
  if (typeof value === "boolean") return Number(value);
  if (value instanceof ArrayBuffer) return { blob: new Uint8Array(value).toBase64() };
  if (ArrayBuffer.isView(value) || (Array.isArray(value) && value.every(isByte)))
    return { blob: new Uint8Array(Object(value)).toBase64() };
  throw failure("D1_TYPE_ERROR", `Type '${typeof value}' not supported for value '${value}'`);
}

/** Returns what remains of a value after D1 has sent it as JSON. @param {any} value */
function fromWire(value) {
  if (value === null || typeof value !== "object") return value;
  if (value.integer) return Number(value.integer);
  if (value.real) return null;
  return value.json ? decodeValue(value) : Array.from(decodeValue(value));
}

/** @param {string[]} columns @param {any[]} row */
function record(columns, row) {
  /** @type {Record<string, unknown>} */
  const result = {};
  for (let i = 0; i < columns.length; i++) result[columns[i]] = fromWire(row[i]);
  return result;
}

/** @param {Result} result @param {string} sql */
function outcome({ columns, rows, meta }, sql) {
  meta.changed_db = meta.changes > 0 || /^\s*(create|alter|drop)\b/i.test(sql);
  meta.rows_read = rows.length;
  meta.rows_written = meta.changes;
  return { success: true, meta, results: rows.map((row) => record(columns, row)) };
}

/** Rewords the error of a call, whose stack shows the caller. @param {any} error @returns {never} */
function rethrow(error) {
  Object.defineProperty(error, "cause", { value: new Error(error.message), writable: true });
  error.message = `D1_ERROR: ${error.message}`;
  throw error;
}

/** @param {D1PreparedStatement} prepared */
const hasSQL = ({ statement }) => statement.replace(/--.*/g, "").trim() !== "";

/** The row that each event has inserted last. @type {WeakMap<object, number>} */
const lastIds = new WeakMap();

// Captures a call of last_insert_rowid outside quotations, comments and definitions.
const callOfLastId =
  /(['"`]).*?\1|\[.*?\]|--[^\n]*|\/\*.*?\*\/|\b(?:create|alter)\b.*|\b(last_insert_rowid\s*\(\s*\))/gis;

/**
 * Makes last_insert_rowid() fall back to the row of an earlier call. D1 has one connection, whereas
 * each call here has a new session.
 * @param {string} sql @param {number} id
 */
function withLastId(sql, id) {
  if (!sql.toLowerCase().includes("last_insert_rowid")) return sql;
  return sql.replace(callOfLastId, (token, _, call) =>
    call ? `coalesce(nullif(${call},0),${id})` : token,
  );
}

const fallbackToLastId = /coalesce\(nullif\((last_insert_rowid[\s()]+),0\),-?\d+\)/gi;

/** Undoes withLastId in the columns that are named after their expression. @param {Result} result */
function restoreNames(result) {
  result.columns = result.columns.map((name) => name.replace(fallbackToLastId, "$1"));
}

/**
 * Runs statements in one transaction, and converts their results.
 * @template T
 * @param {Connection} connection
 * @param {D1PreparedStatement[]} statements
 * @param {(results: Result[]) => T} convert
 * @returns {Promise<T>}
 */
function send({ task, latest }, statements, convert) {
  const event = task.ended ? current : task; // a binding may outlive its event
  const lastId = lastIds.get(event);
  const all = statements.map((s) => ({
    sql: lastId ? withLastId(s.statement, lastId) : s.statement,
    args: s.params,
    latest,
  }));
  return task.call("d1", all).then((/** @type {any} */ { head }) => {
    if (lastId) head.forEach(restoreNames);
    const id = head[head.length - 1]?.meta.last_row_id;
    if (id) lastIds.set(event, Number.isSafeInteger(id) ? id : 0);
    return convert(head);
  }, rethrow);
}

class D1PreparedStatement {
  #connection;

  /** @param {Connection} connection @param {string} statement @param {unknown[]} params */
  constructor(connection, statement, params) {
    this.#connection = connection;
    this.statement = statement;
    this.params = params;
  }

  /** @param {unknown[]} values */
  bind(...values) {
    return new D1PreparedStatement(this.#connection, this.statement, values.map(toParameter));
  }

  run() {
    return this.all();
  }

  all() {
    return send(this.#connection, [this], (results) => outcome(results[0], this.statement));
  }

  /** @param {string} [column] */
  first(column) {
    return send(this.#connection, [this], (results) => {
      const { columns, rows } = results[0];
      if (rows.length === 0) return null;
      if (column === undefined) return record(columns, rows[0]);
      if (columns.includes(column)) return record(columns, rows[0])[column];
      throw failure("D1_COLUMN_NOTFOUND", `Column not found (${column})`, "Column not found");
    });
  }

  /** @param {{columnNames?: boolean}} [options] */
  raw(options) {
    return send(this.#connection, [this], (results) => {
      const values = results[0].rows.map((row) => row.map(fromWire));
      return options?.columnNames ? [results[0].columns, ...values] : values;
    });
  }
}

export class D1Database extends Database {
  #connection;

  /** @param {Connection["task"]} task @param {boolean} latest */
  constructor(task, latest) {
    super(task, latest);
    this.#connection = { task, latest };
  }

  /** @param {string} sql @returns {any} */
  prepare(sql) {
    return new D1PreparedStatement(this.#connection, `${sql}`, []);
  }

  /** @param {D1PreparedStatement[]} statements */
  async batch(statements) {
    const sent = statements.filter(hasSQL);
    return send(this.#connection, sent, (results) =>
      results.map((result, i) => outcome(result, sent[i].statement)),
    );
  }

  /** Runs each line as a statement. Like D1, it quotes the first whichever fails. @param {string} script */
  async exec(script) {
    const lines = script.trim().split("\n");
    try {
      const results = await this.batch(lines.map((line) => this.prepare(line)));
      return { count: results.length, duration: results[0].meta.duration };
    } catch (error) {
      throw failure(
        "D1_EXEC_ERROR",
        `Error in line 1: ${lines[0]}: ${Object(error).cause?.message}`,
      );
    }
  }
}
