// Headers. As on other servers, no name is forbidden.

import { expose, iterable, mode, pairsOf } from './idl.js'

export const token = /^[\w!#$%&'*+.^`|~-]+$/
const plainValue = /^[!-~](?:[ -~]*[!-~])?$/
const latin1 = /^[\0-\xff]*$/

function byteString(value) {
  const text = `${value}`
  if (mode.workerd) return text
  if (!latin1.test(text)) throw new TypeError('a header takes only Latin-1 characters')
  return text
}

function nameOf(value) {
  const name = `${value}`
  if (!token.test(name)) throw new TypeError(`invalid header name ${JSON.stringify(name)}`)
  return name.toLowerCase()
}

function valueOf(value) {
  if (typeof value === 'string' && plainValue.test(value)) return value
  const text = byteString(value).replace(/^[\t\n\r ]+|(?<![\t\n\r ])[\t\n\r ]+$/g, '')
  if (/[\0\r\n]/.test(text)) throw new TypeError('a header value cannot have line breaks or NUL')
  return text
}

// Fields are what the node sends and takes: an object of names in lower case and lists of values.
export let fieldsOf, fromFields, copyHeaders

class Headers {
  #fields = { __proto__: null }
  #sorted
  #immutable

  static {
    iterable(this, headers => headers.#sorted ??= headers.#sort())
    fieldsOf = headers => headers.#fields
    fromFields = (fields, immutable) => {
      const headers = new Headers()
      Object.assign(headers.#fields, fields)
      headers.#immutable = immutable
      return headers
    }
    copyHeaders = headers => fromFields(headers.#fields, headers.#immutable)
  }

  constructor(init) {
    if (init === undefined) return
    for (const pair of pairsOf(init, byteString)) this.append(pair[0], pair[1])
  }

  get(name) { return this.#fields[nameOf(name)]?.join(', ') ?? null }
  getSetCookie() { return this.#fields['set-cookie']?.slice() ?? [] }
  has(name) { return nameOf(name) in this.#fields }
  set(name, value) { this.#change()[nameOf(name)] = [valueOf(value)] }
  delete(name) { delete this.#change()[nameOf(name)] }

  append(name, value) {
    name = nameOf(name)
    this.#change()[name] = (this.#fields[name] ?? []).concat(valueOf(value))
  }

  #change() {
    if (this.#immutable) throw new TypeError('immutable headers; use new Response(old.body, old)')
    this.#sorted = undefined
    return this.#fields
  }

  #sort() {
    return Object.keys(this.#fields).sort().flatMap(name => {
      const values = this.#fields[name]
      return (name === 'set-cookie' ? values : [values.join(', ')]).map(value => [name, value])
    })
  }
}

expose({ Headers })
