// @ts-check
// A mail program on oauth4webapi. It prints the URL for its user's browser.
// Arguments: the directory with node_modules, the URL of a protected resource, the user.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";

const [modules, resource, user] = process.argv.slice(2);
const oauth = await import(`${modules}/node_modules/oauth4webapi/build/index.js`);
const options = { [oauth.allowInsecureRequests]: true, algorithm: "oauth2" };
const target = new URL(resource);

const about = await oauth.processResourceDiscoveryResponse(
  target,
  await oauth.resourceDiscoveryRequest(target, options),
);
const issuer = new URL(about.authorization_servers[0]);
const server = await oauth.processDiscoveryResponse(
  issuer,
  await oauth.discoveryRequest(issuer, options),
);
const client = await oauth.processDynamicClientRegistrationResponse(
  await oauth.dynamicClientRegistrationRequest(
    server,
    { client_name: "Library", redirect_uris: ["http://127.0.0.1/back"] },
    options,
  ),
);

const listener = createServer((_, response) => response.end("back in the program")).listen(
  0,
  "127.0.0.1",
);
await once(listener, "listening");
const redirect = `http://127.0.0.1:${Object(listener.address()).port}/back`;
const verifier = oauth.generateRandomCodeVerifier();
const query = new URLSearchParams({
  client_id: client.client_id,
  redirect_uri: redirect,
  response_type: "code",
  scope: ["openid", "email", ...about.scopes_supported].join(" "),
  code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
  code_challenge_method: "S256",
  state: "state",
  login_hint: user,
  resource,
});
console.log(`${server.authorization_endpoint}?${query}`);
const [request] = await once(listener, "request");
const answer = oauth.validateAuthResponse(server, client, new URL(request.url, redirect), "state");

const caller = [server, client, oauth.None()];
const first = await oauth.processAuthorizationCodeResponse(
  server,
  client,
  await oauth.authorizationCodeGrantRequest(...caller, answer, redirect, verifier, options),
);
assert.equal(oauth.getValidatedIdTokenClaims(first).email, user);
const second = await oauth.processRefreshTokenResponse(
  server,
  client,
  await oauth.refreshTokenGrantRequest(...caller, first.refresh_token, options),
);
assert.notEqual(second.refresh_token, first.refresh_token);

const read = () =>
  oauth.protectedResourceRequest(
    second.access_token,
    "PROPFIND",
    target,
    new Headers({ Depth: "0" }),
    null,
    options,
  );
assert.equal((await read()).status, 207);
await oauth.processRevocationResponse(
  await oauth.revocationRequest(...caller, second.refresh_token, options),
);
await assert.rejects(read, oauth.WWWAuthenticateChallengeError);
process.exit();
