package mail

import (
	"context"
	"fmt"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// Names of reasons in the spam filter's verdicts, or their prefixes.
const (
	reasonFirst      = "sender.first"
	reasonBlocked    = "sender.blocked"
	reasonPhishing   = "phishing."
	reasonAttachment = "attachment."
	reasonVirus      = "virus"
)

// spamVerdict explains the spam filter's verdict on a message.
type spamVerdict struct {
	Text     string
	Reasons  []spamReason
	First    bool         // this is the first message from the sender's address
	Blocked  bool         // the user has blocked the sender
	Warnings []spamReason // the reasons that mean danger to the reader

	authenticated bool // the author's domain passed DMARC or signed the message
}

type spamReason struct {
	Points, Text string
	More         string // further details, in English
}

// spamVerdict explains the verdict on a content for the visitor's account.
func (m *reader) spamVerdict(ctx context.Context, v *web.Visit, id int64) (*spamVerdict, error) {
	stored, err := m.user(v).SpamVerdict(ctx, id)
	if isNotFound(err) {
		return &spamVerdict{Text: v.T("mail.no-reasons")}, nil
	} else if err != nil {
		return nil, err
	}
	percent := v.Decimal(fmt.Sprintf("%.1f %%", 100*stored.Probability))
	verdict := &spamVerdict{Text: v.T("mail.probability", percent)}
	for _, r := range stored.Reasons {
		reason := spamReason{Points: v.Decimal(fmt.Sprintf("%+.1f", r.Points))}
		reason.Text, reason.More = v.Reason(r.Name, r.Text)
		verdict.Reasons = append(verdict.Reasons, reason)
		verdict.First = verdict.First || r.Name == reasonFirst
		verdict.Blocked = verdict.Blocked || r.Name == reasonBlocked
		verdict.authenticated = verdict.authenticated ||
			r.Name == storage.ReasonProven || r.Name == storage.ReasonSigned
		if r.Points > 0 && (strings.HasPrefix(r.Name, reasonPhishing) ||
			strings.HasPrefix(r.Name, reasonAttachment)) || strings.HasPrefix(r.Name, reasonVirus) {
			verdict.Warnings = append(verdict.Warnings, reason)
		}
	}
	return verdict, nil
}
