// Package emails presents an account's mail as emails rather than as messages in mailboxes: all
// copies of a content are one [Email], with a set of mailboxes and a set of keywords.
//
// A [View] is an immutable snapshot of what one user may read in one account. It answers lists,
// counts and threads from memory, and says what has changed since a state. [Views] keeps the recent
// ones and advances them along the account's change log. An [Editor] plans changes on a view, checks
// the user's rights, and has them applied atomically.
//
// See internal/protocol/jmap/jmapmail/DESIGN.md.
package emails
