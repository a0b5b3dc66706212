package sql

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage/engine"
)

// Each session has its own database mail, and so can choose its dialect. In postgresql, the binder
// reads a view's name as mail.NAME, which has the same types as in a user's database.

// viewDefinitions returns the CREATE VIEW statements of the database mail in a dialect.
func viewDefinitions(name string) ([]string, error) {
	switch name = declaredInMail(name); name {
	case dialect.Auto:
		return mailViewStatements, nil
	case dialect.PostgreSQL, dialect.SQLite:
		return append(slices.Clip(mailViewStatements), dialect.Declaration(name)), nil
	}

	return nil, engine.Fail("open database mail in the dialect "+engine.Quote(name), engine.KindInvalid,
		"choose postgresql or sqlite, or leave it out")
}

// declaredInMail returns the dialect that the database mail has for a session that asks for one.
func declaredInMail(asked string) string {
	if asked == "" || asked == dialect.Mail {
		return dialect.PostgreSQL
	}
	return asked
}

// mailDialectLevel is the feature level from which a saved query can name [dialect.Mail].
const mailDialectLevel = 21

// forOlderNodes returns a query in [dialect.Mail] as one in PostgreSQL's dialect, with ILIKE for LIKE. A node that does
// not know the dialect would run it in SQLite's, or not at all.
func forOlderNodes(q TeamQuery) TeamQuery {
	view, _ := url.ParseQuery(q.View) // what it cannot read names no dialect
	if view.Get(mailview.DialectKey) != dialect.Mail {
		return q
	}

	var sql strings.Builder
	done := 0
	before := syntax.Token{}
	for t := range syntax.ScanIn(pgsql.PostgreSQL, q.SQL) {
		caseless := map[string]string{"LIKE": "ILIKE", "~~": "~~*", "!~~": "!~~*"}[strings.ToUpper(t.Text)]
		if caseless != "" && !before.Is(":") && !before.Is(".") && !before.Is("AS") {
			sql.WriteString(q.SQL[done:t.Pos] + caseless)
			done = t.End()
		}
		before = t
	}

	view.Set(mailview.DialectKey, dialect.PostgreSQL)
	view.Set(mailview.DefaultKey, "1")
	q.SQL, q.View = sql.String()+q.SQL[done:], view.Encode()
	return q
}

// mailLogin returns the name that a user has in the SQL of the database mail.
func (s *Store) mailLogin(ctx context.Context, user SQLUser) (string, error) {
	if user.Operator {
		return MailDatabase, nil
	}

	account, err := s.directory.Account(ctx, user.AccountID)
	return account.Address, err
}
