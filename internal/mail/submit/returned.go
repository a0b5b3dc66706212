package submit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/inbound"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
)

// acceptReturnPath resolves r if this server has made it as the envelope sender of a message that it passed
// on. Such an address takes only bounces: for the original sender (SRS), or for a keeper. One that
// [Service.AnswerAddress] has made takes automatic replies too.
func (t *Transaction) acceptReturnPath(ctx context.Context, r *Recipient) error {
	to, answered, err := t.service.resolveReturnPath(ctx, r.Path)
	switch {
	case errors.Is(err, envelope.ErrNotRewritten), errors.Is(err, envelope.ErrNoKey):
		return nil
	case errors.Is(err, envelope.ErrExpired), err == nil && (!to.Known() || !t.sender.Path.IsNull() && answered.IsNull()):
		return errNoUser
	case err != nil:
		return Temporary(err)
	}

	r.Target = to
	r.isReturnPath = true
	r.answered = answered
	return nil
}

// AnswerAddress returns the local part of a keeper's return address for a message that another server has
// delivered here. Unless the sender is denied by SPF or DMARC, automatic replies to that address go to the sender.
func (s *Service) AnswerAddress(ctx context.Context, keeper int64, sender string, header []byte) (string, error) {
	if recordedStanding(pathOf(sender), header) != doubtfulSender {
		return s.srs.KeeperAddress(ctx, keeper)
	}
	return s.srs.AnswerAddress(ctx, keeper, pathOf(sender))
}

func (s *Service) resolveReturnPath(ctx context.Context, p envelope.Path) (to storage.Recipient, answered envelope.Path, _ error) {
	to.Local = true
	if keeper, answered, err := s.srs.Keeper(ctx, p.Local); err == nil {
		account, err := s.cfg.Store.Account(ctx, keeper)
		if err != nil && storage.KindOf(err) == storage.KindNotFound {
			return to, answered, nil
		}
		to.Accounts = []storage.Account{account}
		return to, answered, err
	} else if !errors.Is(err, envelope.ErrNotRewritten) {
		return to, answered, err
	}

	original, err := s.srs.Restore(ctx, p.Local)
	if err != nil {
		return to, answered, err
	}

	// An error must not refuse the bounce permanently.
	if domain, err := s.cfg.Store.Resolve(ctx, "postmaster@"+p.Domain); err != nil || domain.Local || domain.Shared != "" {
		to.Remote = []string{original.String()}
	}
	return to, answered, nil
}

// lateFailure turns a bounce to a return path into a failed copy, which the queue treats as if the next
// server had refused the message at once. It leaves other mail to r.Target.
func (r *router) lateFailure(ctx context.Context, to *Recipient) ([]messageCopy, error) {
	m := r.message
	text := headerAndBody{slices.Concat(m.header, []byte(m.separator)), m.spool, m.bodyOffset}
	report, err := inbound.ReadReport(text, m.structure.Root, inbound.Envelope{NullSender: true, Trace: r.id}) // it need not name one
	if err != nil || report == nil || report.Complaint {
		return nil, nil // a report that cannot be read is mail like any other
	}

	c := messageCopy{key: "returned " + to.Path.String(), sender: to.Path}
	if c.returns, err = r.returnedTrace(ctx, text); err != nil {
		return nil, err
	}

	var notify storage.Notify
	if len(to.Target.Accounts) > 0 {
		c.by = to.Target.Accounts[0].Address
		notify = storage.NotifyNever
	} else if c.by, c.returned, err = r.returnedMessage(ctx, text); err != nil || c.by == "" {
		return nil, err
	}

	for _, f := range report.Failures {
		if address, valid := envelope.ParseAddress(f.Address); valid {
			c.external = append(c.external, storage.OutboundRecipient{Address: address.String(), Notify: notify,
				Refusal: cmp.Or(Printable(f.Reply), "550 5.0.0 Returned by the next server")})
		}
	}
	if !c.isEmpty() {
		to.Target = storage.Recipient{Local: true}
	}
	return []messageCopy{c}, nil
}

