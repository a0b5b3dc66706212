package smtp

import (
	"slices"
	"strings"

	"trivet/internal/mail/submit"
	"trivet/spam"
	"trivet/spf/dmarc"
)

// filterSpam runs the spam filter on a message from another server, and records the result in m.
// authenticity is nil if the sender was not checked. The reply is nil if the message is to be stored.
func (s *session) filterSpam(m *submit.Message, authenticity *Authenticity) *reply {
	if s.isSubmission() || s.server.cfg.Judge == nil {
		return nil
	}

	input := s.transaction.SpamInput(m)
	if authenticity != nil {
		input.Reverse, input.ReverseResult = authenticity.Reverse.Name, authenticity.Reverse.Result
		input.Authentication = authenticity.Proven()
	}

	verdicts := s.server.cfg.Judge.Judge(s.server.ctx, input)
	if len(verdicts) > 0 && !slices.ContainsFunc(verdicts, func(v spam.Verdict) bool { return !v.Had }) {
		return newReply(250, 2, 0, 0, "Ok: already delivered, id="+s.transaction.ID())
	}

	m.Spam.Field = spam.Status(verdicts)
	if refusal := combineVerdicts(verdicts); refusal != nil {
		return refusal
	}

	m.Spam.Verdicts = verdicts
	if m.Spam.Field != "" {
		m.Spam.Summary = submit.Summarize(verdicts)
	}
	return nil
}

// Proven returns the results for the spam filter, in the terms of RFC 8601.
func (a *Authenticity) Proven() spam.Authentication {
	out := spam.Authentication{
		HeloSPF:     string(a.Helo.Result),
		DMARC:       string(a.DMARC.Result),
		Policy:      string(a.DMARC.Policy),
		ARC:         string(a.ARC.Status),
		Sealer:      a.sealer,
		SPFAligned:  a.DMARC.SPFAligned,
		DKIMAligned: a.DMARC.DKIMAligned,
	}

	if a.MailFrom != "" && a.unjudged == "" {
		out.SPF = string(a.SPF.Result)
	}

	for _, d := range a.DKIM {
		out.DKIM = append(out.DKIM, spam.Signature{Domain: d.Domain, Result: string(d.Status)})
	}

	if a.DMARC.Result == dmarc.Pass {
		out.Domain = a.DMARC.Domain
		out.Organization = a.DMARC.Organization
	} else if organization := a.signingOrganization(); organization != "" {
		out.Domain = a.DMARC.Domain
		out.Organization = organization
		out.DKIMAligned = true
	}
	return out
}

// combineVerdicts returns the refusal for a message, or nil. SMTP has one reply for all recipients,
// so the message is refused or deferred only if every verdict says so. Otherwise such verdicts are
// changed to Junk.
func combineVerdicts(verdicts []spam.Verdict) *reply {
	mildest := spam.Reject
	for _, v := range verdicts {
		mildest = min(mildest, v.Action)
	}

	if len(verdicts) == 0 || mildest < spam.Defer {
		for i := range verdicts {
			verdicts[i].Action = min(verdicts[i].Action, spam.Junk)
		}
		return nil
	}

	i := slices.IndexFunc(verdicts, func(v spam.Verdict) bool { return v.Action == mildest })
	text := verdicts[i].Reply
	if mildest == spam.Defer {
		if text == "" {
			text = "Message deferred as suspected spam; try again later"
		}
		return newReply(451, 4, 7, 1, replyText(text))
	}

	if text == "" {
		text = "Message rejected as spam"
		if blame := verdicts[i].Blame(); blame != "" {
			text += ": " + blame
		}
	}
	return newReply(550, 5, 7, 1, replyText(text))
}

// replyText reduces text to one line of printable ASCII.
func replyText(text string) string {
	text = strings.Map(func(c rune) rune {
		if c < ' ' || c > '~' {
			return '?'
		}
		return c
	}, text)
	return text[:min(len(text), maxReplyText)]
}
