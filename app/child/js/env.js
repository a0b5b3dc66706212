// What a handler gets: env with its bindings, and an incoming message.

import { partBytes } from './blob.js'
import { Database } from './database.js'
import { isIncoming, roundTrip } from './fetch.js'
import { fieldsOf, fromFields } from './headers.js'
import { concat, mode, native } from './idl.js'
import { KVNamespace } from './kv.js'
import { load } from './lazy.js'
import { R2Bucket } from './r2.js'
import { Store } from './store.js'

function addressOf(who) {
  return typeof who === 'object' ? { name: who.name, email: who.email } : { email: `${who}` }
}

const addressesOf = list => [list ?? []].flat().map(addressOf)

class Mail {
  #task

  constructor(task) { this.#task = task }

  async send({ from, to, cc, bcc, replyTo, attachments = [], ...rest }) {
    const contents = attachments.map(file => partBytes(file.content ?? file))
    const message = {
      ...rest,
      from: addressOf(from),
      to: addressesOf(to),
      cc: addressesOf(cc),
      bcc: addressesOf(bcc),
      replyTo: addressesOf(replyTo),
      attachments: attachments.map(({ name, filename = name, type }, i) =>
        ({ filename, type, size: contents[i].length })),
    }
    return (await this.#task.call('mail', message, concat(contents))).head
  }
}

class Files {
  #task

  constructor(task) { this.#task = task }

  async fetch(input, init) {
    if (typeof input === 'string') input = new URL(input, 'https://files.invalid')
    return roundTrip(this.#task, 'files', new Request(input, init))
  }
}

// Follows redirects among the files, as fetch does. The visitor follows those of their own request.
class Assets extends Files {
  async fetch(input, init) {
    if (typeof input === 'string') input = new URL(input, 'https://files.invalid')
    let request = new Request(input, init)
    const follows = request.redirect === 'follow' && !request.body &&
      !isIncoming(request) && !isIncoming(init)
    for (let hops = 0; ; hops++) {
      const response = await super.fetch(request)
      const to = follows && hops < 5 && response.status >= 300 && response.headers.get('location')
      if (!to || !/^\/(?!\/)/.test(to)) return response
      if (response.headers.has('x-trivet-redirect')) return response
      request = new Request(new URL(to, request.url), request)
    }
  }
}

// The interface is that of Workers KV.
class Cache {
  #task

  constructor(task) { this.#task = task }

  async get(key, options) {
    const type = (typeof options === 'string' ? options : options?.type) ?? 'text'
    const { head: found, body } = await this.#task.call('cache.get', { key: `${key}` })
    if (!found) return null
    const value = new Response(body ?? '')
    return type === 'stream' ? value.body : value[type]()
  }

  async put(key, value, { expiration, expirationTtl } = {}) {
    if (value instanceof ReadableStream) value = await new Response(value).bytes()
    const ttl = expirationTtl ?? (expiration && expiration - Date.now() / 1000)
    await this.#task.call('cache.put', { key: `${key}`, ttl }, partBytes(value))
  }

  async delete(key) { await this.#task.call('cache.delete', { key: `${key}` }) }

  async list({ prefix = '' } = {}) {
    const { head } = await this.#task.call('cache.list', { key: `${prefix}` })
    return { keys: head.map(name => ({ name })), list_complete: true }
  }
}

export function unsupported(what) {
  const fail = () => { throw new TypeError(`${what} is not supported`) }
  const isMethod = key => typeof key === 'string' && key !== 'then' && key !== 'toJSON'
  return new Proxy({ [Symbol.toPrimitive]: fail }, { get: (plain, key) => plain[key] ?? (isMethod(key) ? fail : undefined) })
}

// Creates the bindings of a manifest, by kind.
const binders = {
  assets: task => new Assets(task),
  d1: task => new (mode.workerd ? load('workerd/d1.js').D1Database : Database)(task, true),
  json: (task, { value }) => value,
  kv: (task, { name }) => new KVNamespace(new Store(task, name)),
  r2: (task, { name }) => new R2Bucket(new Store(task, name)),
  site: (task, { store }) => new KVNamespace(load('workerd/site.js').siteStore(new Assets(task), store)),
}

let variables
let bindings

// The env of cloudflare:workers. All events share it, so it has no user.
export const sharedEnv = {}

export function configure(task, setup) {
  variables = setup.variables
  bindings = setup.bindings ?? []
  Object.assign(sharedEnv, newEnv(task))
}

export function newEnv(task, user = null) {
  const env = {
    DB: new Database(task, true),
    MAIL: new Mail(task),
    FILES: new Files(task),
    ASSETS: new Assets(task),
    CACHE: new Cache(task),
    ...variables,
    user,
  }
  for (const binding of bindings) {
    const bind = binders[binding.kind]
    env[binding.name] = bind ? bind(task, binding) : unsupported(`the binding ${binding.name}`)
  }
  return env
}

export class EmailMessage {
  #task
  #body

  constructor(task, { id, from, to, size, fields }, body) {
    Object.assign(this, { id, from, to, rawSize: size, headers: fromFields(fields, true) })
    this.#task = task
    this.#body = body
  }

  get raw() { return this.#body.stream }

  async parse() {
    const [subject, text, html, files] = native('parseMail', await this.#body.read())
    const attachments = files.map(([name, type, data]) => new File([data], name, { type }))
    return { subject, text, html, attachments }
  }

  setReject(reason) {
    this.#task.call('reject', { id: this.id, reason: `${reason}` }).catch(reportError)
  }

  async forward(to, headers) {
    const fields = fieldsOf(new Headers(headers))
    await this.#task.call('forward', { id: this.id, to: `${to}`, fields })
  }

  reply() { throw new TypeError('reply is not supported; use env.MAIL.send') }
}