// passAnswerOn makes an automatic reply to a keeper's return address go to the sender that this names.
// Reports are automatic too, but stay with the keeper, as does what lateFailure has taken.
func (r *router) passAnswerOn(to *Recipient) {
	if to.answered.IsNull() || len(to.Target.Accounts) == 0 {
		return
	}

	m := r.message
	authors := authorsOf(m.header)
	isReport := m.structure.Root.Subtype == "report" || len(authors) != 1 || isAutomatedSender(pathOf(authors[0]).Local)
	if !isReport && summarize(m.header).autoSubmitted {
		to.Target = storage.Recipient{Local: true, Remote: []string{to.answered.String()}}
	}
}

// takeForKeeper returns the copy of other mail for a keeper's return address. No filter runs, because one
// might send it to the target that has failed.
func (r *Recipient) takeForKeeper() messageCopy {
	c := messageCopy{key: "kept " + r.Path.String(), accounts: accountIDs(r.Target.Accounts), decisions: []scripts.Decision{}}
	r.Target.Accounts = nil
	return c
}

// maxReturned limits the bytes that are read of a message in a bounce.
const maxReturned = 1 << 20

// returnedText returns the header of the message in a bounce, or nil, and its body unless that is too large.
func (r *router) returnedText(bounce io.ReaderAt) (header, body []byte, _ error) {
	parts := r.message.structure.Root.Children
	i := slices.IndexFunc(parts, func(p *message.Part) bool {
		return p.Enclosed() || p.Subtype == "rfc822-headers" || p.Subtype == "global-headers"
	})
	if i < 0 {
		return nil, nil, nil
	}

	text, err := io.ReadAll(io.NewSectionReader(bounce, parts[i].BodyOffset, min(parts[i].BodySize, maxReturned)))
	if err != nil {
		return nil, nil, err
	}

	header, body, _ = bytes.Cut(text, []byte(crlf+crlf))
	if parts[i].BodySize > maxReturned {
		body = nil
	}
	return slices.Concat(header, []byte(crlf)), body, nil
}

// ownHop matches a Received field that Trivet has written, and its host and trace.
var ownHop = lazyregexp.New(`(?:^|\s)by (\S+) with \w+ id ([\w.-]{1,100})`)

// returnedTrace returns the trace of the message in a bounce, or [keeper.Unknown].
func (r *router) returnedTrace(ctx context.Context, bounce io.ReaderAt) (string, error) {
	header, _, err := r.returnedText(bounce)
	if err != nil {
		return "", err
	}
	domains, err := r.store.Domains(ctx)
	if err != nil {
		return "", err
	}

	for _, value := range message.AllHeaders(header, "Received") {
		if hop := ownHop.FindStringSubmatch(value); hop != nil && (strings.EqualFold(hop[1], r.service.cfg.Hostname) || isWithin(hop[1], domains)) {
			return hop[2], nil
		}
	}
	return keeper.Unknown, nil
}

// returnedMessage returns the hosted address that has forwarded the message in a bounce, and that message or
// its header as it had arrived here. The fields that were added later name the forward's target.
func (r *router) returnedMessage(ctx context.Context, bounce io.ReaderAt) (by string, text []byte, _ error) {
	header, body, err := r.returnedText(bounce)
	if err != nil || header == nil {
		return "", nil, err
	}

	var original []byte
	for f := range message.Fields(header) {
		if by != "" {
			original = append(original, f.Raw...)
		} else if f.Is(deliveredTo) {
			if to, _ := r.store.Resolve(ctx, f.Value()); to.Local { // after an error, the bounce is relayed
				by = f.Value()
			}
		}
	}

	original, err = r.service.removeForgedFields(ctx, original)
	return by, slices.Concat(original, []byte(crlf), body), err
}
