// env.DB, with the interface of Cloudflare's D1.

import { bytesOf, isBytes } from './idl.js'

// What JSON cannot carry travels as an object with one member.
function encodeValue(value, index) {
  if (value === null || typeof value === 'string' || Number.isFinite(value)) return value
  if (typeof value === 'boolean') return Number(value)
  if (typeof value === 'bigint') return { integer: `${value}` }
  if (isBytes(value)) return { blob: bytesOf(value).toBase64() }
  if (Array.isArray(value) && value.every(byte => byte === (byte & 255))) {
    return { blob: Uint8Array.from(value).toBase64() }
  }
  const found = typeof value === 'number' ? value : value?.constructor?.name
  throw new TypeError(`parameter ${index + 1} is ${found}; bind null, a number, a string or bytes`)
}

export function decodeValue(value) {
  if (value === null || typeof value !== 'object') return value
  if (value.json) return JSON.parse(value.json)
  if (value.integer) return BigInt(value.integer)
  return value.real ? Number(value.real) : Uint8Array.fromBase64(value.blob)
}

function record(columns, row) {
  const result = {}
  for (let i = 0; i < columns.length; i++) result[columns[i]] = decodeValue(row[i])
  return result
}

const outcome = ({ columns, rows, meta }) =>
  ({ success: true, meta, results: rows.map(row => record(columns, row)) })

class Statement {
  #task

  constructor(task, sql, latest, args) {
    this.#task = task
    this.sql = sql
    this.latest = latest
    this.args = args
  }

  bind(...values) {
    return new Statement(this.#task, this.sql, this.latest, values.map(encodeValue))
  }

  run() { return this.all() }
  async all() { return outcome((await this.#task.call('query', this)).head) }

  async first(column) {
    const { columns, rows } = (await this.#task.call('query', this)).head
    if (rows.length === 0) return null
    if (column === undefined) return record(columns, rows[0])
    if (!columns.includes(column)) throw new Error(`the result has no column ${column}`)
    return record(columns, rows[0])[column]
  }

  async raw(options) {
    const { columns, rows } = (await this.#task.call('query', this)).head
    const values = rows.map(row => row.map(decodeValue))
    return options?.columnNames ? [columns, ...values] : values
  }
}

// With latest, reads see what was written through any node, as those of D1's primary do.
export class Database {
  #task
  #latest

  constructor(task, latest) {
    this.#task = task
    this.#latest = latest
  }

  prepare(sql) { return new Statement(this.#task, `${sql}`, this.#latest) }

  async exec(script) {
    const start = performance.now()
    if (!script.includes(';')) script = script.replaceAll('\n', '\n;') // D1 takes one in each line
    const { head: count } = await this.#task.call('exec', script)
    return { count, duration: performance.now() - start }
  }

  // A session that continues from a bookmark reads the latest state, which includes any bookmark's.
  withSession(start) {
    const session = new this.constructor(this.#task, !!start && start !== 'first-unconstrained')
    return Object.assign(session, { getBookmark: () => 'first-primary' })
  }

  async dump() { throw new TypeError("dump is not supported; use 'trivet database export'") }

  async batch(statements) {
    if (!statements.every(statement => statement instanceof Statement)) {
      throw new TypeError('batch takes statements from prepare')
    }
    return (await this.#task.call('batch', statements)).head.map(outcome)
  }
}
