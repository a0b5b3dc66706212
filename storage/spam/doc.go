// Package spam stores the spam filter's data: verdicts, policies, queued training messages
// ("lessons"), models, reputations, the greylist, bans, and copies of messages held while their
// sender is challenged. It does not score mail.
//
// It derives lessons from the events of package mailbox, and delivers released copies through that
// package. Besides its own tables it updates the reference counts of messages. The command that
// prunes bans also prunes the records of automatic replies.
package spam
