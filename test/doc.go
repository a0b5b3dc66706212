// Package test holds the tests of the whole system, in one directory for each area. They start the
// real binary on loopback and talk to it as clients do.
//
// Set TRIVET_BINARY to test a binary that is built already.
package test
