// Package dav serves CalDAV and CardDAV (RFC 4918, 4791, 6352, 6578, 6638, and the parts of 3744
// that clients use). It handles the protocol only; package groupware makes all other decisions.
//
//	/dav/principals/ADDRESS/
//	/dav/calendars/ADDRESS/SLUG/NAME      with inbox/ and outbox/
//	/dav/addressbooks/ADDRESS/SLUG/NAME
//	/dav/public/SECRET.ics                without a login
//
// A user can reach only their own home collections; collections shared by others appear there.
// Requests are stateless and wait until the node has applied all acknowledged writes, so a client
// may use any node at any time. A node without a quorum answers reads from its local state.
package dav
