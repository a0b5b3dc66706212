package pgwire

import (
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Clients set many PostgreSQL parameters that have no effect here, so outside the dialect
// postgresql SET accepts any. This file refuses those that a client would expect to change which
// rows or values are read or written.

// settingWords are the parameters that SET takes without "=" or "TO".
var settingWords = map[string]string{
	"ROLE": "role", "AUTHORIZATION": "session_authorization", "SCHEMA": "search_path",
	"NAMES": "client_encoding",
}

var (
	ownRoles     = syntax.NewKeywords("none default")
	ownEncodings = syntax.NewKeywords("utf8 utf-8 unicode sql_ascii auto default")
	ownSchemas   = syntax.NewKeywords("public main pg_catalog pg_temp information_schema $user default")
)

// checkIgnored refuses a significant setting that would have no effect here.
func (s *session) checkIgnored(name, value string) error {
	hint := ""
	switch name {
	case "session_replication_role":
		if strings.EqualFold(value, "replica") {
			hint = "triggers always fire; PRAGMA foreign_keys=OFF stops the actions of foreign keys"
		}
	case "role", "session_authorization":
		if !ownRoles.Has(value) && !strings.EqualFold(value, s.identity.Address) {
			return &pgsql.Error{State: "42501", Message: "permission denied to set " + name,
				Hint: "a session keeps the privileges of its login"}
		}
	case "search_path":
		if slices.ContainsFunc(namespace.List(value), isOtherSchema) {
			hint = "all tables are in the schema public; a database of the dialect postgresql can have others"
		}
	case "client_encoding":
		if !ownEncodings.Has(value) {
			hint = "all text is UTF-8"
		}
	case "intervalstyle":
		if value == "sql_standard" || value == "postgres_verbose" {
			hint = "use the style postgres or iso_8601"
		}
	case "standard_conforming_strings":
		if !trueWords.Has(value) && !strings.EqualFold(value, "default") {
			hint = "a backslash is an escape only in E'…'"
		}
	}

	if hint == "" {
		return nil
	}
	return pgsql.Unsupported(name+" = "+textutil.Abbreviate(value, 60), hint)
}

func isOtherSchema(name string) bool { return name != "" && !ownSchemas.Has(name) }

// checkStartup is [session.checkIgnored] for the settings of the StartupMessage. It leaves out the encoding, which
// psql takes from the terminal, and which the server's answer corrects.
func (s *session) checkStartup() error {
	for name, value := range s.settings {
		if err := s.checkIgnored(name, value); err != nil && name != "client_encoding" {
			return err
		}
	}
	return nil
}
