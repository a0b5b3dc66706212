// Package engine is the lowest layer of the replicated state. It applies the log to SQLite files
// through a single writer, and maintains those files: packs of message bodies, checkpoints,
// snapshots, audits and repair.
//
// Each package above it registers a [Part] with the [Engine], which declares that package's tables
// and kinds of [Command]. Parts read with [Engine.Read] and write with [Engine.Propose]; the
// [Machine] then calls their apply functions with a [Tx]. A part notifies the parts above it with
// [Emit].
//
// The engine owns the state directory and its own tables (schema.go), and imports no part. Only
// packages below storage import it. ../DESIGN.md explains how the files survive a power cut.
package engine
