package feature

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// Fate says what a departure does to an item. A test of the node holds each kind to its answer.
type Fate string

// The fates. The pages need the message "offboard.fate-FATE".
const (
	Passes Fate = "passes" // to the successor
	Ends   Fate = "ends"   // it is deleted, is switched off, or fails without its account's login
	Stays  Fate = "stays"  // until the account is removed
)

// Dependent is an item of [Data.Shared] or [Data.Fed]. The pages need the message "lock.kind-KIND".
type Dependent struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
	Fate   Fate   `json:"fate"`
	Scope  string `json:"scope,omitempty"`
	Title  string `json:"-"` // see [Item.Title]
}

// Named returns the item for the result of a change, which the audit log records.
func (d Dependent) Named() Dependent {
	d.Name = cmp.Or(d.Title, d.Name)
	return d
}

// String describes the item in one line of English.
func (d Dependent) String() string {
	text := web.NewPhrase("lock.kind-" + d.Kind).String()
	if d.Name != "" {
		text += " " + strconv.Quote(d.Name)
	}
	if d.Detail != "" {
		text += " (" + strings.Trim(strconv.Quote(d.Detail), `"`) + ")"
	}
	return text
}

// Shared returns what others would lose with an account.
func Shared(ctx context.Context, s *storage.Store, a storage.Account) ([]Dependent, error) {
	return dependents(ctx, s, a, func(d Data) Lister { return d.Shared })
}

// Fed returns what works only while an account stores its mail.
func Fed(ctx context.Context, s *storage.Store, a storage.Account) ([]Dependent, error) {
	return dependents(ctx, s, a, func(d Data) Lister { return d.Fed })
}

func dependents(ctx context.Context, s *storage.Store, a storage.Account, listerOf func(Data) Lister) (all []Dependent, _ error) {
	for _, d := range declared {
		list := listerOf(d)
		if list == nil {
			continue
		}

		items, err := list(ctx, s, a)
		if err != nil {
			return nil, err
		}
		for _, i := range items {
			if !i.Suspended {
				all = append(all, Dependent{cmp.Or(i.Kind, d.Kind), i.Name, i.Detail, cmp.Or(i.Fate, d.Departure), i.Scope, i.Title})
			}
		}
	}

	slices.SortStableFunc(all, func(a, b Dependent) int { return cmp.Or(cmp.Compare(a.Fate, b.Fate), cmp.Compare(a.Kind, b.Kind)) })
	return all, nil
}

// Where returns a [Lister] of the items that meet a condition.
func (list Lister) Where(keep func(Item) bool) Lister {
	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]Item, error) {
		items, err := list(ctx, s, a)
		return slices.DeleteFunc(items, func(i Item) bool { return !keep(i) }), err
	}
}

// And returns a [Lister] of the items of two.
func (list Lister) And(more Lister) Lister {
	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]Item, error) {
		first, firstErr := list(ctx, s, a)
		second, err := more(ctx, s, a)
		return append(first, second...), cmp.Or(firstErr, err)
	}
}
