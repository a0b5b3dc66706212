// Package cluster stores invitations to join the cluster, and the files and locks of the ACME
// client. It writes only its own tables.
package cluster
