// Request, Response and fetch.

import { Body, mixInBody, newBody, receiveBody, remote } from './body.js'
import { copyHeaders, fieldsOf, fromFields, token } from './headers.js'
import { expose, internal, isObject, mode } from './idl.js'
import { current } from './loop.js'

// Only redirect has an effect on a server. The first value of each is its default.
const choices = {
  redirect: ['follow', 'error', 'manual'],
  mode: ['cors', 'no-cors', 'same-origin'],
  credentials: ['same-origin', 'omit', 'include'],
  cache: ['default', 'no-store', 'reload', 'no-cache', 'force-cache', 'only-if-cached'],
  duplex: ['half'],
  referrerPolicy: [
    '', 'no-referrer', 'no-referrer-when-downgrade', 'same-origin', 'origin', 'strict-origin',
    'origin-when-cross-origin', 'strict-origin-when-cross-origin', 'unsafe-url',
  ],
}

// Gives a class getters for its state, with defaults.
function attributes(type, stateOf, defaults) {
  for (const [name, value] of Object.entries(defaults)) {
    Object.defineProperty(type.prototype, name, {
      enumerable: true,
      configurable: true,
      get() { return stateOf(this)[name] ?? value },
    })
  }
}

function methodOf(value) {
  const method = `${value}`
  if (!token.test(method) || /^(connect|trace|track)$/i.test(method)) {
    throw new TypeError(`invalid method ${method}`)
  }
  if (mode.workerd) return method.toUpperCase()
  return /^(delete|get|head|options|post|put)$/i.test(method) ? method.toUpperCase() : method
}

function urlOf(input) {
  const url = new URL(input)
  if (mode.workerd) return url.href
  if (url.username || url.password) throw new TypeError('credentials belong in a header')
  return url.href
}

function applyOptions(state, init) {
  for (const name in choices) {
    if (init[name] === undefined || (mode.workerd && name !== 'redirect')) continue
    state[name] = `${init[name]}`
    if (!choices[name].includes(state[name])) throw new TypeError(`invalid ${name} ${state[name]}`)
  }
  if (init.integrity) throw new TypeError('integrity is not supported; use crypto.subtle.digest')
  if (init.method !== undefined) state.method = methodOf(init.method)
  if (init.keepalive !== undefined) state.keepalive = !!init.keepalive
  if (init.signal !== undefined) state.signal = init.signal ?? new AbortController().signal
  if (mode.workerd) state.cf = init.cf ?? state.cf
  else if (init.referrer !== undefined) state.referrer = init.referrer && new URL(init.referrer).href
}

export let requestState, responseState

class Request {
  #state

  static {
    requestState = request => request.#state
    mixInBody(this, request => request.#state.body)
    attributes(this, requestState, {
      ...Object.fromEntries(Object.keys(choices).map(name => [name, choices[name][0]])),
      method: 'GET', url: '', destination: '', referrer: 'about:client', integrity: '',
      keepalive: false, isReloadNavigation: false, isHistoryNavigation: false,
    })
  }

  constructor(input, init) {
    this.#state = init
    if (input === internal) return
    init ??= {}
    const old = input instanceof Request ? input : undefined
    const state = this.#state = old ? { ...old.#state } : { url: urlOf(input) }
    applyOptions(state, init)
    state.headers = new Headers(init.headers === undefined ? old?.headers : init.headers)
    if ((init.body ?? state.body) == null) return
    if (this.method === 'GET' || this.method === 'HEAD') {
      throw new TypeError(`a ${this.method} request cannot have a body`)
    }
    if (init.body != null) state.body = newBody(init.body, state.headers)
    else if (!state.body.isStream) state.body = new Body(state.body.take())
    else state.body = new Body(state.body.take().pipeThrough(new TransformStream()))
  }

  get headers() { return this.#state.headers ??= fromFields(this.#state.fields) }
  get signal() { return this.#state.signal ??= aborterOf(this.#state.task ?? {}).signal }
  clone() { return new Request(internal, cloneState(this.#state, this.headers)) }
}

export const isIncoming = value => value instanceof Request && !!requestState(value).task

export const aborterOf = task => task.aborter ??= new AbortController()

const cloneState = (state, headers) =>
  ({ ...state, headers: copyHeaders(headers), body: state.body?.clone() })

const forbidsBody = status => status === 204 || status === 205 || status === 304

function newResponseState(init, hasBody) {
  if (init != null && !isObject(init)) throw new TypeError('expected an object of options')
  const status = init?.status === undefined ? 200 : init.status & 0xffff
  const statusText = init?.statusText === undefined ? '' : `${init.statusText}`
  if (status < 200 || status > 599) throw new RangeError('a status is between 200 and 599')
  if (statusText && /[^\t -~\x80-\xff]/.test(statusText)) throw new TypeError('invalid statusText')
  if (hasBody && forbidsBody(status)) {
    throw new TypeError(`a response with status ${status} cannot have a body`)
  }
  const encodeBody = init && (init instanceof Response ? responseState(init) : init).encodeBody
  return { status, statusText, headers: new Headers(init?.headers), body: null, encodeBody }
}

class Response {
  #state

  static {
    responseState = response => response.#state
    mixInBody(this, response => response.#state.body)
    attributes(this, responseState,
      { status: 0, statusText: '', headers: null, type: 'default', url: '', redirected: false })
  }

  constructor(body = null, init) {
    if (body === '' && mode.workerd && forbidsBody(init?.status)) body = null
    const state = this.#state = body === internal ? init : newResponseState(init, body !== null)
    if (body !== internal && body !== null) state.body = newBody(body, state.headers)
  }

  static json(value, init) {
    const text = JSON.stringify(value)
    if (text === undefined) throw new TypeError('the value cannot be written as JSON')
    const state = newResponseState(init, true)
    fieldsOf(state.headers)['content-type'] ??= ['application/json']
    state.body = new Body(text)
    return new Response(internal, state)
  }

  static redirect(url, status = 302) {
    const headers = fromFields({ location: [new URL(url).href] }, true)
    if (![301, 302, 303, 307, 308].includes(+status)) throw new RangeError('not a redirect status')
    return new Response(internal, { status: +status, headers })
  }

  static error() { return new Response(internal, { type: 'error', headers: fromFields({}, true) }) }

  get ok() { return this.status >= 200 && this.status < 300 }
  clone() { return new Response(internal, cloneState(this.#state, this.headers)) }
}

/** Copies a response without turning its body into a stream. @returns {any} */
export const withMutableHeaders = response =>
  new Response(internal, { ...responseState(response), headers: fromFields(fieldsOf(response.headers)) })

// Has the node answer a request: from the network, or from the site's files.
export async function roundTrip(task, op, request) {
  const { body, signal } = requestState(request)
  const content = body?.isStream ? await body.read() : body?.read()
  signal?.throwIfAborted()
  if (task.ended) task = current
  const { method, url, redirect } = request
  const fields = fieldsOf(request.headers)
  const { head } = await task.call(op, { method, url, redirect, fields }, content, signal)
  head.headers = fromFields(head.fields, true)
  head.body = receiveBody(task, head.stream, null, signal)
  if (head.body && head.fields['content-encoding']) { // the node has not decoded it
    head.encodeBody = remote.get(head.body.content).encodeBody = 'manual'
  }
  return new Response(internal, head)
}

const fetch = async (input, init) => roundTrip(current, 'fetch', new Request(input, init))

expose({ Request, Response, fetch })
