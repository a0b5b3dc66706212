package sites

import (
	"context"
	"errors"
	"net/http"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/storage/restore"
	"trivet/storage"
)

// Feature declares sites and the forward proxy. Their loop only reads from other servers.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "sites",
		Operations: s.Operations(),
		Reads: []string{
			"proxy.log", "proxy.show", "site.level.show", "site.list", "site.log", "site.settings.show", "site.show",
		},
		Changes: []string{
			"proxy.set", "site.add", "site.attach", "site.configure", "site.grant", "site.level", "site.promote",
			"site.recreate", "site.remove", "site.restore", "site.rollback", "site.settings",
			"site.token.add", "site.token.remove",
		},
		Once: []string{"site.promote", "site.recreate", "site.rollback"},
		Streams: func(mux *http.ServeMux) {
			mux.HandleFunc("POST "+PathDeploy, s.ServeDeploy)
			mux.HandleFunc("POST "+restore.PathDeployment, RestoreHandler(s))
		},
		Peers: s.PeerHandlers(),
		Jobs:  feature.Loop("check upstreams and save logs", work.Internal, s.Run),
		Data:  accountData,
		None:  feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "site-role",
		Tables:    "site_role",
		Views:     []feature.View{{Section: feature.Rights, List: listOwnRoles, Remove: removeRole, Leave: handOverSite}},
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Passes,
		Shared:    feature.Lister(listOwnRoles).Where(isOwnership),
		List:      listRoles,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:       "site-token",
		Tables:     "site_token",
		Lock:       revokeSiteTokens,
		Credential: true,
		Removal:    feature.Undoable,
		Departure:  feature.Ends,
		List:       listTokens,
		Shared:     listTokens,
		Restore:    feature.OmitAccess,
	},
)

// listRoles lists the roles on the sites that the account could deploy to or share.
func listRoles(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	catalogue, err := s.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	for _, site := range catalogue.Sites {
		if site.RoleOf(storage.Account{ID: a.ID}).Includes(storage.SiteDeployer) {
			for _, m := range site.Members {
				items = append(items, feature.Item{Name: site.Name, Detail: m.Address + ": " + string(m.Role)})
			}
		}
	}
	return items, nil
}

func listOwnRoles(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	catalogue, err := s.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}

	for _, site := range catalogue.Sites {
		if role := site.RoleOf(storage.Account{ID: a.ID}); role != "" {
			items = append(items, feature.Item{Name: site.Name, Detail: string(role), Value: site.ID, Scope: feature.WholeSystem})
		}
	}
	return items, nil
}

func removeRole(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	return s.Sites.Grant(ctx, item.Value.(int64), a.Address, "")
}

// handOverSite ends a leaver's role. Only that of an owner passes to the successor.
func handOverSite(ctx context.Context, d feature.Departure, item feature.Item) error {
	if isOwnership(item) {
		if err := d.Store.Sites.Grant(ctx, item.Value.(int64), d.Successor.Address, storage.SiteOwner); err != nil {
			return err
		}
	}
	return removeRole(ctx, d.Store, d.Account, item)
}

func revokeSiteTokens(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	catalogue, err := l.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	for _, site := range catalogue.Sites {
		var names []string
		for _, t := range site.Tokens {
			if t.Account == l.Account.ID {
				names = append(names, t.Name)
			}
		}
		err = errors.Join(err, feature.RevokeEach(names, &l.Tokens, func(name string) error {
			return l.Store.Sites.RevokeToken(ctx, site.ID, name)
		}))
	}
	return err
}

var listTokens = feature.Select("SELECT t.name, s.name FROM site_token t JOIN site s ON s.id = site_id WHERE account_id = ?")

func isOwnership(role feature.Item) bool { return role.Detail == string(storage.SiteOwner) }
