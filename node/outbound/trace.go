package outbound

import (
	"context"
	"slices"
	"time"

	"trivet/internal/mail/mailtrace"
	"trivet/node/journal"
	"trivet/storage"
	"trivet/web"
)

// Searches may scan all traces, and any user can start one. These limits leave the state's readers
// to mail.
const (
	maxSearches   = 2
	maxSearchTime = 30 * time.Second
)

// trace searches the traces and refusals, and explains their outcomes in English.
func (s *Sender) trace(ctx context.Context, q mailtrace.Query) ([]storage.Traced, error) {
	ctx, cancel := context.WithTimeout(ctx, maxSearchTime)
	defer cancel()
	select {
	case s.searches <- struct{}{}:
		defer func() { <-s.searches }()
	case <-ctx.Done():
		return nil, &storage.Error{Op: "trace", Kind: storage.KindLimited,
			Hint: "other searches are running; try again"}
	}
	traces, err := s.Store.SearchTraces(ctx, q)
	for _, t := range traces {
		for i := range t.Outcomes {
			t.Outcomes[i].Explain(&web.Visit{Language: "en"})
		}
	}
	// Reading other people's subjects is audited. The words are not: they may name an erased person.
	hasSubject := func(t storage.Traced) bool { return t.Subject != "" }
	if q.Account == 0 && slices.ContainsFunc(traces, hasSubject) {
		s.Store.Note(storage.JournalEntry{Kind: storage.JournalChange, Node: s.ID(),
			Address: journal.Actor(ctx), Service: "trace", Outcome: "done"})
	}
	return traces, err
}
