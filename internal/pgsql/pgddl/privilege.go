package pgddl

import (
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

var (
	// sessionRoles stand for the session's login.
	sessionRoles = []string{"current_user", "current_role", "session_user"}
	// ownRoles stand for the owner of all objects.
	ownRoles = append([]string{"pg_database_owner", "trivet"}, sessionRoles...)
)

func (m *migration) setOwner(role string) {
	if !slices.Contains(ownRoles, role) && role != m.Env().Constants["current_user"] {
		m.Notice("01000", "the owner was not changed: all objects belong to the owner of the database")
	}
}

const wholeDatabases = "privileges are for whole databases; use 'trivet database grant'"

// readPrivileges reads the rest of GRANT, REVOKE or ALTER DEFAULT PRIVILEGES.
func readPrivileges(r *reader) statement {
	for r.Peek(-1).Is(".") || !r.AcceptAny("TO", "FROM") {
		r.skipTerm()
	}
	revokes := r.Peek(-1).Is("FROM")
	roles := readGrantees(r)

	return func(m *migration) {
		if revokes {
			m.revoke(roles)
		} else {
			m.Notice("01007", "no privileges were granted: "+wholeDatabases)
		}
	}
}

// revoke fails for a role that would keep a right. Others, as in dumps, have nothing to lose.
func (m *migration) revoke(roles []string) {
	for _, role := range roles {
		if slices.Contains(sessionRoles, role) || pgsql.Must(m.HasRight(role)) {
			refuse("REVOKE from "+syntax.QuoteName(role), wholeDatabases)
		}
	}
}

// readGrantees reads the roles and options that end GRANT or REVOKE, and returns the roles in lower case.
func readGrantees(r *reader) (roles []string) {
	for more := true; more; more = r.Accept(",") {
		r.Accept("GROUP")
		last := r.Next()
		role := last.Value()
		for last.Kind != syntax.Quoted && !r.Done() && !r.Sees(",") && r.Peek(0).Pos == last.End() { // an account's address has several tokens
			last = r.Next()
			role += last.Text
		}
		roles = append(roles, strings.ToLower(role))
	}

	for more := r.Accept("WITH"); more; more = r.Accept(",") {
		r.identifier()
		if !r.AcceptAny("OPTION", "TRUE", "FALSE") {
			r.Unexpected()
		}
	}
	if r.Accept("GRANTED", "BY") {
		r.identifier()
	}
	r.cascade()
	return roles
}
