package submit

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/msgid"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// keptEnvelope is stored with a challenged message. Its header has the rest: the sender, the client, the
// trace's ID and the results of the checks.
type keptEnvelope struct {
	To        []string `json:"to"`
	UTF8      bool     `json:"utf8,omitempty"`
	Status    string   `json:"status"`              // the X-Spam-Status field
	Junk      []int64  `json:"junk,omitempty"`      // the accounts for which the message is junk
	Addressee int      `json:"addressee,omitempty"` // bytes of addresseeFields in the header
}

// routedEnvelope gives a challenge the envelope of a routed message; see [spam.Message.Envelope].
type routedEnvelope struct {
	t *Transaction
	m *Message
}

func (a routedEnvelope) Reached() (all [][]spam.Recipient) {
	for _, r := range a.t.recipients {
		all = append(all, Judged(r.Target))
	}
	return all
}

func (a routedEnvelope) Encode(verdicts []spam.Verdict) string {
	e := keptEnvelope{UTF8: a.t.sender.UTF8, Status: spam.Status(verdicts), Addressee: len(a.m.copies[0].addressee)}
	for _, r := range a.t.recipients {
		e.To = append(e.To, r.Path.String())
	}
	for _, v := range verdicts {
		if v.Action != spam.Accept {
			e.Junk = append(e.Junk, v.Recipient.Account)
		}
	}

	text, _ := json.Marshal(e) // these types always encode
	return string(text)
}

// sentLifetime is how long replies to a message are not challenged.
const sentLifetime = 90 * 24 * time.Hour

// SentKey returns the key of the mark which says that an account has sent a message to a domain.
func SentKey(messageID, domain string) string {
	return sieve.Digest("sent", messageID, strings.ToLower(domain))
}

// sentMarks returns a mark for each other domain that a user writes to, if the user challenges senders.
func (t *Transaction) sentMarks(ctx context.Context, m *Message) (marks []scripts.Mark, _ error) {
	var domains []string
	for _, r := range t.recipients {
		if t.fromUser() && !r.Target.Local {
			domains = append(domains, r.Path.Domain)
		}
	}

	field, _ := message.FindHeader(m.header, "Message-ID")
	ids := msgid.Find(field)
	if len(ids) == 0 || len(domains) == 0 {
		return nil, nil
	}

	choice, err := t.service.cfg.Store.SpamChoiceOf(ctx, t.source.User.ID)
	if err != nil || choice.Challenge == storage.ChallengeOff {
		return nil, err
	}

	slices.Sort(domains)
	for _, domain := range slices.Compact(domains) {
		marks = append(marks, scripts.Mark{Account: t.source.User.ID, Key: SentKey(ids[0], domain), Lifetime: sentLifetime})
	}
	return marks, nil
}
