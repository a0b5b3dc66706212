package submit

import (
	"context"

	"trivet/internal/mail/envelope"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage"
)

// Preview says what would become of a message, before any verdict, rule or script.
type Preview struct {
	Target  storage.Recipient // the destinations that take it
	Refusal string            // the SMTP reply if there are none
	Closed  map[string]string // the replies of the groups that refuse it
}

// Preview decides on a hosted recipient as a transaction would, but stores nothing and asks no other server.
// The sender is the user, if there is one, or else proven. Every group accepts the null sender.
func (s *Service) Preview(ctx context.Context, user User, from envelope.Path, to storage.Recipient) (Preview, error) {
	m := &Message{header: []byte("From: <" + from.String() + ">" + crlf),
		Authentication: &Authentication{SPF: spf.Pass, DMARC: dmarc.Verdict{Result: dmarc.Pass}}}
	r := router{service: s, store: s.cfg.Store, message: m, from: from, user: user, anySender: from.IsNull()}

	left, refusals, err := r.admit(ctx, to)
	p := Preview{Target: left, Closed: map[string]string{}}
	for _, refused := range refusals {
		p.Closed[refused.group] = refused.reply()
	}
	if refused := refusalOf(left, refusals, 0); refused != nil {
		p.Refusal = refused.reply()
	}
	return p, err
}
