// Package mail is mail as a service: the one place that checks rights and carries out what a user
// does with messages, for the webmail and any other front end. It knows no HTTP or IMAP.
//
// [Service.For] returns a [User], who sees their own mailboxes and those shared with them.
// [User.Query] lists and searches, [User.Threads] completes conversations across mailboxes, and
// [User.Messages] and [User.Open] read. A message is named by a [Ref], several by a [Selection].
// To send, write a message with package compose, store it with [User.SaveDraft], and pass it to
// [User.Submit]. [User.Watch] and [User.Emails] keep a client up to date.
//
// The leader calls [Service.Run], which sends the messages and ends the snoozes that are due.
//
// Errors are of type [storage.Error]; errors.go has those that callers tell apart. A message that
// cannot be sent gives a [submit.Error], or a [recipient.Error] if an address is malformed.
package mail
