// What Trivet gives an application. The web interfaces are in TypeScript's library "WebWorker".
// Declare your variables and secrets in a .d.ts file of your own: interface Env { KEY: string }

interface Env {
  DB: D1Database
  MAIL: { send(message: OutgoingMail): Promise<{ messageId: string }> }
  FILES: { fetch(input: Request | URL | string, init?: RequestInit): Promise<Response> }
  ASSETS: Env['FILES']
  CACHE: KeyValueCache
  /** Who is logged in. The id stays when the address changes. */
  user: { id: number, email: string, name: string } | null
}

interface ExportedHandler {
  fetch?(request: Request, env: Env, ctx: ExecutionContext): Response | Promise<Response>
  email?(message: EmailMessage, env: Env, ctx: ExecutionContext): void | Promise<void>
  scheduled?(event: ScheduledEvent, env: Env, ctx: ExecutionContext): void | Promise<void>
}

interface ExecutionContext {
  /** Lets work go on after the response, within the request's limits. */
  waitUntil(promise: Promise<unknown>): void
}

interface CacheStorage {
  readonly default: Cache
}

interface ScheduledEvent {
  cron: string
  /** When the run was due, in milliseconds since 1970. */
  scheduledTime: number
}

type SQLValue = null | number | bigint | string | Uint8Array
type SQLRow = Record<string, SQLValue>

interface D1Database {
  prepare(sql: string): D1PreparedStatement
  /** Runs the statements as one transaction. */
  batch<T = SQLRow>(statements: D1PreparedStatement[]): Promise<D1Result<T>[]>
  /** Runs a script as one transaction. */
  exec(script: string): Promise<{ count: number, duration: number }>
  withSession(constraintOrBookmark?: string): D1Database & { getBookmark(): string }
}

interface D1PreparedStatement {
  bind(...values: unknown[]): D1PreparedStatement
  run<T = SQLRow>(): Promise<D1Result<T>>
  all<T = SQLRow>(): Promise<D1Result<T>>
  first<T = SQLRow>(): Promise<T | null>
  first<T = SQLValue>(column: string): Promise<T | null>
  raw<T = SQLValue[]>(options?: { columnNames?: boolean }): Promise<T[]>
}

interface D1Result<T> {
  success: true
  results: T[]
  meta: { changes: number, last_row_id: number, duration: number }
}

type MailAddress = string | { name?: string, email: string }

interface OutgoingMail {
  from: MailAddress
  to?: MailAddress | MailAddress[]
  cc?: MailAddress | MailAddress[]
  bcc?: MailAddress | MailAddress[]
  replyTo?: MailAddress | MailAddress[]
  subject: string
  text?: string
  html?: string
  attachments?: (File | { filename: string, type?: string, content: BlobPart })[]
}

interface EmailMessage {
  /** The same if the message is handed over again. */
  id: string
  /** The envelope sender. */
  from: string
  to: string
  headers: Headers
  raw: ReadableStream<Uint8Array>
  rawSize: number
  /** Reads raw. */
  parse(): Promise<{ subject: string, text: string, html: string, attachments: File[] }>
  /** Sends it on unchanged, but for headers whose names begin with X-. */
  forward(to: string, headers?: HeadersInit): Promise<void>
  /** Moves it to Trash, and sends its sender a bounce. */
  setReject(reason: string): void
}

/** In the memory of one node: a value can be gone at any time. */
interface KeyValueCache {
  get(key: string, type?: 'text'): Promise<string | null>
  get<T>(key: string, type: 'json'): Promise<T | null>
  get(key: string, type: 'arrayBuffer'): Promise<ArrayBuffer | null>
  put(key: string, value: BlobPart, options?: { expirationTtl?: number }): Promise<void>
  delete(key: string): Promise<void>
  list(options?: { prefix?: string }): Promise<{ keys: { name: string }[] }>
}
