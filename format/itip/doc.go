// Package itip implements scheduling (RFC 5546, RFC 6638) as functions on calendar objects. It
// computes the messages implied by an organizer's or attendee's change, and applies a message to
// its recipient's copy. A nil object is one that is not yet created or already deleted.
//
// The package is stateless and relies on the caller to authenticate a message's sender.
package itip
