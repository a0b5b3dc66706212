// Package integrity keeps the nodes' copies of the state identical. It verifies the local copy,
// compares checksums with the other nodes, fetches damaged message bodies and databases from them,
// and runs the leader's housekeeping.
//
// A node abandons its state only after it has confirmed for itself that a majority has a different
// one.
package integrity
