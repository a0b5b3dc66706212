package site

import (
	"cmp"
	"context"

	"trivet/internal/pgsql/dialect"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/sql"
)

// databaseQuota is the initial quota of an environment's database, which anonymous visitors can
// fill.
const databaseQuota = 1 << 30

type addSiteDatabase struct {
	Site        int64  `cbor:"1,keyasint"`
	Environment string `cbor:"2,keyasint"`
	Name        string `cbor:"3,keyasint"`
	Image       []byte `cbor:"4,keyasint"`
}

// Database returns the name of an environment's database, creating it on first use. No account owns
// it; the site's owners are granted full access. Its dialect is auto, because applications send SQLite's SQL.
func (s *Store) Database(ctx context.Context, site *Site, environment string) (string, error) {
	return s.DatabaseIn(ctx, dialect.Auto, site, environment)
}

// DatabaseIn is like [Store.Database], and gives a new database a dialect.
func (s *Store) DatabaseIn(
	ctx context.Context, inDialect string, site *Site, environment string,
) (string, error) {
	if e := site.Environment(environment); e != nil && e.Database != "" {
		return e.Database, nil
	}
	image, err := sql.Image("create a database", inDialect)
	if err != nil {
		return "", err
	}
	name := "site_" + site.Name + "_" + environment
	_, err = s.engine.Propose(ctx, kindAddDatabase, nil,
		addSiteDatabase{site.ID, environment, name, image}, &name)
	return name, err
}

const databasesOfSite = `SELECT d.name FROM site_environment e
	JOIN database d ON d.id = e.database_id AND d.dropped = 0 WHERE e.site_id = ?`

func applyAddDatabase(t *engine.Tx, b addSiteDatabase) (any, error) {
	if err := Require(t, b.Site, b.Environment); err != nil {
		return nil, err
	}
	existing, err := t.DB.Texts(databasesOfSite+" AND e.name = ?", b.Site, b.Environment)
	if err != nil {
		return nil, err
	}
	if len(existing) > 0 {
		return existing[0], nil
	}
	id, err := sql.Create(t, b.Name, 0, databaseQuota, b.Image)
	if engine.KindOf(err) == engine.KindExists {
		err = engine.Fail("create database "+engine.Quote(b.Name), engine.KindExists,
			"a database of this name exists; give it to the site with 'trivet site attach', or drop it")
	}
	if err != nil {
		return nil, err
	}
	return b.Name, useDatabase(t, b.Site, b.Environment, id, b.Name)
}

// useDatabase makes a database that of an environment, and grants it to the site's owners.
func useDatabase(t *engine.Tx, site int64, environment string, id int64, name string) error {
	owners, err := t.DB.Texts(`SELECT a.address FROM site_role r
		JOIN account a ON a.id = r.account_id WHERE r.site_id = ? AND r.role = ?`, site, Owner)
	if err != nil {
		return err
	}
	for _, owner := range owners {
		if err := sql.Grant(t, name, owner, database.PrivilegeOwn); err != nil {
			return err
		}
	}
	_, err = t.DB.Exec("UPDATE site_environment SET database_id = ? WHERE site_id = ? AND name = ?",
		id, site, environment)
	return err
}

type attachDatabase struct {
	Site        int64  `cbor:"1,keyasint"`
	Environment string `cbor:"2,keyasint"`
	Name        string `cbor:"3,keyasint"`
}

// Attach makes an existing database that of an environment. It passes from its owner to the site's
// owners, and loses its other grants. The environment's previous database is kept, without the grants
// of the site's owners. Attach fails if an account under a legal hold would cease to own either.
func (s *Store) Attach(ctx context.Context, site int64, environment, database string) error {
	return s.engine.Decide(ctx, kindAttach, attachDatabase{site, environment, database})
}

func applyAttach(t *engine.Tx, b attachDatabase) (any, error) {
	op := "attach database " + engine.Quote(b.Name)
	if err := Require(t, b.Site, b.Environment); err != nil {
		return nil, err
	}
	id, err := integer(t.DB, "SELECT id FROM database WHERE name = ? AND dropped = 0", b.Name)
	if err != nil || id == 0 {
		return nil, cmp.Or[error](err, engine.Fail(op, engine.KindNotFound, "see 'trivet database list'"))
	}
	err = t.RefuseIf(engine.Fail(op, engine.KindExists, "a site uses it already; see 'trivet site show'"),
		"SELECT 1 FROM site_environment WHERE database_id = ?", id)
	if err == nil {
		err = revokePrevious(t, op, b.Site, b.Environment)
	}
	if err == nil {
		err = disown(t, op, b.Site, id)
	}
	if err != nil {
		return nil, err
	}
	t.Changes(sql.CatalogueChanged)
	return nil, useDatabase(t, b.Site, b.Environment, id, b.Name)
}

// siteOwners selects the accounts that own the site ?1.
const siteOwners = "SELECT account_id FROM site_role WHERE site_id = ?1 AND role = 'owner'"

// revokePrevious takes an environment's database from the site's owners, because its grants will no
// longer follow their roles.
func revokePrevious(t *engine.Tx, op string, site int64, environment string) error {
	const fromRoles = ` WHERE account_id IN (` + siteOwners + `) AND privilege = ?3
		AND database_id = (SELECT database_id FROM site_environment WHERE site_id = ?1 AND name = ?2)`
	args := []any{site, environment, int(database.PrivilegeOwn)}
	err := t.RefuseIf(engine.Fail(op, engine.KindDenied,
		"an owner of the site is under a legal hold and would lose its current database; release the hold first"),
		"SELECT 1 FROM database_grant JOIN legal_hold USING (account_id)"+fromRoles, args...)
	if err == nil {
		_, err = t.DB.Exec("DELETE FROM database_grant"+fromRoles, args...)
	}
	return err
}

// disown clears the owner and the grants of a database that passes to the owners of a site.
func disown(t *engine.Tx, op string, site, id int64) error {
	err := t.RefuseIf(engine.Fail(op, engine.KindDenied,
		"one of its owners is under a legal hold; make that account an owner of the site first"),
		`SELECT 1 FROM legal_hold WHERE account_id NOT IN (`+siteOwners+`) AND account_id IN (
		SELECT owner_id FROM database WHERE id = ?2
		UNION SELECT account_id FROM database_grant WHERE database_id = ?2 AND privilege = ?3)`,
		site, id, int(database.PrivilegeOwn))
	if err != nil {
		return err
	}
	return t.ExecAll([]string{"UPDATE database SET owner_id = 0 WHERE id = ?",
		"DELETE FROM database_grant WHERE database_id = ?"}, id)
}

// grantDatabases grants an account access to a site's databases if role is Owner, and otherwise
// revokes it.
func grantDatabases(t *engine.Tx, site int64, address string, role Role) error {
	may := database.PrivilegeNone
	if role == Owner {
		may = database.PrivilegeOwn
	}
	return eachDatabase(t, site, func(name string) error {
		return sql.Grant(t, name, address, may)
	})
}

func dropDatabases(t *engine.Tx, site int64) error {
	return eachDatabase(t, site, func(name string) error { return sql.Drop(t, name) })
}

func eachDatabase(t *engine.Tx, site int64, do func(name string) error) error {
	names, err := t.DB.Texts(databasesOfSite, site)
	for _, name := range names {
		if err == nil {
			err = do(name)
		}
	}
	return err
}
