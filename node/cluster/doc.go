// Package cluster manages a node's membership: the certificate authority through which nodes trust
// each other, invitations and joining, removal, leadership transfer, feature levels and status.
//
// It owns the cluster.* settings in the state and the credentials in the data directory. Consensus
// itself is in package raft.
package cluster
