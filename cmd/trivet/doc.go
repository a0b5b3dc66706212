// Command trivet hosts mail and SQL databases: one binary, one data directory.
//
// This package is the command line. Each command parses its flags, calls the running node through
// the control socket or works on files, and prints the result. The server itself is in package
// node.
package main
