package submit

import (
	"context"
	"io"
	"net/mail"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/spf/dkim"
)

// resender returns the user's mailbox if the header says that the user passes on another's message: in
// Resent-From (RFC 5322 section 3.6.6), or in Sender if it is an invitation, which is how Outlook
// forwards a meeting. Otherwise it returns nil. The error is a refusal if the user may not send as
// that mailbox.
func (t *Transaction) resender(ctx context.Context, m *Message, h *parsedHeader) (*mail.Address, error) {
	by := h.mailbox("Resent-From")
	if by == nil {
		structure, err := m.scan(h.bytes())
		if err != nil || structure.Root.Calendar() == nil {
			return nil, err
		}
		by = h.mailbox("Sender")
	}

	if by == nil {
		return nil, nil
	}
	return by, t.checkOwner(ctx, by.Address)
}

// resend sets the header of a message that the user passes on. The author stays in From only if the
// author's signature proves that the user has not made the message up. A copy in the user's mailbox
// would prove nothing, because users can append any message.
func (t *Transaction) resend(ctx context.Context, m *Message, h *parsedHeader, by *mail.Address) {
	// A group adds fields that may break the signature.
	groups, _ := groupsOf(t.recipients)
	if len(h.from) == 1 && len(groups) == 0 {
		original := h.bytes()
		h.replaceSender(by.Address)

		// The original Sender stays only if the signature needs it, and so vouches for it.
		for _, header := range slices.CompactFunc([][]byte{h.bytes(), original}, slices.Equal) {
			if t.service.isSignedBy(ctx, textutil.DomainOf(h.from[0]), m.withHeader(header)) {
				m.header = header
				return
			}
		}
	}

	m.header = HeaderVia(h.bytes(), by.Name, by.Address)
	m.setAuthor(by.Address)
}

const keyLookupTime = 15 * time.Second

// isSignedBy reports whether a message has a valid DKIM signature of a domain or of a parent domain.
func (s *Service) isSignedBy(ctx context.Context, domain string, content io.Reader) bool {
	if s.cfg.Resolver == nil {
		return false
	}

	var bodies dkim.Bodies
	var verifier dkim.Verifier
	split := dkim.Splitter{
		Begin: func(h dkim.Header) { verifier.Begin(h, &bodies) },
		Body:  func(b []byte) { bodies.Write(b) },
	}

	if _, err := io.Copy(&split, content); err != nil || split.Close() != nil {
		return false
	}

	bodies.Finish()
	ctx, cancel := context.WithTimeout(ctx, keyLookupTime)
	defer cancel()

	return slices.ContainsFunc(verifier.Verify(ctx, s.cfg.Resolver), func(r dkim.Result) bool {
		return r.Status == dkim.Pass && strings.HasSuffix("."+strings.ToLower(domain), "."+r.Domain)
	})
}
