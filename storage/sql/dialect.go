package sql

import (
	"context"
	"fmt"

	"trivet/internal/base/concurrent"
	"trivet/internal/pgsql/dialect"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// Image returns the initial content of a database with a dialect. An empty name stands for auto.
func Image(e *engine.Engine, op, name string) ([]byte, error) {
	if err := checkDialect(e.Level(), op, name); err != nil {
		return nil, err
	}

	var statements []string
	if name != "" && name != dialect.Auto {
		statements = append(statements, dialect.Declaration(name))
	}

	if name == dialect.PostgreSQL && e.Level() >= dialect.SnapshotLevel {
		statements = append(statements, dialect.DeclareSnapshots(true))
	}

	image, err := database.ImageAfter(statements)
	return image, engine.ReadError(op, err)
}

// CheckDialect returns the error of op unless a database of this cluster can have the dialect.
func (s *Store) CheckDialect(op, name string) error { return checkDialect(s.engine.Level(), op, name) }

func checkDialect(level int, op, name string) error {
	if err := dialect.Check(name); err != nil {
		return engine.Fail(op, engine.KindInvalid, err.Error())
	}
	if name != "" && name != dialect.Auto && level < dialect.Level {
		return &engine.Error{Op: op, Kind: engine.KindUnavailable, Hint: "upgrade all nodes",
			Err: fmt.Errorf("the dialect %s needs feature level %d, the cluster has %d", name,
				dialect.Level, level)}
	}
	return nil
}

// dialects caches the dialect of each database, which only its file records.
type dialects struct{ known concurrent.Map } // of knownDialect, by the database's id

type knownDialect struct {
	name string
	asOf uint64 // a log index
}

// dialectOf returns the dialect that a database has had at log index since, or later.
func (s *Store) dialectOf(ctx context.Context, id int64, since uint64) (string, error) {
	if s.engine.Level() < dialect.Level {
		return dialect.Auto, nil
	}
	if known, ok := s.dialects.known.Load(id); ok && known.(knownDialect).asOf >= since {
		return known.(knownDialect).name, nil
	}

	now := knownDialect{name: dialect.Auto, asOf: s.engine.Machine().Applied()}
	s.mu.Lock()
	h := s.open[id]
	s.mu.Unlock()

	if h == nil { // a list of all databases must not leave each of them open
		h = newHost(s, id)
		defer h.Close()
	}

	reader := func(context.Context) (Privilege, error) { return database.PrivilegeRead, nil }
	rows, err := h.NewSession(reader).Inspect(ctx, SQLStatement{SQL: dialect.Query})
	if err != nil {
		return "", err
	}

	if len(rows) > 0 {
		now.name = dialect.Declared(fmt.Sprint(rows[0][0]))
	}

	s.dialects.known.Store(id, now)
	return now.name, nil
}

// Translator wraps the session of a database with the dialect postgresql in one that takes
// PostgreSQL's SQL. login names the user in that SQL.
type Translator func(session SQLSession, user SQLUser, login, database string) SQLSession

// SetSQLTranslator makes [Store.OpenSQL] use t. Call it before any session is opened.
func (s *Store) SetSQLTranslator(t Translator) { s.translator = t }

// translated returns session, wrapped by the translator if its database needs that. If it fails, it
// closes session.
func translated(
	ctx context.Context, s *Store, session SQLSession, user SQLUser, name string,
) (SQLSession, error) {
	if s.translator == nil || user.Untranslated {
		return session, nil
	}
	if name == MailDatabase {
		return s.translatedViews(ctx, session, user)
	}

	found, err := s.cachedAccess(ctx, s.catalogue.Load(), user, name)
	if err != nil {
		session.Close()
		return nil, err
	}

	declared, err := s.dialectOf(ctx, found.id, s.engine.Machine().Applied())
	if err != nil {
		session.Close()
		return nil, err
	}
	if declared != dialect.PostgreSQL {
		return session, nil
	}

	return s.translator(session, user, found.login, found.name), nil
}
