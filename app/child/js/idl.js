// The conversions of Web IDL that the interfaces share, and the way into Go.

export const native = globalThis.native
delete globalThis.native

// Passed to a constructor by the runtime itself, which needs no checks.
export const internal = Symbol('internal')

// Whether the deployment asks for workerd's behaviour where that differs from the standards.
export const mode = { workerd: false }

export const ignore = () => {}
export const isObject = value => Object(value) === value
export const usvString = value => `${value}`.toWellFormed()
export const isBytes = value => value instanceof ArrayBuffer || ArrayBuffer.isView(value)

// Returns a view of a BufferSource, not a copy.
export function bytesOf(source) {
  if (ArrayBuffer.isView(source)) {
    if (source.buffer.detached) return new Uint8Array()
    return new Uint8Array(source.buffer, source.byteOffset, source.byteLength)
  }
  if (source instanceof ArrayBuffer || source instanceof SharedArrayBuffer) {
    return new Uint8Array(source.detached ? 0 : source)
  }
  throw new TypeError('expected an ArrayBuffer or a view of one')
}

export function concat(chunks) {
  const all = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0))
  let offset = 0
  for (const chunk of chunks) {
    all.set(chunk, offset)
    offset += chunk.length
  }
  return all
}

export const encode = text => new Uint8Array(native('encode', text))
export const decode = bytes => native('decode', 'utf-8', bytes, true)[0]
export const withoutBOM = text => (text[0] === '\ufeff' ? text.slice(1) : text)

// Converts a sequence of pairs, or a record.
export function pairsOf(init, convert) {
  if (!isObject(init)) throw new TypeError('expected an object or a list of pairs')
  if (init[Symbol.iterator] !== undefined) {
    return Array.from(init, pair => {
      const items = isObject(pair) ? [...pair] : []
      if (items.length !== 2) throw new TypeError('expected a pair of name and value')
      return [convert(items[0]), convert(items[1])]
    })
  }
  const pairs = []
  for (const key of Reflect.ownKeys(init)) {
    if (Reflect.getOwnPropertyDescriptor(init, key)?.enumerable) {
      pairs.push([convert(key), convert(init[key])])
    }
  }
  return pairs
}

// Gives a class the methods of a pair iterable. They see changes made while they run.
export function iterable(type, pairs) {
  const cursor = Symbol('cursor')
  const prototype = {
    __proto__: Iterator.prototype,
    next() { return this[cursor]() },
  }
  const iterate = (owner, pick, index = 0) => ({
    __proto__: prototype,
    [cursor]() {
      const pair = pairs(owner)[index++]
      return { value: pair && pick(pair), done: !pair }
    },
  })
  Object.assign(type.prototype, {
    entries() { return iterate(this, pair => pair.slice()) },
    keys() { return iterate(this, pair => pair[0]) },
    values() { return iterate(this, pair => pair[1]) },
    forEach(callback, self) {
      if (typeof callback !== 'function') throw new TypeError('expected a function')
      for (const [name, value] of this) callback.call(self, value, name, this)
    },
  })
  type.prototype[Symbol.iterator] = type.prototype.entries
}

// Returns pairs in which the entry takes the place of all with its name.
export function replacing(pairs, entry) {
  const first = pairs.findIndex(([name]) => name === entry[0])
  const others = pairs.filter(([name]) => name !== entry[0])
  return others.toSpliced(first < 0 ? others.length : first, 0, entry)
}

// Makes values global, and lets the instances of classes tell their names.
export function expose(values) {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(globalThis, name, { value, writable: true, configurable: true })
    if (value.prototype) {
      const tag = { value: name, configurable: true }
      Object.defineProperty(value.prototype, Symbol.toStringTag, tag)
    }
  }
}
