// Uses of KV and R2, each with the result that workerd gives.

const fails = async (promise) =>
  promise.then(
    () => false,
    () => true,
  );
const names = (page) => page.keys?.map((k) => k.name) ?? page.objects.map((o) => o.key);
const abc = "900150983cd24fb0d6963f7d28e17f72";
const big = 5 * 2 ** 20 + 1;

export async function* cases({ KV, OTHER, R2 }) {
  yield [
    [await KV.get("a"), await R2.get("a"), await R2.head("a"), names(await KV.list())],
    [null, null, null, []],
  ];
  await KV.put("a", '{"n":"é"}', { metadata: { m: "<" }, expiration: 2e9 });
  await KV.put("B", new Uint8Array([9, 0, 255]).subarray(1));
  await KV.put("é", new Blob(["stream"]).stream(), { expirationTtl: 3600 });
  await KV.put("a%", "");
  yield [
    await KV.getWithMetadata("a", "json"),
    { value: { n: "é" }, metadata: { m: "<" }, cacheStatus: null },
  ];
  yield [[...new Uint8Array(await KV.get("B", { type: "arrayBuffer" }))], [0, 255]];
  yield [await new Response(await KV.get("é", "stream")).text(), "stream"];
  yield [
    [...(await KV.get(["a%", "none"]))],
    [
      ["a%", ""],
      ["none", null],
    ],
  ];
  yield [
    [await OTHER.get("a"), await R2.get("a")],
    [null, null],
  ];
  const first = await KV.list({ limit: 2 });
  const second = await KV.list({ limit: 2, cursor: first.cursor });
  yield [first.keys, [{ name: "B" }, { name: "a", expiration: 2e9, metadata: { m: "<" } }]];
  yield [
    [first.list_complete, second.list_complete, names(second)],
    [false, true, ["a%", "é"]],
  ];
  await KV.put("a", "again");
  await KV.delete("a%");
  yield [(await KV.list({ prefix: "a" })).keys, [{ name: "a" }]];
  for (const args of [
    ["", "v"],
    ["k".repeat(513), "v"],
    ["k", {}],
    ["k", "v", { expirationTtl: 59 }],
  ]) {
    yield [await fails(KV.put(...args)), true];
  }

  const httpMetadata = new Headers({
    "content-type": "text/csv",
    expires: "Tue, 01 Jan 2030 00:00:00 GMT",
  });
  const put = await R2.put("f", "abc", { httpMetadata, customMetadata: { by: "ann" }, md5: abc });
  yield [
    [put.size, put.httpEtag, put.checksums, put.customMetadata],
    [3, `"${abc}"`, { md5: abc }, { by: "ann" }],
  ];
  const object = await R2.get("f");
  const headers = new Headers();
  object.writeHttpMetadata(headers);
  yield [
    [[...headers], (await object.blob()).type, object.bodyUsed],
    [[...httpMetadata], "text/csv", true],
  ];
  const slice = async (key, range) => (await R2.get(key, { range })).text();
  yield [
    [await slice("f", { offset: 1, length: 9 }), await slice("f", { suffix: 1 })],
    ["bc", "c"],
  ];
  yield [await slice("f", new Headers({ range: "bytes=0-1" })), "ab"];
  yield [
    [await fails(slice("f", { offset: 4 })), await fails(R2.put("f", "abd", { md5: abc }))],
    [true, true],
  ];
  const has = async (onlyIf) => "body" in (await R2.get("f", { onlyIf }));
  yield [
    [await has({ etagMatches: abc }), await has({ uploadedBefore: new Date(1000) })],
    [true, false],
  ];
  yield [await has(new Headers({ "if-none-match": `"x", W/"${abc}"` })), false];
  yield [await has(new Headers({ "if-modified-since": put.uploaded.toUTCString() })), false];
  yield [await R2.put("f", "new", { onlyIf: { etagDoesNotMatch: "*" } }), null];
  yield [await R2.put("g", "new", { onlyIf: { etagMatches: abc } }), null];
  const rivals = await Promise.all(
    ["1", "2", "3"].map((v) => R2.put("f", v, { onlyIf: { etagMatches: abc } })),
  );
  yield [rivals.filter(Boolean).length, 1];

  const keys = [...Array.from({ length: 102 }, (_, i) => `d/many/${i}`), "d/a", "d/x/1", "d/z"];
  for (const key of keys) await R2.put(key, null);
  const page = await R2.list({ prefix: "d/", delimiter: "/", limit: 2 });
  const rest = await R2.list({ prefix: "d/", delimiter: "/", cursor: page.cursor });
  yield [
    [names(page), page.delimitedPrefixes, page.truncated],
    [["d/a"], ["d/many/"], true],
  ];
  yield [
    [names(rest), rest.delimitedPrefixes, rest.truncated],
    [["d/z"], ["d/x/"], false],
  ];
  yield [names(await R2.list({ startAfter: "d/a" })).length, 105];
  await R2.delete(keys);

  const upload = await R2.createMultipartUpload("big", { customMetadata: { parts: "2" } });
  const last = await R2.resumeMultipartUpload("big", upload.uploadId).uploadPart(3, "end");
  const small = await upload.uploadPart(2, "unused");
  const start = await upload.uploadPart(1, new Uint8Array(big).fill(120));
  yield [
    [await fails(upload.complete([small, last])), names(await R2.list())],
    [true, ["f"]],
  ];
  const whole = await upload.complete([start, last]);
  yield [
    [whole.size, whole.etag.slice(-2), whole.customMetadata],
    [big + 3, "-2", { parts: "2" }],
  ];
  await upload.abort();
  yield [
    [await slice("big", { suffix: 6 }), await fails(upload.uploadPart(1, "late"))],
    ["xxxend", true],
  ];
  const dropped = await R2.createMultipartUpload("dropped");
  const only = await dropped.uploadPart(1, "x");
  await dropped.abort();
  yield [await fails(dropped.complete([only])), true];
}
