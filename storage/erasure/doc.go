// Package erasure erases a person's data and tracks its copies until none is left. An erasure has
// four stages: erased (the account and references to it are deleted), released (the archive no
// longer holds its mail), collected (the bodies are deleted) and scrubbed (every node has rewritten
// its files and truncated its log). The record of an erasure contains no name.
//
// Each part deletes its own rows on [directory.Erased]. This package does so for the journal, which
// does not depend on the directory, and reads the tables whose rows it waits for.
package erasure
