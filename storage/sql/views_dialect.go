package sql

import (
	"context"
	"slices"

	"trivet/internal/pgsql/dialect"
	"trivet/storage/engine"
)

// Each session has its own database mail, and so can choose its dialect. In postgresql, the binder
// reads a view's name as mail.NAME, which has the same types as in a user's database.

// viewDefinitions returns the CREATE VIEW statements of the database mail in a dialect.
func viewDefinitions(name string) ([]string, error) {
	switch name {
	case "":
		return mailViewStatements, nil
	case dialect.PostgreSQL, dialect.SQLite:
		return append(slices.Clip(mailViewStatements), dialect.Declaration(name)), nil
	}

	return nil, engine.Fail("open database mail in the dialect "+engine.Quote(name), engine.KindInvalid,
		"choose postgresql or sqlite")
}

// translatedViews returns a session on the views, wrapped by the translator if its dialect needs that.
func (s *Store) translatedViews(ctx context.Context, session SQLSession, user SQLUser) (SQLSession, error) {
	if user.MailDialect != dialect.PostgreSQL {
		return session, nil
	}

	login := MailDatabase
	if !user.Operator {
		account, err := s.directory.Account(ctx, user.AccountID)
		if err != nil {
			session.Close()
			return nil, err
		}
		login = account.Address
	}

	return s.translator(session, user, login, MailDatabase), nil
}
