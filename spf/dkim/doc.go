// Package dkim creates and verifies DKIM signatures (RFC 6376, with the algorithms of RFC 8301 and
// RFC 8463).
//
//   - A [Splitter] receives a message in pieces of any size, delivers the complete [Header], and
//     passes the body on. A message is thus read once, and only its header is held in memory.
//   - [Bodies] computes each requested canonical hash of the body once.
//   - A [Verifier] uses the header and the hashes. After the message ends, Verify looks up the keys
//     and returns a [Result] for each signature. DNS failures are temporary errors; invalid
//     signatures and keys are permanent errors.
//   - A [Signer] signs a message with any number of keys in one pass.
//
// Canonicalisation, keys and field signatures are exported for spf/arc. All messages, signatures
// and key records are untrusted.
package dkim
