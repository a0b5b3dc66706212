package sqlmail

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

func newTrace() string { return strings.ToLower(rand.Text()) }

// errSender marks a temporary refusal that holds for all messages of a sender.
var errSender = errors.New("cannot send now")

var errStarting = refuse(storage.KindUnavailable, "this node is starting")

// prepare signs and routes a message of the entry's account, and completes the entry. The caller must
// release it.
func (s *Service) prepare(ctx context.Context, entry *state.Sent, d *compose.Message, list, via string) error {
	account, err := s.cfg.Store.Account(ctx, entry.Account)
	submitter := s.cfg.Submitter()
	switch {
	case err != nil:
		return err
	case submitter == nil:
		return errStarting
	case account.Disabled:
		return refuse(storage.KindUnavailable, "%s %w: the account is disabled", account.Address, errSender)
	}
	r := submit.Request{ID: entry.Trace, User: submit.User{ID: account.ID, Address: account.Address},
		Via: via, Sender: pathOf(d.From)}
	if r.To, err = s.recipients(ctx, entry, d, list); err != nil {
		return err
	}
	raw, err := s.write(ctx, entry, d, list)
	for err == nil && len(r.To) > 0 {
		r.Message = bytes.NewReader(raw)
		entry.Deliveries, err = submitter.Prepare(ctx, r)
		setReturnPaths(entry.Deliveries, r.Sender)
		refusal, _ := errors.AsType[*submit.Error](err)
		if refusal == nil || refusal.Temporary() || refusal.Recipient == "" {
			return classify(refusal, r.Sender)
		}
		for i, result := range entry.Results { // the others still get the message
			if strings.EqualFold(result.Address, refusal.Recipient) {
				entry.Results[i].State, entry.Results[i].Reply = state.Bounced, refusal.Status()+" "+refusal.Text
			}
		}
		r.To, err = slices.DeleteFunc(r.To, func(to string) bool { return to == refusal.Recipient }), nil
	}
	entry.Domain = ""
	return err
}

// setReturnPaths gives the message its own return path. The copies of groups and scripts keep theirs.
func setReturnPaths(deliveries []storage.Delivery, sender string) {
	for _, d := range deliveries {
		if d.Outbound != nil && d.Outbound.Sender == sender && d.Trail.For == "" {
			d.Outbound.OwnReturnPath = true
		}
	}
}

// classify converts a refusal, which may be nil, to an error with a kind.
func classify(e *submit.Error, sender string) error {
	switch {
	case e == nil:
		return nil
	case e.Status() == "4.7.1" && e.Recipient == "":
		return refuse(storage.KindLimited, "%s %w: %w", sender, errSender, e)
	case e.Status() == "4.7.1":
		return refuse(storage.KindLimited, "%w", e)
	case e.Temporary():
		return refuse(storage.KindUnavailable, "%w", e)
	case e.Status() == "5.7.1":
		return refuse(storage.KindDenied, "%w", e)
	}
	return invalid("%w", e)
}

// recipients sets the first results of an entry, and returns the recipients that are not suppressed.
func (s *Service) recipients(
	ctx context.Context, entry *state.Sent, d *compose.Message, list string,
) (to []string, _ error) {
	for _, a := range slices.Concat(d.To, d.Cc, d.Bcc) {
		result := state.Result{Address: keyOf(a), State: state.Queued}
		if slices.ContainsFunc(entry.Results, func(r state.Result) bool { return r.Address == result.Address }) {
			continue
		}
		reason, err := s.suppressedFor(ctx, entry.Account, result.Address, list)
		if err != nil {
			return nil, err
		}
		if reason != "" {
			result.State, result.Reply = state.Suppressed, reason
		} else {
			to = append(to, pathOf(a))
		}
		entry.Results = append(entry.Results, result)
	}
	return to, nil
}

// write returns the text of an entry's message.
func (s *Service) write(ctx context.Context, entry *state.Sent, d *compose.Message, list string) ([]byte, error) {
	entry.Domain = textutil.DomainOf(pathOf(d.From))
	d.ID, d.Date, d.Bcc = entry.MessageID(), s.cfg.Now(), nil
	if list != "" {
		link, err := s.cfg.UnsubscribeURL(ctx, Suppression{Account: entry.Account, Address: keyOf(d.To[0]), List: list})
		if err != nil {
			return nil, refuse(storage.KindUnavailable, "make the link to unsubscribe: %w", err)
		}
		d.Fields = []compose.Field{{Name: "List-Unsubscribe", Value: "<" + link + ">"},
			{Name: "List-Unsubscribe-Post", Value: "List-Unsubscribe=One-Click"}}
	}
	raw, err := d.Bytes()
	if err != nil {
		return nil, invalid("%w", err)
	}
	return raw, nil
}

// orFailed makes a permanent error the result of an entry, and returns any other.
func orFailed(entry *state.Sent, err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || e.Kind != storage.KindInvalid && e.Kind != storage.KindDenied && e.Kind != storage.KindTooLarge {
		return err
	}
	entry.Domain, entry.Deliveries = "", nil
	entry.Results = []state.Result{{State: state.Failed, Reply: Explain(err)}}
	return nil
}

// Explain returns the text of an error of this package, without its operation and kind.
func Explain(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Op == "mail" {
		return e.Err.Error()
	}
	return err.Error()
}

func release(entries ...state.Sent) {
	for _, entry := range entries {
		for _, d := range entry.Deliveries {
			d.Content.Close()
		}
	}
}
