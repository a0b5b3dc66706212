// Package search answers the IMAP commands SEARCH, ESEARCH, SORT and THREAD, and keeps searches up
// to date (RFC 5267). It parses search keys into a filter; package filter matches them.
package search
