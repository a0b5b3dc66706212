// Package node runs a Trivet server: a replica of the state, the parts that operate on it, and the
// servers for all protocols.
//
// [Open] locks a data directory and assembles the parts, [Node.Serve] serves until its context
// ends, and [Node.Close] releases everything. [SetUp], [Restore], [Recover] and [VerifyStopped]
// work on a directory on which no node is running.
//
// This package only does the wiring. Each concern is a subpackage, which receives the replica and
// the parts that it needs, never the Node. Nothing here reads flags, prints or exits the process.
package node
