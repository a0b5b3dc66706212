// Package later lists, cancels and stops an account's scheduled mail, whichever way it was made.
// The webmail, JMAP, the mail API and the lock-out all use it. See ../DESIGN.md.
package later

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"trivet/storage"
)

// ErrNotWaiting reports a message that was sent or canceled, is being sent, or never existed.
var ErrNotWaiting error = &storage.Error{Op: "cancel", Kind: storage.KindNotFound,
	Err: errors.New("no such message is waiting; it may have been sent or canceled already")}

// Via names the way in which a message was scheduled.
type Via string

// The ways.
const (
	Webmail Via = "webmail"
	JMAP    Via = "jmap"
	API     Via = "api"
)

// Message is a message that waits for its time.
type Message struct {
	ID     string    `json:"id"`
	Via    Via       `json:"via"`
	SendAt time.Time `json:"send_at"`
	Held   bool      `json:"held,omitempty"` // by a restore; it waits for its release

	// [Service.Describe] sets the other fields, and SendAt of a held message.
	Sender     string   `json:"sender"`
	Recipients []string `json:"recipients"`
	Subject    string   `json:"subject"`
	Content    int64    `json:"-"` // of a draft
	Thread     string   `json:"-"` // of a draft

	entry entry
}

// entry is a message in one of the stores. Its methods fail with KindNotFound or KindExists if the
// message no longer waits.
type entry interface {
	describe(context.Context, *storage.Store, *Message) error
	cancel(context.Context, *storage.Store) error
	// stop keeps the message from being sent, and shows its author the reason.
	stop(ctx context.Context, s *storage.Store, reason string) error
}

// lister lists an account's messages in one store of scheduled mail.
type lister func(context.Context, *storage.Store, int64) ([]Message, error)

var stores = []lister{drafts, holds, requests}

// Service is the scheduled mail of all accounts. Its callers check that the user may act for the
// account.
type Service struct {
	store   *storage.Store
	listers []lister
}

// New returns the service of a store.
func New(s *storage.Store) *Service { return &Service{s, stores} }

// OnlyRequests is like [New], but the service knows only the requests of the mail API.
func OnlyRequests(s *storage.Store) *Service { return &Service{s, []lister{requests}} }

// Waiting returns an account's messages, earliest first, without reading their content.
func (s *Service) Waiting(ctx context.Context, account int64) ([]Message, error) {
	all := []Message{}
	for _, list := range s.listers {
		messages, err := list(ctx, s.store, account)
		if err != nil {
			return nil, err
		}
		all = append(all, messages...)
	}
	slices.SortFunc(all, func(a, b Message) int { return cmp.Or(a.SendAt.Compare(b.SendAt), cmp.Compare(a.ID, b.ID)) })
	return all, nil
}

// Describe completes messages from [Service.Waiting]. Those whose content is gone stay blank.
func (s *Service) Describe(ctx context.Context, messages []Message) error {
	for i := range messages {
		m := &messages[i]
		m.Recipients = []string{}
		if err := m.entry.describe(ctx, s.store, m); err != nil && !ended(err) {
			return err
		}
		m.Subject = fmt.Sprintf("%.300s", m.Subject)
	}
	return nil
}

// List is like [Service.Waiting], but returns complete messages.
func (s *Service) List(ctx context.Context, account int64) ([]Message, error) {
	all, err := s.Waiting(ctx, account)
	if err != nil {
		return nil, err
	}
	return all, s.Describe(ctx, all)
}

// Cancel keeps a message from being sent, or fails with [ErrNotWaiting].
func (s *Service) Cancel(ctx context.Context, account int64, id string) error {
	all, err := s.Waiting(ctx, account)
	i := slices.IndexFunc(all, func(m Message) bool { return m.ID == id })
	if i < 0 {
		return cmp.Or(err, ErrNotWaiting)
	}
	if err = all[i].entry.cancel(ctx, s.store); ended(err) {
		return ErrNotWaiting
	}
	return err
}

// Stop keeps all messages of an account from being sent, and returns their number.
func (s *Service) Stop(ctx context.Context, account int64, reason string) (stopped int, _ error) {
	all, err := s.Waiting(ctx, account)
	for _, m := range all {
		if failure := m.entry.stop(ctx, s.store, reason); failure == nil {
			stopped++
		} else if !ended(failure) {
			err = cmp.Or(err, failure)
		}
	}
	return stopped, err
}

func ended(err error) bool {
	return storage.KindOf(err) == storage.KindNotFound || storage.KindOf(err) == storage.KindExists
}
