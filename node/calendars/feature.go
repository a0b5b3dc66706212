package calendars

import (
	"cmp"
	"context"
	"errors"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/storage"
	"trivet/storage/collection"
)

// Feature declares calendars and contacts.
func (p *Part) Feature() feature.Part {
	return feature.Part{
		Name:       "calendars",
		Operations: p.Operations(),
		Reads:      []string{"calendar.history", "calendar.list", "contact.history", "contact.list"},
		Changes: []string{
			"calendar.add", "calendar.publish", "calendar.pull", "calendar.refresh", "calendar.remove",
			"calendar.revert", "calendar.set", "calendar.share", "contact.add", "contact.pull",
			"contact.remove", "contact.revert", "contact.set", "contact.share",
		},
		Once: []string{"calendar.pull", "calendar.refresh", "calendar.revert", "contact.pull", "contact.revert"},
		Effects: map[string]work.Effect{
			"calendar.pull": work.Requested,
			"contact.pull":  work.Requested,
		},
		Streams: p.Routes,
		Jobs:    p.backgroundJobs,
		Data:    accountData,
		None:    feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "collection-share",
		Tables:    "collection_share",
		Views:     feature.Show(feature.Access, removeShare),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Passes,
		Shared:    listShared,
		List:      listShares,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:       "calendar-link",
		Views:      feature.Show(feature.Access, removeLink),
		Lock:       revokeLinks,
		Credential: true,
		Removal:    feature.Undoable,
		Departure:  feature.Ends,
		Shared:     listLinks,
		List:       listLinks,
		Restore:    feature.OmitAccess,
	},
	contents(),
)

func listShares(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Collections.List(ctx, a.ID)
	for _, c := range all {
		if c.Access < collection.Manage {
			continue
		}
		shares, sharesErr := s.Collections.Shares(ctx, c.ID)
		for _, share := range shares {
			if share.Grantee != a.Address {
				items = append(items, feature.Item{Name: c.Name(), Detail: share.Grantee + ": " + share.Access.String(), Value: c.ID})
			}
		}
		err = cmp.Or(err, sharesErr)
	}
	return items, err
}

func removeShare(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	return s.Collections.SetShare(ctx, item.Value.(int64), collection.Share{Grantee: item.Grantee()})
}

func listLinks(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Collections.List(ctx, a.ID)
	for _, c := range all {
		if c.Link != "" {
			items = append(items, feature.Item{Name: c.Name(), Value: c.ID})
		}
	}
	return items, err
}

func revokeLinks(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	links, err := listLinks(ctx, l.Store, l.Account)
	return errors.Join(err, feature.RevokeEach(links, &l.Links, func(link feature.Item) error {
		return removeLink(ctx, l.Store, l.Account, link)
	}))
}

func removeLink(ctx context.Context, s *storage.Store, a storage.Account, link feature.Item) error {
	return s.Collections.Update(ctx, collection.Update{ID: link.Value.(int64), Account: a.ID, Link: new("")})
}
