package sql

import (
	"cmp"
	"net/http"
	"regexp"

	"trivet/storage"
)

// This file supports the additional requests of rqlite's command-line shell.

// shellQuery matches the query of .tables and .indexes, which puts a string in double quotes.
var shellQuery = regexp.MustCompile(`^(SELECT \w+ FROM sqlite_master WHERE type=)"(\w+)"`)

// ExportBy makes the server answer .backup and .dump with the console's export, within its limits.
func (s *Server) ExportBy(c *Console) { s.console.Store(c) }

func (s *Server) rqliteBackup(w http.ResponseWriter, r *http.Request, user caller) error {
	c := s.console.Load()
	options := r.URL.Query()
	if c == nil {
		return errStarting
	}

	format := map[string]string{"": "sqlite", "binary": "sqlite", "sql": "sql"}[options.Get("fmt")]
	login, _, _ := r.BasicAuth()

	_, name := splitLogin(login)
	name = cmp.Or(options.Get("db"), name)
	if format == "" || options.Has("tables") || options.Has("compress") ||
		name == storage.MailDatabase {
		return &storage.SQLError{State: "0A000", Message: "this backup is not supported",
			Hint: "ask for a whole database other than mail, uncompressed, with fmt=sql or without"}
	}

	user.AtOnce = true
	session, err := newestOrLocal(func(c storage.Consistency) (storage.SQLSession, error) { return s.open(r, user, name, c) })
	if err != nil {
		return err
	}
	defer session.Close()

	size, err := session.Inspect(r.Context(), storage.SQLStatement{
		SQL: "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"})
	if err != nil {
		return err
	}

	var d databaseEntry
	d.Name = cmp.Or(name, "backup")
	d.Bytes, _ = size[0][0].(int64)
	return c.sendExport(w, r, user.AccountID, session, d, File{Format: format})
}
