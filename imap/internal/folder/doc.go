// Package folder answers the IMAP commands about mailboxes as a whole: LIST, CREATE, DELETE,
// RENAME, subscriptions, STATUS, rights, quotas and annotations.
//
// Every mailbox name that a client gives goes through [Folders.Find], which knows the mailboxes of
// other accounts and checks rights.
package folder
