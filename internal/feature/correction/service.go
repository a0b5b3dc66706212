// Package correction makes the spam filter follow what users do. Marking a message as junk or not
// junk, or answering it, decides its sender's further mail from the same origin, and imported mail
// trains the filter. Rules allow or block senders by name. DESIGN.md gives the reasons.
package correction

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/internal/mail/recorded"
	"trivet/spam"
	"trivet/storage"
)

// Service derives, applies, lists and undoes corrections.
type Service struct {
	Store *storage.Store
	Now   func() time.Time
	Log   *slog.Logger
}

// CheckFor implements [spam.Personal]. It includes unsettled marks, so a correction holds as soon as the
// user's action is applied.
func (s Service) CheckFor(ctx context.Context, m *spam.Message, to spam.Recipient) ([]spam.Reason, error) {
	if to.Account == 0 || !storable(senderOf(m)) {
		return nil, nil
	}
	known, err := s.Store.Corrections.Sender(ctx, to.Account, senderOf(m))
	if len(known.Corrections)+len(known.Marks) == 0 {
		return nil, err
	}
	all := slices.Clip(known.Corrections)
	for _, mark := range known.Marks {
		more, failure := s.resolve(ctx, to.Account, mark)
		all = append(all, more...)
		err = errors.Join(err, failure)
	}
	if !m.IP.IsValid() && m.Domain == "" { // fetched mail, whose client only the other server has seen
		m = recorded.Read(m.Header)
	}
	return reasonsFor(m, all), err
}

// Entry holds the corrections for one sender that have the same cause.
type Entry struct {
	Sender  string         `json:"sender"`
	Action  spam.Action    `json:"action"`
	Cause   state.Cause    `json:"cause"`
	Origins []ListedOrigin `json:"origins"`
	At      time.Time      `json:"at"`
}

// List returns an account's corrections, newest first.
func (s Service) List(ctx context.Context, account int64) ([]Entry, error) {
	if err := s.Settle(ctx, account); err != nil {
		return nil, err
	}
	all, err := s.Store.Corrections.List(ctx, account)
	return Group(all), err
}

// Group joins the corrections that have the same sender and cause, and keeps their order.
func Group(all []state.Correction) []Entry {
	entries := []Entry{}
	places := map[state.Correction]int{}
	for _, c := range all {
		key := state.Correction{Address: c.Address, Cause: c.Cause}
		if _, listed := places[key]; !listed {
			places[key] = len(entries)
			entries = append(entries, Entry{Sender: c.Address, Cause: c.Cause, At: time.UnixMilli(c.At).UTC()})
		}
		e := &entries[places[key]]
		e.Origins = append(e.Origins, listedOrigin(c.Origin))
		if c.Cause == state.Junk {
			e.Action = spam.Junk
		}
	}
	return entries
}

// Undo ends an account's corrections for a sender: those with a cause, or all if cause is empty.
func (s Service) Undo(ctx context.Context, account int64, sender string, cause state.Cause) error {
	if err := s.Settle(ctx, account); err != nil {
		return err
	}
	return s.Store.Corrections.Undo(ctx, account, untagged(strings.ToLower(sender)), cause)
}
