// Package database implements the users' SQL databases: SQLite files that are identical on every
// node.
//
// A [Session] is one client's connection, with its statements, transactions and limits. A write
// transaction runs on an overlay, a private copy-on-write view of the file. At COMMIT the overlay's
// differences become an [Effect]: the changed bytes of each page, and the version that they were
// computed on. The [Host] replicates the effect, and every node's [File] applies it if the database
// still has that version.
//
// Each statement is therefore executed once, on one node. random(), the clock, triggers, cascades,
// virtual tables and VACUUM are evaluated before anything is replicated, and a runaway statement
// hits its limit before it reaches the log.
//
// DESIGN.md explains why pages are replicated, and not rows or statements.
package database
