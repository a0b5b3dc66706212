package doctor

import (
	"context"

	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/plpgsql"
	"trivet/node/health"
	"trivet/pgsql"
	"trivet/storage"
)

// definitions names the views, checks, indexes and generated columns that keep an earlier release's results. They
// raise no alert, because the upgrade has changed nothing about them.
func (d *checkup) definitions(ctx context.Context) (found []health.Finding) {
	all, _ := d.node.Store.Databases(ctx, false) // [checkup.databases] reports an error, and a quarantine
	for _, db := range all {
		if db.Dialect != string(pgsql.PostgreSQL) || db.Quarantine != "" {
			continue
		}

		f := health.Finding{Check: health.Say("database", db.Name), Status: health.Warn, Echo: true}
		renewals, err := d.outdatedIn(ctx, db.Name)
		if err != nil {
			f.Found = health.Say("definitions-unread", err)
			found = append(found, f)
		}

		for _, r := range renewals {
			f.Found = health.Say("definition-outdated", r.Object)
			f.Advice = health.Say("definition-renew", r.SQL)
			if r.SQL == "" {
				f.Advice = health.Say("definition-rewrite", r.Reason)
			}
			found = append(found, f)
		}
	}
	return found
}

func (d *checkup) outdatedIn(ctx context.Context, name string) ([]pgddl.Renewal, error) {
	session, err := d.node.Store.OpenSQL(ctx, storage.SQLUser{Operator: true}, name, storage.ConsistencyLocal)
	if err != nil {
		return nil, err
	}
	defer session.Close()

	translating, ok := session.(plpgsql.Session)
	if !ok {
		return nil, nil
	}

	c, err := translating.Compiler(ctx)
	if err != nil {
		return nil, err
	}
	return pgddl.Outdated(c.Env)
}
