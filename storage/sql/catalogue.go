package sql

import (
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/paging"
	"trivet/storage/database"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// CreateDatabase makes an empty database of the dialect auto for an account.
func (s *Store) CreateDatabase(
	ctx context.Context, name, owner string, quota int64,
) (Database, error) {
	return s.CreateDatabaseIn(ctx, "auto", name, owner, quota)
}

// CreateDatabaseIn is like [Store.CreateDatabase] for the dialect postgresql, sqlite or auto, or "" for the default.
func (s *Store) CreateDatabaseIn(
	ctx context.Context, dialect, name, owner string, quota int64,
) (Database, error) {
	op := "create database " + engine.Quote(name)
	if !databaseName.MatchString(name) {
		return Database{},
			engine.Fail(op, engine.KindInvalid,
				"a name begins with a letter and has up to 63 of a-z, 0-9, _ and -")
	}
	if slices.Contains(reservedDatabases, name) {
		return Database{},
			engine.Fail(op, engine.KindInvalid, "this name is reserved; choose another")
	}

	if quota < 0 {
		return Database{}, engine.Fail(op, engine.KindInvalid, "a quota must be positive, or 0 for no limit")
	}

	owner, err := directory.Canonical(owner)
	if err != nil {
		return Database{}, err
	}

	count, err := engine.List(ctx, s.engine, "SELECT count(*) FROM database",
		func(st *sqlite.Stmt) int { return st.ColumnInt(0) })
	if err != nil {
		return Database{}, err
	}
	if count[0] >= MaxDatabases {
		return Database{},
			engine.Fail(op, engine.KindTooLarge, "the maximum number of databases is reached")
	}

	image, err := Image(op, dialect)
	if err != nil {
		return Database{}, err
	}
	if err := s.engine.Decide(ctx, kindCreateDatabase,
		createDatabase{name, owner, quota, image}); err != nil {
		return Database{}, err
	}
	return s.DatabaseByName(ctx, name)
}

// DropDatabase drops a database. It can be restored for [DropKeeps].
func (s *Store) DropDatabase(ctx context.Context, name string) error {
	return s.engine.Decide(ctx, kindDropDatabase, dropDatabase{name})
}

// RestoreDatabase restores the most recently dropped database with a name, renaming it to as unless
// that is empty. For a quarantined database, it ends the quarantine with the content from before
// the failed change.
func (s *Store) RestoreDatabase(ctx context.Context, name, as string) (Database, error) {
	if as == "" {
		as = name
	}

	if !databaseName.MatchString(as) || slices.Contains(reservedDatabases, as) {
		return Database{}, engine.Fail("restore database "+engine.Quote(name), engine.KindInvalid,
			"a name begins with a letter and has up to 63 of a-z, 0-9, _ and -")
	}

	all, err := s.Databases(ctx, true)
	if err != nil {
		return Database{}, err
	}

	isQuarantined := func(d Database) bool { return d.Name == name && d.Dropped == nil && d.Quarantine != "" }
	if i := slices.IndexFunc(all, isQuarantined); i >= 0 && as == name {
		return s.releaseDatabase(ctx, all[i])
	}

	var last *Database
	for i, d := range all {
		if d.Name == name && d.Dropped != nil && (last == nil || d.Dropped.After(*last.Dropped)) {
			last = &all[i]
		}
	}

	if last == nil {
		return Database{}, engine.Fail("restore database "+engine.Quote(name), engine.KindNotFound,
			"'trivet database list --dropped' shows the databases that can be restored")
	}
	if err := s.engine.Decide(ctx, kindRestoreDatabase, restoreDatabase{last.ID, as}); err != nil {
		return Database{}, err
	}
	return s.DatabaseByName(ctx, as)
}

// GrantDatabase sets an account's privilege on a database. An empty privilege revokes it.
func (s *Store) GrantDatabase(
	ctx context.Context, name, address, privilege string,
) (Database, error) {
	address, err := directory.Canonical(address)
	if err != nil {
		return Database{}, err
	}

	p := database.PrivilegeNone
	if privilege != "" {
		var ok bool
		if p, ok = database.ParsePrivilege(privilege); !ok || p == database.PrivilegeNone {
			return Database{},
				engine.Fail("grant", engine.KindInvalid, "the privileges are read, write and own")
		}
	}

	if err := s.engine.Decide(ctx, kindGrantDatabase,
		grantDatabase{name, address, uint8(p)}); err != nil {
		return Database{}, err
	}
	return s.DatabaseByName(ctx, name)
}

// SetDatabaseQuota limits the bytes of a database; 0: no limit.
func (s *Store) SetDatabaseQuota(ctx context.Context, name string, quota int64) (Database, error) {
	if quota < 0 {
		return Database{},
			engine.Fail("set quota", engine.KindInvalid, "a quota must be positive, or 0 for no limit")
	}
	if err := s.engine.Decide(ctx, kindSetDatabaseQuota,
		setDatabaseQuota{name, quota}); err != nil {
		return Database{}, err
	}
	return s.DatabaseByName(ctx, name)
}

// DatabaseByName returns a database that is not dropped.
func (s *Store) DatabaseByName(ctx context.Context, name string) (Database, error) {
	all, err := s.databasesWhere(ctx, paging.Request{}, "d.name = ? AND d.dropped = 0", name)
	if err != nil {
		return Database{}, err
	}
	if len(all) == 0 {
		return Database{}, engine.Fail("find database "+engine.Quote(name), engine.KindNotFound,
			"'trivet database list' shows the existing ones")
	}
	return all[0], nil
}

// Databases lists the databases by name, including restorable ones if dropped is set.
func (s *Store) Databases(ctx context.Context, dropped bool) ([]Database, error) {
	return s.ListDatabases(ctx, States{Live: true, Dropped: dropped}, paging.Request{})
}

// UsesDatabases reports whether an account owns a database or has a grant on one.
func (s *Store) UsesDatabases(ctx context.Context, account int64) (uses bool, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		uses, err = c.Row(`SELECT 1 FROM database WHERE owner_id = ?1 AND dropped = 0 UNION ALL
			SELECT 1 FROM database_grant JOIN database ON id = database_id
			WHERE account_id = ?1 AND dropped = 0 LIMIT 1`, nil, account)
		return err
	})
	return uses, engine.ReadError("find databases", err)
}

