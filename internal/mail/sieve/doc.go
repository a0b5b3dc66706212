// Package sieve implements the Sieve mail filtering language (RFC 5228) and its common extensions.
//
// [Parse] reads a script into a tree of nodes, checks it, and compiles each command and test to a
// closure. [Script.Run] calls the closures for one message and returns an [Outcome]. It changes
// nothing itself: package scripts and its callers carry out the actions.
//
// Scripts and messages are both untrusted. Work that grows with either is charged to a budget of
// steps. Inside the package an error unwinds by a panic, which Parse and Run recover.
package sieve
