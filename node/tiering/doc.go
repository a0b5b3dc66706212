// Package tiering runs tiered storage on a node: the leader's mover, the operations, and the health
// checks and metrics. The state and its rules are in package internal/storage/tier.
package tiering
