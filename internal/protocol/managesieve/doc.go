// Package managesieve lets clients manage an account's Sieve scripts by ManageSieve (RFC 5804).
//
// The package has only the protocol. Package scripts checks names, syntax and limits, and stores
// the scripts.
package managesieve
