// Package replica connects the state (package storage) and the log (package raft), which do not
// import each other.
//
// Every part of a node is built on a [Replica], which provides the store, the log, and this node's
// settings, clock and addresses. The package does not depend on any of those parts.
package replica
