// Package arc verifies and extends Authenticated Received Chains (RFC 8617), with which forwarders
// attest to the authentication results that they saw.
//
//   - A set is the three header fields of one instance: the results, a signature of the message,
//     and a seal over all sets so far. A chain is the sets 1 to n.
//   - A [Verifier] is fed like that of spf/dkim. It reports whether the chain is intact and the
//     newest signature matches the message. The caller decides whether to trust the sealers.
//   - A [Sealer] adds a set to a forwarded message.
//
// One broken set breaks the chain permanently (section 5.2).
package arc
