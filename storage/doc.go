// Package storage is a node's replicated state: domains, accounts and aliases, mailboxes, messages
// and their bodies.
//
// The main types are:
//
//   - [Store] is the entry point for other packages. Reads use a bounded pool of read-only
//     connections and see every change applied on this node. Writes do everything random, slow or
//     external (IDs, the clock, MIME parsing, compression), encode the result as a command and
//     propose it to the [Log]. A write returns when the command is durable and applied, or with an
//     [Error] that describes its outcome.
//   - [Machine] applies committed commands in order, one transaction per batch, with short,
//     deterministic SQL. Machines that applied the same commands hold the same logical state, which
//     [Store.Checksum] verifies.
//   - [Content] is an incoming message: read once, hashed, parsed by storage/message, compressed,
//     and spooled to disk if large.
//   - [Body] gives random access to the exact bytes of a stored message.
//
// The implementation is in the subpackages: [engine] at the bottom, and one package for each part
// of the state. This package assembles them (store.go) and re-exports their names.
//
// mail.db holds everything but the bodies, which are compressed chunks in packs/N.db. DESIGN.md
// explains how the two stay consistent through a power cut.
package storage
