package spamreplay

import (
	"context"
	"math"
	"time"

	"trivet/spam"
	"trivet/spam/sender"
	"trivet/storage"
)

// senders keeps reputations and the accounts' known senders in memory.
type senders struct {
	sender.Store // nil: only greylisting and challenges use the other methods

	now         time.Time
	reputations map[identity]storage.Reputation
	known       map[acquaintance]storage.SenderKnown
	contacts    map[int64][]storage.KnownSender // those that are more than seen, oldest first
	generation  uint64                          // grows with contacts
}

type acquaintance struct {
	account int64
	address string
}

type identity struct {
	kind storage.ReputationKind
	name string
}

func newSenders() *senders {
	return &senders{reputations: map[identity]storage.Reputation{}, known: map[acquaintance]storage.SenderKnown{},
		contacts: map[int64][]storage.KnownSender{}}
}

// reputation returns an identity's counts, decayed to the present.
func (s *senders) reputation(who identity) storage.Reputation {
	r := s.reputations[who]
	left := math.Exp2(-s.now.Sub(r.Last).Hours() / storage.ReputationHalfLife.Hours())
	return storage.Reputation{Kind: who.kind, Name: who.name, Last: s.now,
		Wanted: r.Wanted * left, Unwanted: r.Unwanted * left}
}

func (s *senders) count(who identity, wanted, unwanted float64) {
	r := s.reputation(who)
	r.Wanted = max(0, r.Wanted+wanted)
	r.Unwanted = max(0, r.Unwanted+unwanted)
	s.reputations[who] = r
}

// learnAuthor counts a lesson for a proven author, as [storage.Store.Train] does.
func (s *senders) learnAuthor(m *spam.Message, unwanted bool) {
	if m.Domain == "" {
		return
	}
	wanted := 1.0
	if unwanted {
		wanted = -1
	}
	s.count(identity{storage.ReputationDomain, m.Organization}, wanted, -wanted)
	s.count(identity{storage.ReputationAddress, m.Sender()}, wanted, -wanted)
}

func (s *senders) Reputations(
	_ context.Context, wanted []storage.ReputationCount,
) (found []storage.Reputation, _ error) {
	for _, w := range wanted {
		found = append(found, s.reputation(identity{w.Kind, w.Name}))
	}
	return found, nil
}

func (s *senders) CountReputation(_ context.Context, counts []storage.ReputationCount) error {
	const unit = storage.ReputationUnit
	for _, c := range counts {
		s.count(identity{c.Kind, c.Name}, float64(c.Wanted)/unit, float64(c.Unwanted)/unit)
	}
	return nil
}

func (s *senders) RememberSenders(_ context.Context, all []storage.KnownSender) error {
	for _, k := range all {
		who := acquaintance{k.Account, k.Address}
		before := s.known[who]
		if k.How > storage.SenderSeen && before <= storage.SenderSeen {
			s.contacts[k.Account] = append(s.contacts[k.Account], k)
			s.generation++
		}
		s.known[who] = max(before, k.How)
	}
	return nil
}

func (s *senders) SenderKnownTo(_ context.Context, account int64, address string) (storage.SenderKnown, error) {
	return s.known[acquaintance{account, address}], nil
}

func (s *senders) KnownGeneration() uint64 { return s.generation }

func (s *senders) KnownSenders(
	_ context.Context, account int64, _ storage.SenderKnown, limit int,
) ([]storage.KnownSender, error) {
	all := s.contacts[account]
	return all[max(0, len(all)-limit):], nil
}
