// Package migrate imports mail into an account from an IMAP server or other programs' files, and
// exports it to a Maildir or mbox. It accesses the account as an IMAP client, so the usual rules
// for clients apply. An import keeps a journal, so it can be interrupted, resumed and repeated
// without creating duplicates.
//
// Every message found is imported, already present, or skipped with a reason; [Imported] has the
// counts. Source mailboxes are never merged into one target, nor mailboxes into one export file.
package migrate
