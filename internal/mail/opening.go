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
	item := opening.Item{Kind: opening.Folder, Of: owner.Address, How: colleague.Address, Owners: []string{owner.Address}}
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

	calendars, calendarsErr := closedCalendars(ctx, s, owner, colleague)
	delegates, err := s.MailDelegates(ctx, owner.ID)
	isNew := !slices.ContainsFunc(delegates, func(d storage.Colleague) bool { return d.ID == colleague.ID })
	for _, c := range calendars {
		item.Kind, item.Name, item.Harmless = opening.Calendar, c.Name(), isNew && c.Objects == 0
		all = append(all, item)
	}
	return all, cmp.Or(calendarsErr, err)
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

// besides holds what a grant would open besides what it names, and whether that stays closed.
type besides struct {
	items []opening.Item
	keep  bool
	// keepsClosed also covers what is not among the items: a folder that is withheld before the grant is stored,
	// and a calendar that another share opens for now.
	keepsClosed bool
}

// record notes the items of one kind, once their step is stored.
func (b besides) record(ctx context.Context, kind opening.Kind) {
	items := slices.DeleteFunc(slices.Clone(b.items), func(i opening.Item) bool { return i.Kind != kind })
	opening.Record(ctx, items, b.keep)
}

func (u *User) decideBesides(ctx context.Context, colleague storage.Account, g Grant) (b besides, err error) {
	state := u.service.state
	if state == nil {
		return b, nil
	}

	if b.items, err = Opens(ctx, state, u.Account, colleague, g); err == nil {
		b.keep, err = opening.Decide(ctx, b.items)
	}

	b.keepsClosed = opening.KeepsClosed(ctx)
	return b, err
}
