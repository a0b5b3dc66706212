// Package keepalive serves HTTP/1.1 connections on which a program sends many small requests in a
// row.
//
// For each request, net/http parses the header into a new map, creates a context, and starts a
// goroutine that detects a disconnect. That costs as much as a database point read. A [Server]
// takes such a connection over and calls the same handler with less overhead. In the same processor
// time, a node then answers a third to a half more point reads, and a fifth more inserts.
//
// The package has no parser of its own, so it cannot disagree with net/http on where a request
// ends. A header is either read by [http.ReadRequest], or equals the previous header except for the
// digits of Content-Length. At the first unusual request, the connection goes back to net/http with
// that request unread.
package keepalive
