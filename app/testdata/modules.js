// A program for Node's modules, Web Crypto and compression. Node and Trivet must answer with the
// same lines, and no case may throw.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import EventEmitter, { on, once } from "node:events";
import os from "node:os";
import path from "node:path";
import querystring from "node:querystring";
import { PassThrough, Readable, Transform, Writable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { finished, pipeline } from "node:stream/promises";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import url from "node:url";
import util from "node:util";
import zlib from "node:zlib";

const { subtle } = crypto;
const hex = (data) => Buffer.from(data).toString("hex");
const each = (items, run) => Promise.all(items.map(run));
const failures = (...runs) =>
  each(runs, (run) =>
    (async () => run())().then(
      () => "none",
      (e) => (e instanceof DOMException ? e.name : e.code),
    ),
  );
const encodings = ["utf8", "latin1", "ascii", "utf16le", "hex", "base64", "base64url"];
const sample = Buffer.from("Grüße 😀 ??>> from the club, twice sixteen");
const [key, iv] = [Buffer.alloc(32, "key"), Buffer.alloc(16, 255)];
const paths = ["", "/", "a/b/../c.tar.gz", "/../a//.b/", "../..", "./x."];

const cases = {
  async storage() {
    const storage = new AsyncLocalStorage();
    const shared = storage.run("other", () => sleep(1));
    // biome-ignore lint/suspicious/noThenProperty: query builders are such thenables
    const thenable = { then: (resolve) => resolve(storage.getStore()) };
    async function* generate() {
      await shared;
      yield storage.getStore();
    }
    const seen = await each([1, 2], (id) =>
      storage.run(id, async () => {
        const stores = [
          await shared.then(() => storage.getStore()),
          await thenable,
          await (async () => thenable)(),
        ];
        for (const value of [null, shared, sleep(3 - id)]) {
          await value;
          stores.push(storage.getStore());
        }
        try {
          await Promise.reject(0);
        } catch {
          stores.push(storage.getStore());
        }
        for await (const store of generate()) stores.push(store);
        for (const later of [setTimeout, setImmediate, queueMicrotask, process.nextTick])
          stores.push(await new Promise((resolve) => later(() => resolve(storage.getStore()))));
        return [
          stores,
          storage.exit(() => storage.getStore()),
          storage.run(
            0,
            AsyncLocalStorage.bind(() => storage.getStore()),
          ),
        ];
      }),
    );
    return [seen, storage.getStore()];
  },
  stackTrace() {
    const target = {};
    function inner() {
      Error.captureStackTrace(target, inner);
    }
    inner();
    return /at \S*(inner|stackTrace) /.exec(target.stack)[1];
  },
  messages() {
    const { port1, port2 } = new MessageChannel();
    port1.postMessage({ a: 1 });
    return new Promise((resolve) => {
      port2.onmessage = ({ data }) => resolve(data);
    });
  },
  computedImport: async () => (await import(["node", "path"].join(":"))).join("a", "b"),
  encodings: () =>
    encodings.map((name) => [
      sample.toString(name),
      hex(Buffer.from("4a6-_ b=ü", name)),
      hex(Buffer.from(sample.toString(name), name)),
    ]),
  decoder: () =>
    encodings.map((name) => {
      const decoder = new StringDecoder(name);
      return [...sample].map((byte) => decoder.write(Buffer.from([byte]))).join("") + decoder.end();
    }),
  buffer() {
    const b = Buffer.alloc(24, "ab");
    b.slice(20).fill(7);
    return [
      b.writeIntLE(-70000, 0, 3),
      b.writeBigUInt64BE(2n ** 64n - 2n, 3),
      b.writeFloatLE(1.5, 11),
      b.write("üü", 21),
      b.readIntBE(0, 5),
      b.readUInt16LE(1),
      sample.copy(b, 17, 0, 2),
      b.swap16(),
      sample.indexOf("e", 8),
      sample.lastIndexOf("e", -4),
      Buffer.concat([b, b], 30),
      b.compare(sample),
    ];
  },
  errors: () =>
    failures(
      () => key.readUInt32BE(30),
      () => key.writeInt8(200),
      () => Buffer.from(1),
      () => key.toString("x"),
      () => new EventEmitter().emit("error"),
      () => assert.deepEqual([1], ["1"]),
      () => assert.throws(() => assert(0), { name: "AssertionError" }),
      () => nodeCrypto.randomInt(1, 1),
    ),
  async events() {
    const [emitter, seen] = [new EventEmitter(), []];
    emitter.once("a", (n) => seen.push(n)).prependListener("a", (n) => seen.push(-n));
    const [first, all] = [once(emitter, "a"), on(emitter, "a")];
    return [
      emitter.emit("a", 1),
      emitter.emit("a", 2),
      emitter.emit("b"),
      seen,
      await first,
      (await all.next()).value,
      (await all.next()).value,
    ];
  },
  path: () =>
    paths.map((p) => [
      path.normalize(p),
      path.dirname(p),
      path.basename(p, ".gz"),
      path.extname(p),
      path.join("x", p),
      path.resolve("/r", p),
      path.relative("/a/z", `/${p}`),
    ]),
  url: () =>
    ["https://u:p@a.example:8/x?a=1&a=2#h", "/x?b=%C3%BC+c"].map((u) => [
      url.parse(u, true),
      url.format(url.parse(u)),
      url.resolve(u, "y"),
      querystring.stringify(url.parse(u, true).query),
    ]),
  util: () => [
    os.EOL,
    util.format("%s %d %j %%", "a", "2", [1], { a: [1n, "x"], m: new Map([[1, { b: {} }.b]]) }, iv),
    util.isDeepStrictEqual(new Set([[1]]), new Set([[1]])),
    util.types.isDate(new Date()),
  ],
  async pipeline() {
    function Upper() {
      Transform.call(this, { highWaterMark: 1 });
    }
    util.inherits(Upper, Transform);
    Upper.prototype._transform = (chunk, _, done) => done(null, `${chunk}`.toUpperCase());
    let [all, made, ahead] = ["", 0, 0];
    function* source() {
      while (made++ < 60) yield "a";
    }
    await pipeline(
      source,
      new Upper(),
      new Writable({
        highWaterMark: 1,
        write(chunk, _, done) {
          all += chunk;
          ahead = Math.max(ahead, made - all.length);
          setImmediate(done);
        },
      }),
    );
    return [all, ahead < 30];
  },
  async streamEvents() {
    const [stream, seen] = [new PassThrough({ encoding: "utf8" }), []];
    for (const name of ["data", "end", "close"]) stream.on(name, (data) => seen.push(data ?? name));
    await once(stream.end(sample), "close");
    return [
      seen,
      stream instanceof Writable,
      await text(Readable.fromWeb(Readable.toWeb(Readable.from([sample])))),
    ];
  },
  streamErrors: () =>
    failures(
      () => finished(new PassThrough().destroy()),
      () => finished(new PassThrough().end().end("x")),
      () => pipeline(Readable.from(["not gzip at all"]), zlib.createGunzip(), text),
    ),
  compression: () =>
    each(
      [
        ["gzip", "gzip", "gunzip"],
        ["deflate", "deflate", "inflate"],
      ],
      async ([format, pack, unpack]) => {
        const through = (data, stream) => buffer(new Blob([data]).stream().pipeThrough(stream));
        return [
          hex(zlib[`${unpack}Sync`](await through(sample, new CompressionStream(format)))),
          hex(
            await through(
              await util.promisify(zlib[pack])(sample),
              new DecompressionStream(format),
            ),
          ),
          hex(zlib.unzipSync(Buffer.from("eJxLBAAAYgBi", "base64"))),
        ];
      },
    ),
  hashes: () =>
    ["md5", "sha1", "SHA256", "sha3-256"].map((name) => [
      nodeCrypto.createHash(name).update("a").update(sample).digest("hex"),
      nodeCrypto.createHmac(name, "").update("61", "hex").digest("base64"),
    ]),
  derivation: () =>
    [
      nodeCrypto.scryptSync("p", "s", 9, { N: 16, r: 3, p: 2 }),
      nodeCrypto.pbkdf2Sync("p", "s", 3, 9, "sha512"),
      nodeCrypto.hkdfSync("sha256", "k", "s", "i", 9),
    ].map(hex),
  ciphers: () =>
    ["cbc", "ctr", "gcm"].map((mode) => {
      const [cipher, decipher] = [nodeCrypto.createCipheriv, nodeCrypto.createDecipheriv].map(
        (create) => create(`aes-256-${mode}`, key, iv),
      );
      const sealed =
        cipher.update("abc", "utf8", "base64") +
        cipher.update(sample, null, "base64") +
        cipher.final("base64");
      const tag = mode === "gcm" && cipher.getAuthTag();
      if (tag) {
        decipher.setAuthTag(tag);
        assert.throws(() =>
          nodeCrypto.createDecipheriv("aes-256-gcm", key, iv).setAuthTag(tag).final(),
        );
      }
      return [sealed, tag, decipher.update(sealed, "base64", "utf8") + decipher.final("utf8")];
    }),
  keyObjects: (keys) =>
    keys.map(({ pkcs8, signature, algorithm }) => {
      const secret = nodeCrypto.createPrivateKey({
        key: Buffer.from(pkcs8),
        format: "der",
        type: "pkcs8",
      });
      const pem = nodeCrypto.createPublicKey(secret).export({ format: "pem", type: "spki" });
      const [hash, data] = [
        algorithm.name === "Ed25519" ? null : algorithm.hash.replace("-", ""),
        Buffer.from("text"),
      ];
      return [
        pem,
        secret.asymmetricKeyType,
        Object.entries(secret.export({ format: "jwk" })).sort(),
        nodeCrypto.verify(
          hash,
          data,
          { key: pem, dsaEncoding: "ieee-p1363" },
          Buffer.from(signature),
        ),
        [data, sample].map((signed) =>
          nodeCrypto.verify(hash, signed, pem, nodeCrypto.sign(hash, data, secret)),
        ),
      ];
    }),
  wrapping: () =>
    each(["AES-CBC", "AES-CTR", "AES-GCM", "AES-KW"], async (name) => {
      const algorithm = {
        name,
        iv: name === "AES-GCM" ? iv.subarray(4) : iv,
        counter: iv,
        length: 8,
        tagLength: 96,
      };
      const wrapper = await subtle.importKey("raw", key, name, true, ["wrapKey", "unwrapKey"]);
      const wrapped = await subtle.wrapKey("raw", wrapper, wrapper, algorithm);
      const { k, alg } = await subtle.exportKey(
        "jwk",
        await subtle.unwrapKey("raw", wrapped, wrapper, algorithm, name, true, ["wrapKey"]),
      );
      return [hex(wrapped), k, alg];
    }),
  generation: () =>
    each(["RSA-PSS", "ECDSA", "Ed25519"], async (name) => {
      const algorithm = {
        name,
        hash: "SHA-256",
        namedCurve: "P-256",
        saltLength: 32,
        modulusLength: 1024,
        publicExponent: Uint8Array.of(1, 0, 1),
      };
      const { publicKey, privateKey } = await subtle.generateKey(algorithm, true, [
        "sign",
        "verify",
      ]);
      const signer = await subtle.importKey(
        "jwk",
        await subtle.exportKey("jwk", privateKey),
        algorithm,
        false,
        ["sign"],
      );
      const signature = await subtle.sign(algorithm, signer, sample);
      return [
        Object.entries(signer.algorithm).sort(),
        publicKey.usages,
        await each([sample, key], (data) => subtle.verify(algorithm, publicKey, signature, data)),
        await failures(
          () => subtle.sign(algorithm, publicKey, key),
          () => subtle.generateKey(algorithm, true, ["decrypt"]),
          () => subtle.importKey("spki", key, algorithm, true, []),
        ),
      ];
    }),
  agreement: () =>
    each(["ECDH", "X25519"], async (name) => {
      const algorithm = { name, namedCurve: "P-384" };
      const pairs = await each([0, 1], () => subtle.generateKey(algorithm, false, ["deriveBits"]));
      const [a, b] = await each(pairs, async ({ privateKey }, i) => {
        const peer = await subtle.importKey(
          "raw",
          await subtle.exportKey("raw", pairs[1 - i].publicKey),
          algorithm,
          true,
          [],
        );
        return hex(await subtle.deriveBits({ name, public: peer }, privateKey, null));
      });
      return [a === b, a.length];
    }),
  oaep() {
    const { publicKey, privateKey } = nodeCrypto.generateKeyPairSync("rsa", {
      modulusLength: 1024,
      privateKeyEncoding: { type: "pkcs1", format: "pem" },
    });
    return hex(nodeCrypto.privateDecrypt(privateKey, nodeCrypto.publicEncrypt(publicKey, sample)));
  },
};

export default {
  async fetch(request) {
    const [keys, lines] = [await request.json(), []];
    for (const [name, run] of Object.entries(cases))
      lines.push(
        `${name}: ${await (async () => JSON.stringify(await run(keys)))().catch((error) => JSON.stringify(`${error} ${error.stack}`))}`,
      );
    return new Response(lines.join("\n"));
  },
};
