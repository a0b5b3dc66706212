// Package edit answers the IMAP commands that change messages: APPEND, REPLACE, STORE, COPY, MOVE
// and EXPUNGE.
package edit
