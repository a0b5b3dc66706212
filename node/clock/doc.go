// Package clock provides a node's wall clock, which system tests can skew, and helpers for periodic
// work. It imports no other Trivet package.
package clock
