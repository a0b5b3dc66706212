// The console, and how values and errors are written into the log.

import { expose, isObject, native } from './idl.js'
import { current } from './loop.js'

const maxDepth = 4
const maxItems = 100
const maxText = 32 << 10
const shownKeys = {
  Request: ['method', 'url'], Response: ['status', 'url'], Blob: ['size', 'type'],
  File: ['name', 'size', 'type'],
}

function inspect(value, parents = []) {
  if (typeof value === 'string') return parents.length > 0 ? JSON.stringify(value) : value
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return `[Function ${value.name}]`
  if (!isObject(value) || value instanceof RegExp) return String(value)
  if (parents.includes(value)) return '[Circular]'
  if (parents.length > maxDepth) return '…'
  const inner = item => inspect(item, [...parents, value])
  if (value instanceof Error) {
    const cause = value.cause !== undefined && `caused by ${inner(value.cause)}`
    return [`${value}`, native('locate', value.stack), cause].filter(Boolean).join('\n')
  }
  if (value instanceof Date || value instanceof URL) return `${value.toJSON()}`
  const type = value.constructor?.name ?? 'Object'
  const prefix = type === 'Object' || type === 'Array' ? '' : `${type} `
  if (value[Symbol.iterator] && !value.next) return `${prefix}[${list(value, inner)}]`
  const keys = shownKeys[value[Symbol.toStringTag]] ?? Object.keys(value)
  return `${prefix}{${list(keys, key => `${key}: ${inner(value[key])}`)}}`
}

function list(items, show) {
  const shown = Iterator.from(items).take(maxItems + 1).map(show).toArray().fill('…', maxItems)
  return shown.length > 0 ? ` ${shown.join(', ')} ` : ''
}

export function describe(value) {
  try {
    return inspect(value).slice(0, maxText)
  } catch {
    return '[a value that cannot be shown]'
  }
}

const conversions = { '%d': Number, '%i': parseInt, '%f': parseFloat, '%c': () => '' }

function format([first, ...rest]) {
  if (typeof first === 'string' && rest.length > 0) {
    first = first.replace(/%[sdifoOc%]/g, verb => {
      if (verb === '%%') return '%'
      return rest.length > 0 ? (conversions[verb] ?? describe)(rest.shift()) : verb
    })
  }
  return [first, ...rest].map(describe).join(' ').slice(0, maxText)
}

const logger = level => (...values) => {
  const stack = native('locate', new Error().stack).split('\n', 1)[0]
  current.send('log', { level, stack }, values.length > 0 ? format(values) : '')
}

const [debug, info, warn, error] = ['debug', 'info', 'warn', 'error'].map(logger)
const started = new Map()
const counts = new Map()
const timeLog = (label = 'default', ...values) =>
  info(`${label}: ${performance.now() - started.get(label)} ms`, ...values)

expose({
  reportError: thrown => current.send('log', { uncaught: true }, describe(thrown)),
  console: {
    debug, info, warn, error, log: info, dir: info, table: info, trace: debug,
    group: info, groupCollapsed: info, groupEnd() {}, clear() {}, timeLog,
    count(label = 'default') {
      counts.set(label, (counts.get(label) ?? 0) + 1)
      info(`${label}: ${counts.get(label)}`)
    },
    countReset: (label = 'default') => void counts.delete(label),
    assert: (holds, ...values) => void (holds || error('Assertion failed', ...values)),
    time: (label = 'default') => void started.set(label, performance.now()),
    timeEnd(label = 'default') {
      timeLog(label)
      started.delete(label)
    },
  },
})
