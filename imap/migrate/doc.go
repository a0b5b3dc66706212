// Package migrate brings mail into an account and out of it: from an IMAP server or files of other
// programs, to a Maildir or an mbox. On the side of the account it is an IMAP client of a Trivet,
// so that all that holds for mail programs holds for it. An import keeps a journal: it may be cut
// short, taken up and repeated, and no message comes twice.
//
// Every message that an import finds is imported, already here, or skipped with a reason; [Imported]
// has that balance. No two mailboxes of a source share a mailbox here, and no two share a file in
// an export.
package migrate
