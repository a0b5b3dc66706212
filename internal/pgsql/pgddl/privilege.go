package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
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
	for r.Tokens[0].Is("ALTER") && !r.AcceptAny("GRANT", "REVOKE") {
		r.skipTerm()
	}

	readGranted(r)
	if !r.AcceptAny("TO", "FROM") {
		r.Unexpected()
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

// objectClasses may stand between ON and the names of the objects. Longer ones come first.
var objectClasses = []string{"FOREIGN DATA WRAPPER", "FOREIGN SERVER", "LARGE OBJECT", "TABLE", "SEQUENCE", "DATABASE",
	"DOMAIN", "FUNCTION", "PROCEDURE", "ROUTINE", "LANGUAGE", "PARAMETER", "SCHEMA", "TABLESPACE", "TYPE"}

// readGranted reads the privileges and their objects, or else the roles, that GRANT or REVOKE is about.
func readGranted(r *reader) {
	if r.Peek(1).Is("OPTION") && r.Peek(2).Is("FOR") {
		r.At += 3
	}

	isPrivilege := r.SeesAny("ALL", "SELECT", "CREATE", "REFERENCES") // no role has such a name
	list(r, func() []string {
		if !r.Accept("ALL", "PRIVILEGES") && !r.Accept("ALTER", "SYSTEM") {
			r.identifier()
		}
		return r.columns()
	})
	if !isPrivilege && !r.Sees("ON") {
		return
	}
	r.Expect("ON")

	switch {
	case r.Accept("LARGE", "OBJECTS"):
		return
	case r.Peek(1).Is("."), r.Peek(1).Is(","), r.Peek(1).Is("TO"), r.Peek(1).Is("FROM"): // a table may be named like a class
	case r.Accept("ALL"):
		r.Keyword()
		r.Expect("IN", "SCHEMA")
	case r.schema.IsPostgreSQL() && r.Accept("SCHEMA"):
		requireSchemas(r)
		return
	default:
		for _, class := range objectClasses {
			if r.Accept(strings.Fields(class)...) {
				break
			}
		}
	}

	for skipObject(r); r.Accept(","); {
		skipObject(r)
	}
}

// requireSchemas reads the names of schemas that must exist.
func requireSchemas(r *reader) {
	for _, name := range list(r, r.newName) {
		if !namespace.IsSystem(name) {
			pgsql.Abort(r.schema.Path.Require(name))
		}
	}
}

// skipObject reads the name or the number of an object, with the types of its arguments.
func skipObject(r *reader) {
	if r.SeesAny("TO", "FROM", "TABLE", "ALL") {
		r.Unexpected()
	}
	for r.skipTerm(); r.Accept("."); {
		r.identifier()
	}
	if r.Sees("(") {
		r.skipTerm()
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
		if r.Peek(0).Kind == syntax.String {
			r.Unexpected()
		}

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
