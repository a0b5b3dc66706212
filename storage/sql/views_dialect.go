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

// mailLogin returns the name that a user has in the SQL of the database mail.
func (s *Store) mailLogin(ctx context.Context, user SQLUser) (string, error) {
	if user.Operator {
		return MailDatabase, nil
	}

	account, err := s.directory.Account(ctx, user.AccountID)
	return account.Address, err
}
