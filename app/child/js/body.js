// The body of a request or a response. Most never become a stream.

import { contentOf, decodeForm, encodeForm, partBytes, streamOf } from './blob.js'
import { onAbort } from './events.js'
import { fieldsOf } from './headers.js'
import { bytesOf, concat, decode, isBytes, mode, withoutBOM } from './idl.js'
import { sourceOf, tee } from './readable.js'

// Streams whose bytes the node holds, with their task and their number there.
export const remote = new WeakMap()

// The lengths of the streams that come from a FixedLengthStream.
export const announcedLengths = new WeakMap()

export class Body {
  taken = false

  // The content is a string, a Uint8Array that nobody changes, or a stream.
  constructor(content) { this.content = content }

  get isStream() { return this.content instanceof ReadableStream }
  get used() { return this.taken || (this.isStream && sourceOf(this.content).disturbed) }

  get stream() {
    if (!this.isStream) {
      this.content = streamOf(partBytes(this.content))
      if (this.taken) this.content.getReader().read()
    }
    return this.content
  }

  check() {
    if (this.used || this.content.locked) throw new TypeError('the body has been used already')
    return this
  }

  take() {
    this.check().taken = true
    return this.content
  }

  clone() {
    if (!this.check().isStream) return new Body(this.content)
    const [mine, other] = tee(this.content, structuredClone)
    this.content = mine
    return new Body(other)
  }

  // Returns a string or bytes, or a promise of bytes.
  read() { return this.isStream ? drain(this.take().getReader()) : this.take() }
}

// Returns the next chunk that is not empty, or nothing at the end.
export async function nextChunk(reader) {
  for (let next; !(next = await reader.read()).done;) {
    const chunk = mode.workerd ? bytesOf(next.value) : next.value
    if (!(chunk instanceof Uint8Array)) throw new TypeError('a body takes only Uint8Arrays')
    if (chunk.length > 0) return chunk
  }
}

async function drain(reader) {
  const chunks = []
  for (let chunk; (chunk = await nextChunk(reader));) chunks.push(chunk)
  return concat(chunks)
}

function extract(value) {
  if (typeof value === 'string') return [value, 'text/plain;charset=UTF-8']
  if (value instanceof ReadableStream) return [new Body(value).check().content]
  if (isBytes(value)) return [bytesOf(value).slice()]
  if (value instanceof Blob) return [contentOf(value), value.type]
  if (value instanceof FormData) return encodeForm(value)
  if (value instanceof URLSearchParams) {
    return [`${value}`, 'application/x-www-form-urlencoded;charset=UTF-8']
  }
  return extract(`${value}`)
}

// Makes a body of what a program gives, and adds its type to headers that have none.
export function newBody(value, headers) {
  const extracted = extract(value)
  if (extracted[1]) fieldsOf(headers)['content-type'] ??= [extracted[1]]
  return new Body(extracted[0])
}

// Makes the body of a message from the node, which has either sent it along or holds it.
export function receiveBody(task, id, buffer, signal) {
  if (!id) return buffer ? new Body(new Uint8Array(buffer)) : null
  const stream = new ReadableStream({
    start: controller => onAbort(signal, reason => controller.error(reason)),
    async pull(controller) {
      if (task.ended) throw new TypeError('the request that this body belongs to has ended')
      const { body } = await task.call('read', id, null, signal)
      if (body) controller.enqueue(new Uint8Array(body))
      else controller.close()
    },
  }, { highWaterMark: 0 })
  remote.set(stream, { task, id })
  return new Body(stream)
}

const toText = data => withoutBOM(typeof data === 'string' ? data.toWellFormed() : decode(data))

// Gives Request or Response the members that read a body.
export function mixInBody(type, bodyOf) {
  const reading = convert => async function () {
    return convert(await bodyOf(this)?.read() ?? '', this.headers.get('content-type') ?? '')
  }
  Object.defineProperties(type.prototype, Object.getOwnPropertyDescriptors({
    get body() { return bodyOf(this)?.stream ?? null },
    get bodyUsed() { return bodyOf(this)?.used ?? false },
    text: reading(toText),
    json: reading(data => JSON.parse(toText(data))),
    bytes: reading(data => partBytes(data).slice()),
    arrayBuffer: reading(data => partBytes(data).slice().buffer),
    blob: reading((data, type) => new Blob([data], { type: type.replace(/;\s+/g, ';') })),
    formData: reading((data, type) => decodeForm(partBytes(data), type)),
  }))
}
