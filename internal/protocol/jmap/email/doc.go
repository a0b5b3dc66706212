// Package email converts between messages and the header and body properties of JMAP's Email
// (RFC 8621 sections 4.1.2 to 4.1.4 and 4.6). It knows nothing of accounts or storage.
//
// A [Selection] renders a message, and a [Creation] composes one.
//
// The properties of a list view come from the stored IMAP envelope, without reading the message.
// That causes three differences from the RFC: a fold and the white space around it become one
// space; "from", "to", "cc" and "bcc" join repeated fields, which RFC 5322 forbids; and they are
// null for an empty field.
package email
