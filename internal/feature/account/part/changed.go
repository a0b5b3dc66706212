package part

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature"
	"trivet/internal/mail/sendas"
	"trivet/node/health"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/web"
)

// ChangedMeanings returns the members of groups and the automatic replies that meant something else before
// release 0.4.0. Nothing records their age, and today's meaning may be intended, so none is a warning.
func ChangedMeanings(ctx context.Context, s *storage.Store, now time.Time) ([]health.Finding, error) {
	members, membersErr := changedMembers(ctx, s)
	replies, err := changedReplies(ctx, s, now)
	return append(members, replies...), cmp.Or(membersErr, err)
}

func (p Accounts) changedMeanings(ctx context.Context) []health.Finding {
	all, err := ChangedMeanings(ctx, p.Store, p.Now())
	if err != nil {
		return []health.Finding{{Check: health.Say("changed-group", "*"), Status: health.Warn, Unknown: true, Found: web.Verbatim(err.Error())}}
	}
	return all
}

func changedMembers(ctx context.Context, s *storage.Store) (all []health.Finding, _ error) {
	groups, err := s.Groups(ctx)
	for _, g := range groups {
		for _, member := range g.Members {
			change, err := changeOfMember(ctx, s, member)
			if err != nil {
				return nil, err
			}
			if change != nil {
				all = append(all, health.Finding{Check: health.Say("changed-group", g.Address), Status: health.OK, Found: *change})
			}
		}
	}
	return all, err
}

// changeOfMember compares whom an address reaches as a member and as a recipient, which was once the same.
// It returns nil if that still is so.
func changeOfMember(ctx context.Context, s *storage.Store, member string) (*web.Phrase, error) {
	to, err := s.Resolve(ctx, member)
	if err != nil || !to.Local {
		return nil, err
	}

	reached, err := s.People.Reached(ctx, member)
	exists := len(to.Route) > 0 && (to.Route[0].List || to.Route[0].Account != 0)
	switch {
	case err != nil || exists:
		return nil, err
	case len(reached) > 0 && strings.HasPrefix(member, "*@"):
		return new(health.Say("changed-wildcard", member)), nil
	case len(reached) == 0 && to.Known():
		return new(health.Say("changed-catch-all", member)), nil
	}
	return nil, nil
}

func changedReplies(ctx context.Context, s *storage.Store, now time.Time) (all []health.Finding, _ error) {
	away, err := feature.Query(ctx, s, "SELECT account_id FROM vacation WHERE enabled ORDER BY 1", engine.FirstInteger)
	for _, account := range away {
		v, err := s.Vacation(ctx, account)
		if err != nil {
			return nil, err
		}
		if !v.Until.IsZero() && v.Until.Before(now) {
			continue
		}

		shared, err := unansweredAddresses(ctx, s, account, v.Address)
		if err != nil {
			return nil, err
		}
		if len(shared) > 0 {
			all = append(all, health.Finding{Check: health.Say("changed-reply", v.Address), Status: health.OK,
				Found: health.Say("changed-reply-found", health.Listed(shared))})
		}
	}
	return all, err
}

// unansweredAddresses returns the addresses that an account's automatic reply skips because they also reach others.
func unansweredAddresses(ctx context.Context, s *storage.Store, account int64, address string) (shared []string, _ error) {
	candidates, err := s.People.AddressesTo(ctx, address)
	for _, candidate := range candidates {
		to, err := s.Resolve(ctx, candidate)
		if err != nil {
			return nil, err
		}
		if slices.Contains(to.Away, account) && slices.Contains(to.Owners, account) && !sendas.IsPersonal(to, account) {
			shared = append(shared, candidate)
		}
	}
	return shared, err
}
