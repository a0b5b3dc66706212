// An OpenID provider on loopback: node oidc_provider.mjs MODULES PORT REDIRECT-URI.
// Its login page takes "SUBJECT ADDRESS [GROUP]"; /mint issues the access tokens of mail clients.
import { createServer } from "node:http";

const [modules, port, redirect] = process.argv.slice(2);
const { default: Provider } = await import(`${modules}/node_modules/oidc-provider/lib/index.js`);
const people = new Map(), scope = "openid email profile";
const provider = new Provider(`http://localhost:${port}`, {
  clients: ["trivet", "other"].map((id) => ({ client_id: id, client_secret: "shared", redirect_uris: [redirect] })),
  claims: { email: ["email", "email_verified"], profile: ["name", "groups"] },
  pkce: { required: () => true },
  features: { devInteractions: { enabled: false }, introspection: { enabled: true } },
  findAccount: (_, accountId) => ({ accountId, claims: () => people.get(accountId) }),
  renderError: (ctx, out) => { ctx.body = JSON.stringify(out); },
});

async function grant(who, clientId) {
  const [sub, email, ...groups] = who.split(" ");
  people.set(sub, { sub, email, groups, name: `Person ${sub}`, email_verified: sub !== "unverified" });
  const granted = new provider.Grant({ accountId: sub, clientId });
  granted.addOIDCScope(scope);
  return { accountId: sub, grantId: await granted.save() };
}

async function mint(query) {
  const client = await provider.Client.find(query.get("client"));
  const token = new provider.AccessToken({ ...await grant(query.get("who"), client.clientId), client, scope });
  if (query.has("jwt")) token.resourceServer = { audience: client.clientId, accessTokenFormat: "jwt", scope };
  return token.save();
}

createServer(async (request, response) => {
  const { pathname, searchParams: query } = new URL(request.url, provider.issuer);
  if (pathname === "/mint") return response.end(await mint(query));
  if (!pathname.startsWith("/interaction/")) return provider.callback()(request, response);
  if (!query.has("who")) return response.setHeader("Content-Type", "text/html").end("<form><input name=who><button>Provider</button></form>");
  const { accountId, grantId } = await grant(query.get("who"), "trivet");
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId } });
}).listen(port, "127.0.0.1");
