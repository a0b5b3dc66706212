// What the event loop in Go calls: it turns frames into calls of the application's handlers.

import { announcedLengths, nextChunk, receiveBody, remote } from './body.js'
import { describe } from './console.js'
import { EmailMessage, configure, newEnv, sharedEnv } from './env.js'
import { onAbort } from './events.js'
import { aborterOf, responseState } from './fetch.js'
import { fieldsOf } from './headers.js'
import { expose, ignore, internal, mode, native } from './idl.js'
import { environment, load } from './lazy.js'
import { Task, beginTurn, endTurn, runTimer, tasks } from './loop.js'

let application
const unhandled = new Map()

function invoke(name, task, argument, user) {
  const env = newEnv(task, user)
  const waitUntil = promise => task.waitUntil(promise)
  const context = { waitUntil, passThroughOnException: ignore, props: {} }
  if (application[name]) return application[name](argument, env, context)
  return new application(context, env)[name](argument) // a WorkerEntrypoint
}

// The frames that start an event.
const events = {
  async load(task, setup) {
    const workerd = setup.workerd && load('workerd/scope.js')
    configure(task, setup)
    if (native('isScript')) workerd.exposeBindings(sharedEnv, setup)
    Object.assign(environment, setup.variables)
    const [evaluated, exports] = native('evaluate')
    await evaluated
    application = exports?.default ?? workerd?.listeningHandlers()
    const handlers = ['fetch', 'email', 'scheduled']
      .filter(name => (application?.[name] ?? application?.prototype?.[name])?.call)
    if (handlers.length === 0) {
      throw new TypeError('no handler; write export default { fetch(request, env) { … } }')
    }
    task.send('respond', handlers)
  },

  async fetch(task, head, buffer) {
    head.task = task
    if (mode.workerd) head.redirect = 'manual'
    head.body = receiveBody(task, head.stream, buffer)
    return respond(task, await invoke('fetch', task, new Request(internal, head), head.user))
  },

  email: (task, head, buffer) =>
    invoke('email', task, new EmailMessage(task, head, receiveBody(task, head.stream, buffer))),

  scheduled: (task, head) => invoke('scheduled', task, { ...head, noRetry: ignore }),
}

// The frames for an event that runs.
const signals = {
  timer: runTimer,
  cancel: task => task.end(),
  abort: task => aborterOf(task).abort(),
  pull: task => task.pulled(),
  reply: (task, call, head, body) => task.takeCall(call)?.resolve({ head, body }),

  refuse(task, call, message) {
    const waiting = task.takeCall(call)
    waiting?.reject(Object.assign(waiting.error, { message }))
  },
}

function respond(task, response) {
  if (!(response instanceof Response) || response.status === 0) {
    throw new TypeError('the fetch handler did not return a Response')
  }
  const { status, headers, body, encodeBody } = responseState(response)
  const head = { status, fields: fieldsOf(headers) }
  const content = body?.take()
  if (mode.workerd && body && head.fields['content-encoding'] && encodeBody !== 'manual') {
    encodeAsLabelled(head, content)
  }
  if (!body?.isStream) return task.send('respond', head, content)
  const reader = content.getReader()
  const held = remote.get(content)
  if (held?.task === task && !head.gzip) return task.send('respond', { ...head, stream: held.id })
  task.send('respond', { ...head, chunked: true, length: announcedLengths.get(content) })
  return sendChunks(task, reader)
}

// Has the node compress a body. Trivet has no Brotli, so such a body loses its label instead.
function encodeAsLabelled(head, content) {
  if (remote.get(content)?.encodeBody === 'manual') return
  const { 'content-encoding': [coding], ...others } = head.fields
  head.gzip = coding === 'gzip'
  if (coding === 'br') head.fields = others
}

// Answers each pull with a chunk, until the stream ends or the client goes away.
function sendChunks(task, reader) {
  return new Promise((resolve, reject) => {
    onAbort(aborterOf(task).signal, reason => resolve(reader.cancel(reason).catch(ignore)))
    task.pulled = () => nextChunk(reader).then(chunk => {
      task.send('chunk', null, chunk)
      if (!chunk) resolve()
    }).catch(reject)
  })
}

async function start(event, task, head, body) {
  task.pending++
  try {
    await event(task, head, body)
  } catch (error) {
    task.send('fail', null, describe(error))
  }
  task.release()
}

export function dispatch(op, id, call, json, body) {
  const task = op in events ? new Task(id) : tasks.get(id)
  if (!task) return
  const head = json && JSON.parse(json)
  beginTurn(task)
  if (op in events) start(events[op], task, head, body)
  else signals[op](task, call, head, body)
}

export function rejected(promise, reason, handled) {
  if (handled) unhandled.delete(promise)
  else unhandled.set(promise, reason)
}

// Ends a turn, after its microtasks.
export function settle() {
  if (unhandled.size > 0) {
    const reasons = new Set(unhandled.values())
    unhandled.clear()
    reasons.forEach(reportError)
  }
  endTurn()
}

// Libraries choose their code for Workers by this name.
expose({ self: globalThis, navigator: { userAgent: 'Cloudflare-Workers' } })
