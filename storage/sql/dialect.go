package sql

import (
	"context"
	"fmt"

	"trivet/internal/base/concurrent"
	"trivet/internal/pgsql/dialect"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// Image returns the initial content of a database with a dialect. An empty name stands for the default,
// postgresql.
func Image(op, name string) ([]byte, error) {
	if err := dialect.Check(name); err != nil {
		return nil, engine.Fail(op, engine.KindInvalid, err.Error())
	}

	var statements []string
	switch name {
	case "":
		statements = dialect.Default()
	case dialect.PostgreSQL:
		statements = []string{dialect.Declaration(name), dialect.DeclareSnapshots(true)}
	case dialect.SQLite:
		statements = []string{dialect.Declaration(name)}
	}

	image, err := database.ImageAfter(statements)
	return image, engine.ReadError(op, err)
}

// dialects caches the dialect of each database, which only its file records.
type dialects struct{ known concurrent.Map } // of knownDialect, by the database's id

type knownDialect struct {
	name string
	asOf uint64 // a log index
}

// dialectOf returns the dialect that a database has had at log index since, or later.
func (s *Store) dialectOf(ctx context.Context, id int64, since uint64) (string, error) {
	if s.engine.Level() < dialect.Level { // a backup that a partial restore, a restore test or verify has opened
		return dialect.Auto, nil
	}
	if known, ok := s.dialects.known.Load(id); ok && known.(knownDialect).asOf >= since {
		return known.(knownDialect).name, nil
	}

	now := knownDialect{name: dialect.Auto, asOf: s.engine.Machine().Applied()}
	rows, err := s.InspectDatabase(ctx, id, SQLStatement{SQL: dialect.Query})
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
// PostgreSQL's SQL. login names the user in that SQL. If user.Translated is set, the dialect is auto instead.
type Translator func(session SQLSession, user SQLUser, login, database string) SQLSession

// SetSQLTranslator makes [Store.OpenSQL] use t. Call it before any session is opened.
func (s *Store) SetSQLTranslator(t Translator) { s.translator = t }

// inDialect wraps a session in the checks and the translator that its user and its database need.
func (s *Store) inDialect(ctx context.Context, session SQLSession, user SQLUser, name string) (SQLSession, error) {
	if user.Untranslated && !user.Mail && name != MailDatabase { // an import or a conversion keeps what it finds
		return session, nil
	}

	found, declared, err := s.findDialect(ctx, user, name)
	if err != nil {
		return nil, err
	}

	user.Translated = user.Translated && declared == dialect.Auto
	if declared != dialect.PostgreSQL {
		checked := checkedSession{SQLSession: session, inMail: name == MailDatabase,
			redefines: user.Translated || user.Untranslated && declared == dialect.Auto}
		if !checked.inMail {
			checked.dates = &s.host(found.id).dates
		}
		session = checked
	}

	if s.translator != nil && !user.Untranslated && (user.Translated || declared == dialect.PostgreSQL) {
		session = s.translator(session, user, found.login, found.name)
	}
	return session, nil
}

// findDialect returns the dialect of a user's session, with the names of its login and its database.
func (s *Store) findDialect(ctx context.Context, user SQLUser, name string) (found accessResult, declared string, err error) {
	if name == MailDatabase {
		found.name = name
		found.login, err = s.mailLogin(ctx, user)
		return found, declaredInMail(user.MailDialect), err
	}

	if found, err = s.cachedAccess(ctx, s.catalogue.Load(), user, name); err != nil {
		return found, "", err
	}
	declared, err = s.dialectOf(ctx, found.id, s.engine.Machine().Applied())
	return found, declared, err
}
