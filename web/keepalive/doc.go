// Package keepalive serves HTTP/1.1 connections on which a program asks many small things in a row.
//
// For each request net/http parses the header into a new map, makes a context, and starts a
// goroutine that notices a client who leaves. That is as much work as a point read. A [Server]
// takes such a connection over, and calls the same handler with less of it.
//
// It parses nothing itself, so it cannot disagree with net/http on where a request ends. A header
// is read by [http.ReadRequest], or equals the one before but for the digits of its length. At the
// first request that is in any way unusual, the connection goes back to net/http with that request
// unread. The package imports nothing of ours.
package keepalive
