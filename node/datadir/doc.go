// Package datadir manages a node's data directory: its lock, its file names, and installing a new
// one so that an interrupted setup can be repeated. It opens neither the state nor the Raft log.
package datadir
