package sqlmail

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/mail/compose"
	"trivet/storage"
)

// Receipt is the state of a request of the HTTP API.
type Receipt struct {
	ID         string         `json:"id"`
	State      string         `json:"state"`
	Reply      string         `json:"reply,omitempty"`
	MessageID  string         `json:"message_id,omitempty"`
	Recipients []state.Result `json:"recipients,omitempty"`

	digest string
}

// receiptOf returns the receipt of an entry, or else of a waiting request, or nil.
func receiptOf(sent *state.Sent, waiting *state.Scheduled) *Receipt {
	switch {
	case sent != nil:
		r := sent.Outcome()
		return &Receipt{sent.Trace, r.State, r.Reply, sent.MessageID(), sent.Results, sent.Digest}
	case waiting == nil:
		return nil
	case waiting.Due == 0:
		return &Receipt{ID: waiting.Trace, State: "held", digest: state.Digest(waiting.Request)}
	}
	return &Receipt{ID: waiting.Trace, State: "pending", digest: state.Digest(waiting.Request)}
}

// Receipt returns the state of an account's request.
func (s *Service) Receipt(ctx context.Context, account int64, id string) (*Receipt, error) {
	waiting, err := s.state.ScheduledByTrace(ctx, account, id)
	sent, sentErr := s.state.ByTrace(ctx, 0, id)
	if err = cmp.Or(err, sentErr); err != nil || waiting == nil && (sent == nil || sent.Account != account) {
		return nil, cmp.Or(err, refuse(storage.KindNotFound, "you have sent no such message in the last 30 days"))
	}
	return receiptOf(sent, waiting), nil
}

// Post sends or schedules a message. A repeated request with the same key, unless that is empty, returns
// the state of the first. It fails with KindExists if the messages differ.
func (s *Service) Post(ctx context.Context, account int64, key string, m Message) (*Receipt, error) {
	m.repairAddresses()
	request, err := json.Marshal(m)
	if err != nil {
		return nil, invalid("%w", err)
	}
	r := state.Scheduled{Token: state.Digest(fmt.Sprint(account, " ", cmp.Or(key, newTrace()))), Trace: newTrace(),
		Account: account, Due: m.SendAt.UnixMilli(), Request: string(request)}
	if known, err := s.recall(ctx, r); known != nil || err != nil {
		return known, err
	}
	if !m.SendAt.After(s.cfg.Now()) {
		err = s.sendRequest(ctx, r, m)
	} else if _, err = s.draftFor(ctx, account, m); err == nil {
		err = s.state.Schedule(ctx, r)
	}
	// A concurrent request with the same key may have won.
	if known, err := s.recall(ctx, r); known != nil || err != nil {
		return known, err
	}
	return nil, err
}

// Release lets a held request be sent at its time, or at once if that has passed. It returns the state
// of the request, and changes no other than a held one.
func (s *Service) Release(ctx context.Context, account int64, id string) (*Receipt, error) {
	r, err := s.state.ScheduledByTrace(ctx, account, id)
	if r != nil && r.Due == 0 {
		var m Message
		if err = json.Unmarshal([]byte(r.Request), &m); err == nil {
			r.Due = m.SendAt.UnixMilli()
			err = s.state.Release(ctx, *r)
		}
	}
	if err != nil {
		return nil, err
	}
	return s.Receipt(ctx, account, id)
}

// recall returns the receipt for the token of r, or nil.
func (s *Service) recall(ctx context.Context, r state.Scheduled) (*Receipt, error) {
	waiting, err := s.state.ScheduledByToken(ctx, r.Token)
	sent, sentErr := s.state.ByToken(ctx, 0, r.Token)
	known := receiptOf(sent, waiting)
	if known != nil && known.digest != state.Digest(r.Request) {
		return nil, refuse(storage.KindExists, "this Idempotency-Key was used for another message; choose a new one")
	}
	return known, cmp.Or(err, sentErr)
}

// draftFor validates a request, including its sender.
func (s *Service) draftFor(ctx context.Context, id int64, m Message) (*compose.Message, error) {
	account, err := s.cfg.Store.Account(ctx, id)
	if err != nil {
		return nil, err
	}
	m.Sender = cmp.Or(m.Sender, account.Address)
	d, err := m.draft()
	if err == nil {
		err = m.check()
	}
	if err != nil {
		return nil, err
	}
	from, err := s.cfg.Store.Resolve(ctx, pathOf(d.From))
	if err == nil && !slices.Contains(from.Owners, id) {
		err = refuse(storage.KindDenied, "you may not send as %s; use %s or an alias of it", pathOf(d.From), account.Address)
	}
	return d, err
}

func (s *Service) sendRequest(ctx context.Context, r state.Scheduled, m Message) error {
	entry := r.Entry()
	d, err := s.draftFor(ctx, r.Account, m)
	if err == nil && m.List != "" {
		err = s.admitBulk(ctx, r.Account, 0)
	}
	if err == nil {
		err = s.prepare(ctx, &entry, d, m.List, "HTTP")
	}
	if err != nil {
		return err
	}
	defer release(entry)
	return s.state.Send(ctx, state.Link{}, []state.Sent{entry})
}

// sendDue sends the scheduled requests that are due.
func (s *Service) sendDue(ctx context.Context) error {
	due, err := s.state.Due(ctx)
	blocked := map[int64]bool{}
	for _, r := range due {
		if blocked[r.Account] {
			continue
		}
		if err := s.sendWaiting(ctx, r.Token); err != nil {
			blocked[r.Account] = errors.Is(err, errSender)
			s.cfg.Logger.Debug("scheduled mail waits", "error", err)
		}
	}
	return err
}

func (s *Service) sendWaiting(ctx context.Context, token string) (err error) {
	defer recoverTo(&err)
	r, err := s.state.ScheduledByToken(ctx, token)
	if r == nil {
		return err
	}
	var m Message
	if err = json.Unmarshal([]byte(r.Request), &m); err == nil {
		m.erased = m.Recipient == ""
		err = s.sendRequest(ctx, *r, m)
	}
	if entry := r.Entry(); err != nil && orFailed(&entry, err) == nil {
		if err = s.state.Send(ctx, state.Link{}, []state.Sent{entry}); err == nil {
			s.notifyUnsent(ctx, r.Account, 0, "outbox.request", r.Trace, entry.Outcome().Reply)
		}
	}
	return err
}
