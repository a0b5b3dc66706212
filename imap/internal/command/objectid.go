package command

import "strconv"

// Object ids (RFC 8474). A mailbox keeps its number whatever its name; a message's is that of its
// content, so that copies share it; a thread's comes from the id of the message that began it.

// MailboxID returns the MAILBOXID of a mailbox.
func MailboxID(id int64) string { return "M" + strconv.FormatInt(id, 36) }

// EmailID returns the EMAILID of a message.
func EmailID(message int64) string { return "E" + strconv.FormatInt(message, 36) }
