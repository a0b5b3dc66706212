// @ts-check
// An assistant on the official SDK of the Model Context Protocol. It prints the URL for its user's
// browser, and then answers one question for each line of its input.
// Arguments: the directory with node_modules, the URL of the server.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";

const [modules, url] = process.argv.slice(2);
const sdk = `${modules}/node_modules/@modelcontextprotocol/sdk/dist/esm/client`;
const { Client } = await import(`${sdk}/index.js`);
const { UnauthorizedError } = await import(`${sdk}/auth.js`);
const { StreamableHTTPClientTransport } = await import(`${sdk}/streamableHttp.js`);

const listener = createServer((_, response) => response.end("back in the program"));
await once(listener.listen(0, "127.0.0.1"), "listening");
const redirectUrl = `http://127.0.0.1:${Object(listener.address()).port}/back`;
const redirected = once(listener, "request");

const saved = new Map();
const authProvider = {
  redirectUrl,
  clientMetadata: { client_name: "Helper", redirect_uris: [redirectUrl] },
  clientInformation: () => saved.get("client"),
  saveClientInformation: (/** @type {object} */ client) => saved.set("client", client),
  tokens: () => saved.get("tokens"),
  saveTokens: (/** @type {object} */ tokens) => saved.set("tokens", tokens),
  codeVerifier: () => saved.get("verifier"),
  saveCodeVerifier: (/** @type {string} */ verifier) => saved.set("verifier", verifier),
  redirectToAuthorization: (/** @type {URL} */ page) => console.log(page.href),
};
const transport = () => new StreamableHTTPClientTransport(new URL(url), { authProvider });
const client = new Client({ name: "helper", version: "1" });

const first = transport();
await assert.rejects(client.connect(first), UnauthorizedError);
const [request] = await redirected;
await first.finishAuth(new URL(request.url, redirectUrl).searchParams.get("code"));
await client.connect(transport());
assert.equal((await client.listTools()).tools.length, 6); // the SDK now validates each result

/**
 * @param {string} name
 * @param {object} input
 */
async function call(name, input) {
  const result = await client.callTool({ name, arguments: input });
  assert(!result.isError, result.content[0].text);
  return result.structuredContent;
}

// Which customers with an open order wrote last week?
const sql = `SELECT DISTINCT c.name, c.email FROM customer c
  JOIN orders o ON o.customer = c.id AND o.state = 'open'
  JOIN mail.message m ON lower(m.from_address) = c.email
  WHERE m.received > now() - interval '7 days'`;

for await (const _ of createInterface({ input: process.stdin })) {
  const database = (await call("list_databases", {})).databases.at(-1).name;
  assert.equal((await call("describe_tables", { database })).tables.length, 2);

  const answer = await call("query", { database, sql });
  const found = await call("search_mail", { query: `from:${answer.rows[0][1]}` });
  const read = await call("read_conversation", { id: found.messages[0].id });
  const links = [answer.url, found.url, read.url];
  console.log(JSON.stringify({ rows: answer.rows, text: read.messages[0].text, links }));

  saved.get("tokens").access_token = "expired"; // the next question needs the refresh token
}
process.exit();
