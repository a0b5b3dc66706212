// Package control implements the control socket, through which commands call a running node. It
// uses HTTP with JSON bodies and one path for each [Operation].
//
// Responses carry the kind of an error, so that a command can choose its exit status. A connection
// can be upgraded to IMAP or the PostgreSQL protocol. The package defines no operations; the parts
// of the node supply them.
package control
