// The events that run, their calls to the node, and their timers.

import { bind } from './context.js'
import { expose, native } from './idl.js'

export const tasks = new Map()
export let current // the task whose turn it is

const timers = [] // the one that is due next comes last
const idle = [] // tasks that may have ended in this turn
let lastID = 0

// A task is one event. It lasts while it has promises to wait for, or calls.
export class Task {
  calls = new Map()
  pending = 0
  ended = false

  constructor(id) {
    this.id = id
    tasks.set(id, this)
  }

  send(op, head, body) {
    native('send', op, this.id, 0, JSON.stringify(head), body)
  }

  // Resolves to the head and the body of the reply.
  call(op, head, body, signal) {
    if (this.ended && this !== current) return current.call(...arguments) // a kept binding
    return new Promise((resolve, reject) => {
      const id = lastID = lastID % 0x7fffffff + 1
      native('send', op, this.id, id, JSON.stringify(head), body)
      // The error is made now, while the stack still shows who called.
      this.calls.set(id, { resolve, reject, error: op === 'fetch' ? new TypeError() : new Error() })
      this.pending++
      signal?.addEventListener('abort', () => this.takeCall(id)?.reject(signal.reason))
    })
  }

  takeCall(id) {
    const call = this.calls.get(id)
    if (this.calls.delete(id)) this.release()
    return call
  }

  waitUntil(promise) {
    this.pending++
    Promise.resolve(promise).catch(reportError).then(() => this.release())
  }

  release() {
    if (--this.pending === 0) idle.push(this)
  }

  end(heir) {
    this.ended = true
    tasks.delete(this.id)
    for (let i = timers.length - 1; i >= 0; i--) {
      if (timers[i].task !== this) continue
      if (heir && !timers[i].repeats) timers[i].task = heir
      else timers.splice(i, 1)
    }
    native('end', this.id)
  }
}

export function beginTurn(task) {
  current = task
}

export function endTurn() {
  while (idle.length > 0) {
    const task = idle.pop()
    if (task.pending === 0 && !task.ended) task.end(timers.length > 0 && heirOf(task))
  }
  const next = timers.at(-1)
  if (next) native('alarm', next.task.id, next.due - native('now'))
}

// A task that waits for nothing of its own may have gone on in the turns of another, through a
// promise that they share. It inherits the timeouts of that one.
function heirOf(task) {
  const sleeping = new Set(timers.map(timer => timer.task))
  return sleeping.has(task) &&
    tasks.values().find(other => other.calls.size === 0 && !sleeping.has(other))
}

export function runTimer() {
  const timer = timers.at(-1)
  if (timer?.task !== current || timer.due > native('now')) return // cleared since the alarm
  timers.pop()
  if (timer.repeats) schedule(timer)
  guarded(timer.run)
}

export function guarded(callback) {
  try {
    callback()
  } catch (error) {
    reportError(error)
  }
}

function schedule(timer) {
  if (timer.task.ended) return
  timer.due = native('now') + timer.delay
  let low = 0
  for (let high = timers.length; low < high;) {
    const middle = (low + high) >> 1
    if (timers[middle].due > timer.due) low = middle + 1
    else high = middle
  }
  timers.splice(low, 0, timer)
}

const setTimer = repeats => (callback, delay, ...args) => {
  if (typeof callback !== 'function') throw new TypeError('a timer needs a function')
  const run = bind(() => callback(...args))
  schedule({ id: ++lastID, task: current, delay: Math.max(delay | 0, 0), repeats, run })
  return lastID
}

function clearTimer(id) {
  const index = timers.findIndex(timer => timer.id === Number(id))
  if (index >= 0) timers.splice(index, 1)
}

expose({
  setTimeout: setTimer(false),
  setInterval: setTimer(true),
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
  queueMicrotask: callback => void Promise.resolve().then(() => guarded(callback)),
  performance: { timeOrigin: Date.now() - native('now'), now: () => native('now') },
})
