package smtp

import (
	"strconv"

	"trivet/internal/mail/submit"
)

// Refusal describes a temporary or permanent refusal of mail for one recipient.
type Refusal struct {
	Sender    string // the envelope sender
	Recipient string // empty: no recipient had been given yet
	Account   int64  // the sending user, or else the local recipient; 0: neither
	Remote    string // the client's IP address
	Code      string // the reply code
	Reply     string // the reply text
	// Subject and Author, the address in From, are empty unless the message was read.
	Subject, Author string
}

// reportRefusal calls Config.Refused if r is a refusal. b is nil before DATA.
func (s *session) reportRefusal(r *reply, to submit.Recipient, b *body) {
	if s.server.cfg.Refused == nil || r.Code < 400 {
		return
	}

	refusal := Refusal{Sender: s.sender.Path.String(), Recipient: to.Path.String(),
		Account: s.identity.AccountID, Remote: s.remote.String(),
		Code: strconv.Itoa(r.Code), Reply: r.Message}
	if b != nil {
		refusal.Subject, refusal.Author = b.subject, b.author
	}

	// If the address leads to several accounts, only administrators see the refusal.
	if refusal.Account == 0 && len(to.Target.Accounts) == 1 {
		refusal.Account = to.Target.Accounts[0].ID
	}
	s.server.cfg.Refused(refusal)
}
