// Package pgwire serves the users' databases and the mail views over version 3 of the PostgreSQL
// protocol.
//
// It has four main types. A [Server] accepts connections. A session is one connection: it logs in
// through package auth, opens a [storage.SQLSession] and answers messages in order. A statement is
// SQL text with the types that client and server agreed on. A portal is a statement with bound
// parameters. The session's executor translates statements with package pgsql and its subpackages.
// Package catalog answers queries of the system catalogues, and the session itself runs SET, SHOW
// and similar commands (utility.go, set.go).
//
// See https://www.postgresql.org/docs/current/protocol.html. Comments use its message names.
package pgwire
