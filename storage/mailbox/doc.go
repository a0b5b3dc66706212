// Package mailbox stores mailboxes, UIDs, flags, rights, annotations, filters, contacts and
// preferences, and maintains their caches and the search index.
//
// Besides its own tables, it updates an account's usage and last UIDVALIDITY, and the reference
// counts of messages.
package mailbox
