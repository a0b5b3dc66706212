package pgwire

import (
	"context"
	"crypto/rand"
	"regexp"
	"strings"
	"time"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/pgddl"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// A session's temporary objects are ordinary ones with a prefix in their names. The session holds
// a lease on that prefix. If it cannot drop them itself, because its node has died, a later session
// that gets the lease does.

// temporary is the state of a session's temporary objects.
type temporary struct {
	prefix  string // empty until it has any
	release func()
	copies  bool // it may have copies of large tables, which end with the transaction
	written bool // it has written since the end of the last transaction
}

// temporaryName matches a session's prefix.
var temporaryName = regexp.MustCompile(schema.TemporaryPrefix + `[a-z2-7]{12}_`)

// cleanupTime limits the work on temporary objects that no statement of the client waits for.
const cleanupTime = 30 * time.Second

// leasePrefix takes the lease on a prefix. release is nil if another session has it.
func (e *executor) leasePrefix(prefix string) (release func(), err error) {
	store := e.session.server.cfg.Databases
	if e.session.database == storage.MailDatabase {
		return nil, pgsql.Unsupported("a temporary table in this database", "use another")
	}

	asked := time.Now()
	lease, err := store.LockCertificates(context.WithoutCancel(e.ctx),
		"sql/"+e.session.database+"/"+prefix, "a session", leaseLife)
	if storage.KindOf(err) == storage.KindExists {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return e.session.renewLease(store, lease, asked), nil
}

// Temporary implements [pgddl.Session].
func (m *migration) Temporary() (string, error) { return m.executor.temporaryPrefix() }

// temporaryPrefix returns the session's prefix, and leases one if it has none.
func (e *executor) temporaryPrefix() (prefix string, err error) {
	for t := &e.temporary; t.release == nil; {
		prefix = schema.TemporaryPrefix + strings.ToLower(rand.Text()[:12]) + "_"
		if t.release, err = e.leasePrefix(prefix); err != nil {
			return "", err
		}
		t.prefix = prefix
		e.tx.context.Temporary = prefix
		e.schema = nil
	}
	return e.temporary.prefix, nil
}

// runCleanup runs f outside of any statement of the client. A failure only leaves work for later.
func (s *session) runCleanup(f func(*executor) error) {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTime)
	defer cancel()
	defer s.executorFor(s.executor.ctx)
	if err := f(s.executorFor(ctx)); err != nil {
		s.log.Debug("cannot remove temporary objects", "error", err)
	}
}

// dropOwned drops the temporary objects that have a prefix and satisfy is.
func (e *executor) dropOwned(prefix string, is func(schema.Object) bool) error {
	return pgddl.Discard(autocommit{e}, func(o schema.Object) bool {
		return prefix != "" && strings.HasPrefix(o.Name, prefix) && is(o)
	})
}

func anyObject(schema.Object) bool { return true }

// discardState does the part of DISCARD that concerns sequences and temporary tables.
func (e *executor) discardState(what syntax.Token) error {
	if what.Is("ALL") || what.Is("SEQUENCES") {
		e.tx.context.Drawn = nil
	}

	if e.temporary.prefix == "" || what.Is("PLANS") || what.Is("SEQUENCES") {
		return nil
	}
	return e.dropOwned(e.temporary.prefix, anyObject)
}

// dropTemporary drops the temporary objects of a session that ends.
func (s *session) dropTemporary() {
	if t := s.executor.temporary; t.release != nil {
		defer t.release()

		s.runCleanup(func(e *executor) error {
			if e.session.sql.Status() != database.TxIdle {
				if err := e.do("ROLLBACK"); err != nil {
					return err
				}
			}
			return e.dropOwned(t.prefix, anyObject)
		})
	}
}

// settleTemporary does what ON COMMIT asks for, and drops unused copies, once a transaction is over.
func (s *session) settleTemporary() {
	if t := &s.executor.temporary; t.prefix != "" && t.written {
		s.runCleanup((*executor).endTemporary)
		t.written = false
	}
}

// endTemporary empties or drops the temporary tables that have ON COMMIT, and drops the copies that
// migrations have left.
func (e *executor) endTemporary() error {
	t := &e.temporary
	current, err := e.Schema()
	if err != nil {
		return err
	}

	tables, err := current.Objects("type = 'table' AND name GLOB ? AND instr(sql, 'OnCommit') ORDER BY rowid DESC", t.prefix+"*")
	if err != nil {
		return err
	}

	ends := map[string]bool{}
	for i := range tables {
		switch table := current.Describe(tables[i]); table.OnCommit {
		case "DELETE":
			if err := e.do("DELETE FROM " + syntax.QuoteName(table.Name)); err != nil {
				return err
			}
		case "DROP":
			ends[table.Name] = true
			for _, c := range table.Columns {
				for _, sequence := range c.Sequences {
					ends[sequence] = true
				}
			}
		}
	}

	if t.copies || len(ends) > 0 {
		err = e.dropOwned(t.prefix, func(o schema.Object) bool { return ends[o.Name] || altertable.IsCopy(o.Name) })
		t.copies = t.copies && err != nil
	}
	return err
}

// sweepInterval is how often a server looks for abandoned objects in a database, at a login.
const sweepInterval = time.Minute

// sweep drops the temporary objects of sessions that have ended without doing so.
func (s *session) sweep() {
	last, _ := s.server.lastSweep.LoadOrStore(s.database, time.Time{})
	if time.Since(last.(time.Time)) >= sweepInterval && s.database != storage.MailDatabase &&
		s.server.lastSweep.CompareAndSwap(s.database, last, time.Now()) {
		s.runCleanup((*executor).dropAbandoned)
	}
}

// dropAbandoned drops the temporary objects of each prefix whose lease it can take, which shows that their
// session has ended.
func (e *executor) dropAbandoned() error {
	rows, err := e.session.sql.Inspect(e.ctx, storage.SQLStatement{Args: []any{schema.TemporaryPrefix},
		SQL: `SELECT DISTINCT substr(name, 1, length(?1) + instr(substr(name, length(?1) + 1), '_'))
			FROM sqlite_schema WHERE name GLOB ?1 || '????????????_*'`})
	if err != nil {
		return err
	}

	for i := range rows {
		var release func()
		prefix, _ := rows[i][0].(string)
		if release, err = e.leasePrefix(prefix); release != nil {
			err = e.dropOwned(prefix, anyObject)
			release()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
