import { cases } from "./cases.js";

async function check(env) {
  let report = "";
  let count = 0;
  for await (const pair of cases(env)) {
    const [got, want] = pair.map((value) => JSON.stringify(value));
    if (got === want) count++;
    else report += `got ${got}, want ${want}\n`;
  }
  return report || `${count} cases pass`;
}

async function increment({ R2 }) {
  for (;;) {
    const old = await R2.get("count");
    const onlyIf = old ? { etagMatches: old.etag } : { etagDoesNotMatch: "*" };
    if (await R2.put("count", `${((await old?.json()) ?? 0) + 1}`, { onlyIf })) return "done";
  }
}

const routes = {
  check,
  increment,
  file: async ({ R2 }, key) => (await R2.get(key))?.body ?? "none",
  value: async ({ KV }, key) => (await KV.get(key)) ?? "none",
  fill: async ({ R2 }, key) => (await R2.put(key, new Uint8Array(2 ** 20))) && "done",
  drop: async ({ R2 }, key) => (await R2.delete(key)) ?? "done",
};

export default {
  async fetch(request, env) {
    const [, route, key] = decodeURI(new URL(request.url).pathname).split("/");
    return new Response(await routes[route](env, key).catch((error) => `${error}\n${error.stack}`));
  },
};
