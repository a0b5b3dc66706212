// Package test checks the three main jobs through the real binary: mail in and out, three nodes
// with a killed leader, and SQL. `make test` runs it. The directories below have the other tests
// of the whole system, one for each area.
//
// Set TRIVET_BINARY to test a binary that is built already.
package test
