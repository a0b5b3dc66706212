package pgwire

import (
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Clients set many PostgreSQL parameters that have no effect here, so outside the dialect
// postgresql SET accepts any. This file handles those that a client would expect to change which
// rows are read or written.

// settingWords are the parameters that SET takes without "=" or "TO".
var settingWords = map[string]string{
	"ROLE": "role", "AUTHORIZATION": "session_authorization", "SCHEMA": "search_path",
	"NAMES": "client_encoding",
}

var (
	ownRoles     = syntax.NewKeywords("none default")
	ownEncodings = syntax.NewKeywords("utf8 utf-8 unicode sql_ascii auto default")
	ownSchemas   = syntax.NewKeywords("pg_catalog $user default")
)

// checkIgnored refuses, or warns about, a significant setting that has no effect here.
func (s *session) checkIgnored(name, value string) error {
	why := ""
	switch name {
	case "session_replication_role":
		if strings.EqualFold(value, "replica") {
			return pgsql.Unsupported("session_replication_role = replica",
				"triggers always fire; PRAGMA foreign_keys=OFF stops the actions of foreign keys")
		}
	case "role", "session_authorization":
		if !ownRoles.Has(value) && !strings.EqualFold(value, s.identity.Address) {
			why = "the session keeps the privileges of its login"
		}
	case "search_path":
		schemas := strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(`, "`, r) })
		if !slices.Contains(schemas, "public") && len(slices.DeleteFunc(schemas, ownSchemas.Has)) > 0 {
			why = "all tables are in the schema public"
		}
	case "client_encoding":
		if !ownEncodings.Has(value) {
			why = "all text is taken as UTF-8"
		}
	case "intervalstyle":
		if value == "sql_standard" || value == "postgres_verbose" {
			why = "intervals are printed in the styles postgres and iso_8601"
		}
	case "standard_conforming_strings":
		if !trueWords.Has(value) && !strings.EqualFold(value, "default") {
			why = "a backslash is an escape only in E'…'"
		}
	}

	if why != "" {
		s.notice("01000", fmt.Sprintf("%s = %.60q is ignored: %s", name, value, why))
	}
	return nil
}
