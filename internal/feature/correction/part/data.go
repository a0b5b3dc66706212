package part

import (
	"context"
	"maps"
	"slices"

	"trivet/internal/feature"
	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/state"
	"trivet/storage"
)

var accountData = feature.Declare(
	feature.Data{
		Kind:      "spam-correction",
		Tables:    "spam_correction",
		List:      listSenders,
		Lock:      reviewBlocked,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Restore:   feature.Add("restored", restore),
	},
	feature.Data{
		Kind:      "listed-sender",
		Tables:    "sender_rule",
		List:      listRules,
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Restore:   feature.Add("restored", restoreRule),
	},
	feature.Records("spam_mark spam_import"),
)

// listSenders returns an item for each sender. It omits what a restore infers from the mail again.
func listSenders(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Corrections.List(ctx, a.ID)
	bySender := map[string][]state.Correction{}
	for _, c := range all {
		if c.Cause != state.Imported {
			bySender[c.Address] = append(bySender[c.Address], c)
		}
	}
	for _, sender := range slices.Sorted(maps.Keys(bySender)) {
		items = append(items, feature.Item{Name: sender, Value: bySender[sender]})
	}
	return items, err
}

// reviewBlocked lists the blocked senders, because a thief may block those who would warn the owner.
func reviewBlocked(ctx context.Context, l *feature.Lockout, d feature.Data) error {
	all, err := l.Store.Corrections.List(ctx, l.Account.ID)
	blocked := slices.DeleteFunc(correction.Group(all), func(e correction.Entry) bool { return e.Cause != state.Junk })
	for _, e := range blocked[:min(len(blocked), maxReviewed)] {
		l.Found(d.Kind, feature.Item{Name: e.Sender})
	}
	return err
}

// maxReviewed is the number of most recently blocked senders that a lock-out lists.
const maxReviewed = 50

func restore(ctx context.Context, m feature.Missing, all []state.Correction) error {
	return m.Store.Corrections.Add(ctx, m.Account.ID, all)
}

func listRules(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Corrections.ListRules(ctx, a.Address)
	for _, r := range all {
		items = append(items, feature.Item{Name: r.Sender, Detail: string(r.Action), Value: r})
	}
	return items, err
}

func restoreRule(ctx context.Context, m feature.Missing, r state.Rule) error {
	r.Scope = m.Account.Address
	return m.Store.Corrections.SetRule(ctx, r)
}
