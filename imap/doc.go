// Package imap serves mailboxes by IMAP4rev1 and IMAP4rev2 (RFC 3501, RFC 9051).
//
// A [Server] accepts connections, counts them against its [Limits] and ends them in order. A
// session is one connection: one goroutine runs it, command after command, and IDLE borrows a second
// one to wait for DONE. The session itself handles TLS, login, compression and which mailbox is
// selected. The table in dispatch.go hands every other command to one of its parts, each a package
// below internal; DESIGN.md lists them.
package imap
