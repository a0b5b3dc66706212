// Package recipient parses address lists as people type them and as other programs copy them.
// Anything that may be a mistyped address is an error, so that no recipient is silently dropped.
package recipient
