// Package upgrade tests a new release on a copy of the state, and then upgrades a cluster node by
// node. It runs outside the node: it calls the node through the control socket, and the new release
// through its command line, which is stable. It does not copy binaries between nodes.
package upgrade
