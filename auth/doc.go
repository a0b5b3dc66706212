// Package auth authenticates clients for all protocols.
//
// Each node has one [Authenticator], which reads credentials from a [Directory]. An [Exchange] is
// one login attempt with one SASL mechanism, and yields an [Identity]. A [Throttle] slows down
// password guessing.
//
// A [Channel] describes the client's connection: its SCRAM channel binding (tls-exporter, RFC 9266,
// or tls-server-end-point, RFC 5929), whether it is secure, and the service. An insecure channel admits
// only registered devices and accounts with CRAM-MD5, each from its networks.
//
// A password is stored as a SCRAM-SHA-256 verifier (RFC 5802, RFC 7677), which also serves PLAIN.
// Nonexistent users get a stable salt and take the same time to check, so that clients cannot
// discover which accounts exist.
//
// An account may also have app passwords, each for one program and optionally one service. They
// share the account's salt, because SCRAM sends the salt before the client's proof shows which
// password it has. CRAM-MD5 needs a password-equivalent secret, which is stored only for accounts
// that enable the mechanism.
//
// A [Federation] adds passwords checked by an LDAP server and OAuth 2.0 tokens (OAUTHBEARER,
// XOAUTH2). Throttling, bans and second factors apply to them too.
// The tokens of Trivet's own [TokenIssuer] open only the services of their scopes.
//
// A connection ends when its credential is revoked. Each protocol calls [Identity.Watch] after a
// login, and [Connection.Require] for a grant or share that it keeps using; the node's
// [Connections] do the rest. A new protocol also needs a [Service], whose row in service.go lists
// the credentials that it accepts.
//
// Passwords never appear in logs or errors. A storage failure is reported as [ErrUnavailable],
// never as a wrong password.
package auth
