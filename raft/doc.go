// Package raft replicates a log of opaque entries across the nodes of a cluster. It passes each
// entry to a state machine once the entry is fsynced on a majority. It knows nothing of mail or
// SQL.
//
// It has four concepts:
//
//   - A [Node] is one member. Its Propose method appends an entry and returns the result of
//     applying it.
//   - A [StateMachine] applies the entries. It keeps its own files, which serve as the snapshot:
//     this package stores only a small marker with the index up to which those files are fsynced,
//     and truncates the log only up to that index.
//   - An [Entry] is an index, a term and the proposed bytes.
//   - A fault, returned by [Node.Fault], means that the node cannot apply, append or store its vote
//     at present. It is never the result of a proposal. The node refuses work, retries, and resumes
//     at the same entry.
//
// Without Config.Listener a node runs alone. With one it is a [Member] of a cluster whose nodes
// talk over mutual TLS on one port. Every node accepts proposals: a follower forwards them to the
// leader, and returns once it has applied them itself. A node joins as a learner, receives the
// missing entries or a [State], and becomes a voter when it has nearly caught up.
//
// The kind of an error from Propose tells whether the proposal may have been committed; see the Err
// variables.
//
// DESIGN.md has the durability argument, and the library defects that this package works around.
package raft
