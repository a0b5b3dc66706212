package mail

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/base/opening"
	"trivet/storage"
	"trivet/storage/collection"
)

// Opens returns what a grant would open besides what it names: the folders that the owner has withheld from the
// colleague, and the calendars that come with the right to send.
func Opens(ctx context.Context, s *storage.Store, owner, colleague storage.Account, g Grant) (all []opening.Item, err error) {
	item := opening.Item{Kind: opening.Folder, Of: owner.Address, How: colleague.Address}
	if g.Mailbox == 0 && g.Rights != "" {
		folders, err := s.WithheldMailboxes(ctx, owner.ID, colleague.Address, g.Rights)
		if err != nil {
			return nil, err
		}
		for _, item.Name = range folders {
			all = append(all, item)
		}
	}
	if !g.Delegate {
		return all, nil
	}

	calendars, err := closedCalendars(ctx, s, owner, colleague)
	for _, c := range calendars {
		item.Kind, item.Name = opening.Calendar, c.Name()
		all = append(all, item)
	}
	return all, err
}

// closedCalendars returns the calendars that a delegate gets, and to which the colleague cannot write now.
func closedCalendars(ctx context.Context, s *storage.Store, owner, colleague storage.Account) ([]collection.Collection, error) {
	own, ownErr := s.Collections.List(ctx, owner.ID)
	visible, err := s.Collections.List(ctx, colleague.ID)
	own = slices.DeleteFunc(own, func(c collection.Collection) bool { return c.Owner != owner.ID || c.Kind != collection.Events })

	main := slices.IndexFunc(own, func(c collection.Collection) bool { return c.Slug == collection.MainCalendar })
	if main < 0 { // it is made at its first use
		return []collection.Collection{{Slug: "Calendar"}}, cmp.Or(ownErr, err)
	}

	slugs := []string{collection.MainCalendar, own[main].Properties[collection.PropertyInvitations]}
	return slices.DeleteFunc(own, func(c collection.Collection) bool {
		writes := func(seen collection.Collection) bool { return seen.ID == c.ID && seen.Access >= collection.Write }
		return !slices.Contains(slugs, c.Slug) || slices.ContainsFunc(visible, writes)
	}), cmp.Or(ownErr, err)
}

// besides holds what a grant would open besides what it names.
type besides []opening.Item

// record notes the items of one kind, once their step is stored.
func (b besides) record(ctx context.Context, kind opening.Kind) {
	items := slices.DeleteFunc(slices.Clone(b), func(i opening.Item) bool { return i.Kind != kind })
	opening.Record(ctx, items, opening.KeepsClosed(ctx))
}

func (u *User) besides(ctx context.Context, colleague storage.Account, g Grant) (besides, error) {
	if u.service.state == nil {
		return nil, nil
	}
	return Opens(ctx, u.service.state, u.Account, colleague, g)
}