// pruneDatabases purges long-dropped databases and expired parts of effects. It also deletes abandoned
// uploads. Unless clockTrusted is set, nothing expires by its date, but the databases of erased
// accounts are still purged.
func (s *Store) pruneDatabases(ctx context.Context, clockTrusted bool) error {
	const op = "prune databases"
	dropped := int64(2) // an erasure sets dropped to 1, whatever the time is
	parts := int64(0)
	if clockTrusted {
		dropped = s.engine.Now().Add(-DropKeeps).UnixMilli()
		parts = s.engine.Now().Add(-engine.TransactionWindow).UnixMilli()
	}

	var purge, forget bool
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(selectPurgeable, func(*sqlite.Stmt) { purge = true },
			dropped, s.engine.Level(), int(database.PrivilegeOwn))
		if err != nil {
			return err
		}

		_, err = c.Row("SELECT 1 FROM database_part WHERE at < ? AND length(effect) <> ?",
			func(*sqlite.Stmt) { forget = true }, parts, uploadKeyBytes)
		return err
	})
	if err != nil {
		return engine.ReadError(op, err)
	}

	if purge {
		if err := s.engine.Decide(ctx, kindPurgeDatabases, purgeDatabases{dropped}); err != nil {
			return engine.ReadError(op, err)
		}
	}
	if forget {
		if err := s.engine.Decide(ctx, kindDropParts, dropParts{parts}); err != nil {
			return engine.ReadError(op, err)
		}
	}
	return engine.ReadError(op, s.dropAbandoned(ctx))
}

// Catalogue returns a counter that increases after each change to accounts, credentials, databases
// or grants becomes readable.
func (s *Store) Catalogue() uint64 { return s.catalogue.Load() }
