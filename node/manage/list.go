package manage

import (
	"context"

	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/paging"
	"trivet/storage"
)

// Within narrows a list to some domains.
type Within struct {
	Domains []string `json:"domain" help:"list only what is in this domain"`
}

// listOperations returns the list operations that the store searches and pages itself.
func (d *Directory) listOperations() map[string]control.Operation {
	lists := d.Store.Lists
	return control.Merge(
		ListAliases.BindPaged(selecting(lists.Aliases)),
		ListDomains.BindPaged(selecting(lists.Domains)),
		map[string]control.Operation{
			ListAccounts.Name:  control.PagedOp(d.listAccounts),
			"directory.totals": control.PagedOp(selecting(lists.Totals)),
			"database.list":    control.PagedOp(d.listDatabases),
			"database.totals":  control.Op(control.Listing(d.Store.DatabaseTotals)),
		})
}

func selecting[Out any](
	list func(context.Context, storage.ListSelection) (Out, error),
) func(context.Context, Within, paging.Request) (Out, error) {
	return func(ctx context.Context, in Within, page paging.Request) (out Out, err error) {
		for i, name := range in.Domains {
			if in.Domains[i], err = storage.CanonicalDomain(name); err != nil {
				return out, err
			}
		}
		return list(ctx, storage.ListSelection{Request: page, Domains: in.Domains})
	}
}

// accountSelection adds what is not for tokens of the API.
type accountSelection struct {
	Within
	accountpart.Columns
}

func (d *Directory) listAccounts(ctx context.Context, in accountSelection, page paging.Request) (any, error) {
	accounts, err := selecting(d.Store.Lists.Accounts)(ctx, in.Within, page)
	if err != nil || in.Columns == (accountpart.Columns{}) {
		return accounts, err
	}
	return accountpart.Summarize(ctx, d.Store, accounts)
}

func (d *Directory) listDatabases(
	ctx context.Context, in DatabaseList, page paging.Request,
) ([]storage.Database, error) {
	which := storage.DatabaseStates{Live: !in.OnlyDropped, Dropped: in.Dropped || in.OnlyDropped}
	return d.Store.ListDatabases(ctx, which, page)
}
