// Package egress connects to user-supplied addresses while preventing server-side request forgery.
//
// A [Dialer] resolves a name once, drops addresses that are not public or belong to the cluster,
// and connects to an address that it has checked, which defeats DNS rebinding. [Dialer.Client]
// makes every connection that way, including those for redirects. Callers must limit the time
// (through the context) and the bytes that they read.
//
// The package imports no other Trivet package.
package egress
