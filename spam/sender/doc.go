// Package sender scores mail by its client, its sender and their history.
//
// The main types are:
//
//   - [Guard] is the [spam.Check] that runs once per message. It examines reverse DNS, HELO, sender
//     authentication, blocklists, reputation, links and attachments (package threat). As a
//     [spam.Reviewer] it updates reputations from the verdicts.
//   - [Acquaintance] is the [spam.Personal] check of whether the recipient knows the sender, or the
//     sender imitates a contact.
//   - [Ledger] buffers records and writes them in batches, so that a message costs no log entry of
//     its own.
//   - [Greylist] is a [spam.Reviewer] that defers suspicious first contacts.
//   - [Challenge] is a [spam.Reviewer] that asks an unknown sender to press a button, and holds a
//     copy of the message until then.
//
// The records are replicated, so all nodes decide alike. Only unwritten records and the recent
// message rate of each network are local to a node.
package sender
