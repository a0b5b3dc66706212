// Package dns is a caching stub resolver, used for MX, SPF, DKIM and all other lookups.
//
//   - A [Resolver] queries recursive servers and does not validate DNSSEC itself. Its methods have
//     the signatures of [net.Resolver], so callers declare the interface they need and substitute a
//     map in tests.
//   - Concurrent lookups of the same type and name share one query. The cache holds answers,
//     negative answers (RFC 2308) and, for a few seconds, failures (RFC 9520).
//   - An unresponsive server is retried with back-off (server.go), so that it does not cost every
//     lookup a timeout.
//   - Replies are untrusted: a reply to another question is ignored, and CNAME chains and the cache
//     are bounded.
//
// Errors are of type *[net.DNSError]. IsNotFound means that the name or record type does not exist.
// IsTemporary means that there was no answer, and a later retry may succeed.
package dns
