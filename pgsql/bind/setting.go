package bind

import (
	"strings"

	"trivet/internal/pgsql/pgsetting"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var sessionFunctions = syntax.NewKeywords("current_setting set_config pg_notify")

// onSession binds the functions for settings, notifications and transactions, in a database of the
// dialect postgresql. Elsewhere, the catalogue has most of them.
func (b *binder) onSession(n *syntax.Call) (value, bool) {
	locks := inCatalogAndDatabase(n.Name.Name) && (b.System == nil || b.locksInside) ||
		n.Name.Name == "txid_current" && b.defining && !b.stored
	if !b.databaseIsPostgreSQL() || !locks && !sessionFunctions.Has(n.Name.Name) {
		return value{}, false
	}

	c := b.invocation(n)
	name := strings.TrimPrefix(c.name, builtin.Prefix)
	t := b.apply(c, sqlfunc.All[name].Signature, types.Strict)
	b.Replace(c, call(name, b.sqls(c.args)...))
	return value{Type: t, name: c.name}, true
}

// sessionValues has the SQL with which a postgresql database reads the session at run time.
var sessionValues = func() map[string]string {
	setting := func(name string) string { return call("current_setting", literal(name), "1") }
	user := setting(pgsetting.User)
	database := setting(pgsetting.Database)
	return map[string]string{
		"current_user": user, "session_user": user, "current_role": user, "user": user,
		"current_database": database, "current_catalog": database,
		"version": "('PostgreSQL ' || " + setting("server_version") + " || ' (Trivet ' || " + setting(pgsetting.Version) +
			" || ', SQLite)')",
	}
}()

// isSessionValue reports whether a name is current_user or the like.
func (b *binder) isSessionValue(name string) bool {
	_, isConstant := b.Constants[name]
	return isConstant || b.databaseIsPostgreSQL() && (sessionValues[name] != "" || name == "current_schema")
}

// sessionValue returns the SQL for such a name. The other dialects take it from [Env.Constants], since
// their stored SQL must also work outside Trivet.
func (b *binder) sessionValue(name string) string {
	sql := sessionValues[name]
	switch {
	case !b.databaseIsPostgreSQL():
		return literal(b.Constants[name])
	case name == "current_schema":
		sql = b.currentSchema()
	case sql == sessionValues["current_user"]:
		b.expectStored(sql)
	case b.stored && sql == sessionValues["current_database"]: // the sessions of earlier releases lack the setting
		sql = "coalesce(" + sql + ", " + literal(b.Constants[name]) + ")"
	}

	if b.scope.outer == nil { // it is not in a query, and a check may have no subquery
		return sql
	}
	return "(SELECT " + sql + ")" // SQLite computes a subquery once, and can look it up in an index
}

// currentSchema returns the SQL for the first schema of the search path. The catalogue and earlier releases
// lack the setting, and take the path on which the statement was bound.
func (b *binder) currentSchema() string {
	setting := call("current_setting", literal(sqlfunc.CurrentSchema), "1")
	return "nullif(coalesce(" + setting + ", " + literal(b.callersSchema().Path.Current()) + "), '')"
}
