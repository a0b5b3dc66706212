// Package collection stores calendars, task lists and address books as collections of objects. An
// object is the bytes that a client sent, plus a few columns computed before the command was
// proposed. The package never parses an object, because another release or other time zone rules
// could parse it differently.
//
// Each change of an object takes its collection's next modification sequence, and a deletion leaves
// a tombstone, so [Store.Changes] can be paged at any point. A [Change] atomically writes objects
// of any accounts and sends mail, provided that each object is unchanged since it was read.
//
// Package groupware authorises requests, using the [Access] that this package reads.
package collection
