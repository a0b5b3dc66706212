package storagetest

import (
	"context"
	"fmt"
	"strings"

	"trivet/storage"
)

// SQL runs statements on a database as an account, and returns the last rows.
func (f *Fixture) SQL(
	a storage.Account, name, text string, args ...storage.SQLValue,
) ([][]storage.SQLValue, error) {
	f.T.Helper()
	s, err := f.OpenSQL(context.Background(), storage.SQLUser{AccountID: a.ID, Admin: a.Admin, Mail: true, MailDialect: "auto"},
		name, storage.ConsistencySession)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var last [][]storage.SQLValue
	for text != "" {
		var rows storage.SQLRows
		_, rest, err := s.Run(context.Background(), storage.SQLStatement{SQL: text, Args: args},
			&rows)
		if err != nil {
			return nil, err
		}
		if rows.Names != nil {
			last = rows.Data
		}
		text = rest
	}
	return last, nil
}

// MustSQL is like SQL but fails the test on an error.
func (f *Fixture) MustSQL(
	a storage.Account, name, text string, args ...storage.SQLValue,
) [][]storage.SQLValue {
	f.T.Helper()
	rows, err := f.SQL(a, name, text, args...)
	if err != nil {
		f.T.Fatalf("%s: %v", text, err)
	}
	return rows
}

// Lines formats rows, one per line.
func Lines(rows [][]storage.SQLValue) string {
	var all []string
	for _, row := range rows {
		all = append(all, strings.TrimSuffix(fmt.Sprintln(row...), "\n"))
	}
	return strings.Join(all, "\n")
}
