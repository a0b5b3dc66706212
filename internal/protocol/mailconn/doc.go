// Package mailconn handles the connections of the IMAP, POP3 and ManageSieve servers.
//
// A [Server] accepts connections within its limits and shuts them down gracefully. A [Conn] adds
// deadlines, TLS and the login, and ends when its credential is revoked. A [Session] adds a command
// loop for protocols in which the server only answers; IMAP, which also sends updates, has its own.
package mailconn
