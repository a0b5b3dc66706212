// @ts-check
// A Worker that lists the data of its bindings. The test names them D1…, KV… and R2….

const tables = `SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB '_cf_*'
  AND name NOT GLOB 'sqlite_*' AND name NOT IN ('_migrations', 'd1_migrations') ORDER BY 1`;

/** @type {Record<string, (binding: any) => AsyncGenerator<unknown[]>>} */
const readers = {
  async *D1(db) {
    for (const [table] of await db.prepare(tables).raw()) {
      const rows = await db.prepare(`SELECT * FROM "${table}"`).raw({ columnNames: true });
      for (const row of rows) yield [table, ...row];
    }
  },
  async *KV(kv) {
    for (const { name, metadata } of (await kv.list()).keys)
      yield [name, metadata, await kv.get(name)];
  },
  async *R2(bucket) {
    for (const { key } of (await bucket.list()).objects) {
      const object = await bucket.get(key);
      yield [key, object.httpMetadata.contentType, object.customMetadata, await object.text()];
    }
  },
};

export default {
  /** @param {Request} _ @param {Record<string, unknown>} env */
  async fetch(_, env) {
    let text = "";
    for (const name of Object.keys(env).sort()) {
      for await (const item of readers[name.slice(0, 2)]?.(env[name]) ?? []) {
        text += `${name} ${JSON.stringify(item)}\n`;
      }
    }
    return new Response(text);
  },
};
