// Package certs manages the TLS certificates presented to clients and other mail servers.
//
// The [Keyring] selects a certificate in each handshake: from files, imported, from ACME, or
// self-signed. The [Manager] orders and renews certificates on the leader. Everything except the
// files is replicated, so any node can answer an ACME challenge. Package cluster manages the
// certificates used between nodes.
package certs
