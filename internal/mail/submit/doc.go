// Package submit takes a message with its envelope, decides who gets it, and stores it in mailboxes
// and in the outbound queue. The SMTP server, the webmail, applications and calendars all use it, so
// the same rules hold however a message arrives.
//
// Most callers have a whole message from a user, and pass a [Request] to [Service.Send]. The SMTP
// server must answer each command, and also receives mail from other servers, so it takes the steps
// one at a time:
//
//  1. [Service.Begin] checks the sender. A user may send only from the account's own addresses, and
//     only within its hourly limits.
//  2. [Transaction.AddRecipient] resolves a recipient. Only users may send to other domains.
//  3. [Transaction.Read] spools the message and removes header fields that only this server may
//     write. For a user, it also fixes line ends and long lines.
//  4. [Transaction.Route] repairs a user's header (RFC 6409), and lists the copies to be made: the
//     message itself, and one for each forward and each group.
//  5. [Transaction.Deliver] runs the recipients' rules and scripts, signs the copies that
//     leave this system, and stores all of them in one command. Then it sends automatic replies.
//
// Mail that the server writes itself enters by [Service.SendOwn], and takes the last two steps.
//
// Each copy has an id derived from a hash of the envelope and the message. When a client retries
// within [storage.TransactionWindow], the store recognises the ids and keeps no second copy.
package submit
