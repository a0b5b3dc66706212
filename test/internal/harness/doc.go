// Package harness starts the real binary for the system tests and talks to it as clients do.
//
// A test begins with [NewNode] or [NewCluster]. [NewWorld] adds a DNS server and remote mail
// servers. Helpers that only one area uses belong to that area.
package harness
