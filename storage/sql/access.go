package sql

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// accessKey and accessResult are the key and value of the access cache.
type (
	accessKey struct {
		user SQLUser
		name string
	}
	accessResult struct {
		id      int64
		name    string
		login   string // the user's address, or else the name of the database
		may     Privilege
		problem error // why the database is unusable on this node
	}
)

// KeepsPrivilege returns a function that reports whether a user still has the privilege on a
// database that the user has now. It is nil for the mail views, which need no grant, and is not safe for
// concurrent use.
func (s *Store) KeepsPrivilege(
	ctx context.Context, user SQLUser, name string,
) (func(context.Context) (bool, error), error) {
	if name == MailDatabase {
		return nil, nil
	}

	had, err := s.cachedAccess(ctx, s.catalogue.Load(), user, name)
	return func(ctx context.Context) (kept bool, err error) {
		if had.id == 0 { // the database or the grant may have reached this node just before the session was opened
			now, err := s.sqlAccess(ctx, user, name)
			if err != nil {
				return false, err
			}
			had = now
		}

		err = s.engine.Read(ctx, func(c *engine.Conn) error {
			may, err := privilege(c, user, had.id)
			kept = may >= max(had.may, database.PrivilegeRead)
			return err
		})
		return kept, engine.ReadError("check privileges", err)
	}, err
}

// cachedAccess is [Store.sqlAccess], cached for the catalogue generation asOf.
func (s *Store) cachedAccess(
	ctx context.Context, asOf uint64, user SQLUser, name string,
) (accessResult, error) {
	user.MailDialect, user.TimeZone = "", "" // a client chooses them freely, and must not fill the cache
	return memo.Get(&s.access, asOf, accessKey{user, name}, func() (accessResult, error) {
		return s.sqlAccess(ctx, user, name)
	})
}

// sqlAccess looks up a database and the user's privilege on it. A missing or forbidden database is no
// error: the privilege is then PrivilegeNone.
func (s *Store) sqlAccess(ctx context.Context, user SQLUser, name string) (a accessResult, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		if a.id, a.may, err = databaseOf(c, user, name); err != nil {
			return err
		}
		if a.may != database.PrivilegeNone {
			if a.problem, err = s.problemOf(c, a.id); err != nil {
				return err
			}
		}

		_, err = c.Row(`SELECT d.name, ifnull(a.address, d.name) FROM database d
				LEFT JOIN account a ON a.id = ? WHERE d.id = ?`, func(st *sqlite.Stmt) {
			a.name, a.login = st.ColumnText(0), st.ColumnText(1)
		}, user.AccountID, a.id)
		return err
	})

	return a, engine.ReadError("open database", err)
}

// databaseOf finds the named database among those that user may use. An empty name selects the
// user's only database. Other databases are not examined, so timing does not reveal their names.
func databaseOf(c *engine.Conn, user SQLUser, name string) (id int64, may Privilege, err error) {
	which := "d.name = ?1"
	if name == "" {
		which = "?1 = '' LIMIT 2"
	}

	sql := "SELECT d.id, 3 FROM database d WHERE d.dropped = 0 AND " + which
	args := []any{name}
	if !user.Operator && !user.Admin {
		sql = `SELECT d.id, m.may FROM (SELECT id, max(may) AS may FROM (SELECT id, 3 AS may
			FROM database WHERE owner_id = ?2 UNION ALL
			SELECT database_id, privilege FROM database_grant WHERE account_id = ?2) GROUP BY id) m
			CROSS JOIN database d ON d.id = m.id JOIN account a ON a.id = ?2 AND a.disabled = 0
			WHERE d.dropped = 0 AND ` + which
		args = append(args, user.AccountID)
	}

	count := 0
	err = c.Rows(sql, func(st *sqlite.Stmt) bool {
		id, may = st.ColumnInt64(0), Privilege(st.ColumnInt64(1))
		count++
		return true
	}, args...)

	if count > 1 {
		return 0, database.PrivilegeNone, err
	}
	return id, may, err
}

// privilege reads what a user may do with a database that is not dropped.
func privilege(c *engine.Conn, user SQLUser, id int64) (may Privilege, err error) {
	if user.Operator || user.Admin {
		_, err = c.Row("SELECT 1 FROM database WHERE id = ? AND dropped = 0", func(*sqlite.Stmt) {
			may = database.PrivilegeOwn
		}, id)
		return may, err
	}

	_, err = c.Row(`SELECT CASE d.owner_id WHEN a.id THEN 3 ELSE ifnull(g.privilege, 0) END
		FROM database d JOIN account a ON a.id = ?2 AND a.disabled = 0
		LEFT JOIN database_grant g ON g.database_id = d.id AND g.account_id = ?2 WHERE d.id = ?1
		AND d.dropped = 0`,
		func(st *sqlite.Stmt) { may = Privilege(st.ColumnInt64(0)) }, id, user.AccountID)
	return may, err
}

// accessCheck returns a function that rechecks a user's privilege whenever the catalogue changes.
// found is the result at generation asOf.
func (s *Store) accessCheck(user SQLUser, found accessResult, asOf uint64) database.Access {
	id := found.id
	known := found.may
	return func(ctx context.Context) (Privilege, error) {
		now := s.catalogue.Load()
		if now == asOf {
			return known, nil
		}

		var problem error
		err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
			if known, err = privilege(c, user, id); err != nil {
				return err
			}
			problem, err = s.problemOf(c, id)
			return err
		})
		if err != nil {
			return known, SQLErrorOf(engine.ReadError("check privileges", err))
		}
		if problem != nil && known != database.PrivilegeNone {
			return known, problem
		}
		if known == database.PrivilegeNone {
			return known, &SQLError{State: database.StateDenied,
				Message: "the database was dropped, or your grant was taken away"}
		}

		asOf = now
		return known, nil
	}
}
