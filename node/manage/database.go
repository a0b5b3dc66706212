package manage

import (
	"context"
	"time"

	"trivet/node/control"
	"trivet/storage"
)

// Requests and results of the operations on databases and their tokens.
type (
	NewDatabase struct {
		Name  string `json:"name"`
		Owner string `json:"owner"` // empty: the first administrator
		Quota int64  `json:"quota_bytes"`

		Dialect string `json:"dialect,omitempty"` // postgresql, sqlite or auto; empty: the default
	}
	DatabaseList struct {
		Dropped     bool `json:"dropped"`
		OnlyDropped bool `json:"only_dropped,omitempty"`
	}
	DatabaseRestore struct {
		Name string `json:"name"`
		As   string `json:"as"`
	}
	DatabaseGrant struct {
		Name      string `json:"name"`
		Address   string `json:"address"`
		Privilege string `json:"privilege"` // empty: revoke
	}
	DatabaseQuota struct {
		Name  string `json:"name"`
		Quota int64  `json:"quota_bytes"`
	}
	DatabaseFeed struct {
		Name string `json:"name"`
		On   bool   `json:"on"`
	}
	TokenChange struct {
		Address string        `json:"address"`
		Name    string        `json:"name"`
		Valid   time.Duration `json:"valid"` // 0: no expiry
	}
	TokenMade struct {
		Name    string `json:"name"`
		Address string `json:"address"`
		Token   string `json:"token"` // shown only once
	}
)

// sqlOperations returns the operations on databases and their tokens.
func (d *Directory) sqlOperations() map[string]control.Operation {
	into := ConvertDatabase.Bind(d.convertDatabase)
	into["database.create"] = control.Op(d.createDatabase)
	into["database.set"] = control.Op(d.setDatabase)
	into["database.drop"] = control.Op(control.Removing(d.Store.DropDatabase))
	into["database.erase"] = control.Op(control.Removing(d.Store.EraseDatabase))
	into["database.restore"] = control.Op(func(
		ctx context.Context, in DatabaseRestore,
	) (storage.Database, error) {
		return d.Store.RestoreDatabase(ctx, in.Name, in.As)
	})
	into["database.grant"] = control.Op(func(
		ctx context.Context, in DatabaseGrant,
	) (storage.Database, error) {
		return d.Store.GrantDatabase(ctx, in.Name, in.Address, in.Privilege)
	})
	into["database.quota"] = control.Op(func(
		ctx context.Context, in DatabaseQuota,
	) (storage.Database, error) {
		return d.Store.SetDatabaseQuota(ctx, in.Name, in.Quota)
	})
	into["sql.limits.show"] = control.Op(func(
		context.Context, control.Nothing,
	) (storage.SQLLimits, error) {
		return d.Settings.SQLLimits(), nil
	})
	into["database.feed"] = control.Op(func(
		ctx context.Context, in DatabaseFeed,
	) (storage.Database, error) {
		return d.Store.SetDatabaseFeed(ctx, in.Name, in.On)
	})
	into["token.add"] = control.Op(func(ctx context.Context, in TokenChange) (TokenMade, error) {
		secret, err := d.Store.AddToken(ctx, in.Address, in.Name, in.Valid)
		return TokenMade{in.Name, in.Address, secret}, err
	})
	into["token.list"] = control.Op(func(
		ctx context.Context, in TokenChange,
	) ([]storage.Token, error) {
		return d.Store.Tokens(ctx, in.Address)
	})
	into["token.remove"] = control.Op(func(
		ctx context.Context, in TokenChange,
	) (control.Removed, error) {
		return control.Removed{Removed: in.Name}, d.Store.RemoveToken(ctx, in.Address, in.Name)
	})
	return into
}

func (d *Directory) createDatabase(ctx context.Context, in NewDatabase) (storage.Database, error) {
	if in.Owner == "" {
		accounts, err := d.Store.Accounts(ctx)
		if err != nil {
			return storage.Database{}, err
		}
		for _, a := range accounts {
			if a.Admin && !a.Disabled && in.Owner == "" {
				in.Owner = a.Address
			}
		}
	}
	return d.Store.CreateDatabaseIn(ctx, in.Dialect, in.Name, in.Owner, in.Quota)
}

// databaseChange is the request of `database set`. A nil field keeps its value.
type databaseChange struct {
	Name  string  `json:"name"`
	Owner *string `json:"owner"`
	Quota *int64  `json:"quota_bytes"`
}

func (d *Directory) setDatabase(ctx context.Context, in databaseChange) (storage.Database, error) {
	if in.Owner != nil {
		if err := d.Store.SetDatabaseOwner(ctx, in.Name, *in.Owner); err != nil {
			return storage.Database{}, err
		}
	}

	if in.Quota != nil {
		return d.Store.SetDatabaseQuota(ctx, in.Name, *in.Quota)
	}
	return d.Store.DatabaseByName(ctx, in.Name)
}
