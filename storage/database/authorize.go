package database

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/pgsql/builtin"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Privilege is an account's level of access to a database. Each level includes the lower ones.
type Privilege uint8

// The privileges.
const (
	PrivilegeNone  Privilege = iota
	PrivilegeRead            // SELECT
	PrivilegeWrite           // also INSERT, UPDATE and DELETE
	PrivilegeOwn             // also schema changes, grants and dropping the database
)

var privilegeNames = [...]string{"none", "read", "write", "own"}

func (p Privilege) String() string {
	if int(p) < len(privilegeNames) {
		return privilegeNames[p]
	}
	return "?"
}

// ParsePrivilege returns the privilege of that name, or false.
func ParsePrivilege(name string) (Privilege, bool) {
	i := slices.Index(privilegeNames[:], strings.ToLower(name))
	return Privilege(max(i, 0)), i >= 0
}

// StatementKind classifies a prepared statement.
type StatementKind struct {
	ReadOnly      bool      `cbor:"1,keyasint,omitempty"`
	Explain       bool      `cbor:"2,keyasint,omitempty"`
	Needs         Privilege `cbor:"3,keyasint,omitempty"`
	Transaction   string    `cbor:"4,keyasint,omitempty"` // BEGIN, COMMIT or ROLLBACK
	Savepoint     string    `cbor:"5,keyasint,omitempty"` // BEGIN, RELEASE or ROLLBACK
	ForeignKeys   string    `cbor:"-"`                    // ON or OFF, of PRAGMA foreign_keys
	deferKeys     string    // ON or OFF, of PRAGMA defer_foreign_keys
	restricts     bool      // the statement is [RestrictDrops]
	drops         string    // the table of DROP TABLE
	setsDialect   bool      // it creates or drops the view that records the dialect
	checks        bool      // PRAGMA integrity_check or quick_check
	savepointName string
	temporary     bool   // it defines temporary objects
	permanent     bool   // it needs the owner's privilege for anything else
	callsWriter   bool   // it calls a function that may change the database
	locksRows     bool   // it calls [lockRowFunction]
	target        string // the first table that it writes
}

// lacksObject reports whether the statement writes although the authorizer saw no object, as
// DROP TABLE IF EXISTS does for an unknown table.
func (k StatementKind) lacksObject() bool {
	return k.Needs == PrivilegeOwn && !k.permanent && !k.temporary
}

// authorizer decides what the statements of a connection may do. SQLite calls it while preparing
// them, so no view or trigger can bypass it.
type authorizer struct {
	seen       StatementKind
	refused    *Error // the reason for the last refusal; SQLite's own message is generic
	vacuum     bool   // a VACUUM is running, which attaches a temporary file
	vacuumInto string // the path of that file, if it has one
	internal   bool   // the statement is Trivet's own, and is not checked
	// untouched are the tables that no statement has changed since foreign keys were turned off.
	untouched map[string]bool
	reads     map[string]bool // if not nil, it collects the tables that are read
	volatile  bool            // a function was seen whose result may change from call to call
	zones     zoneGuard
}

// authorizers maps each sqlite3 pointer to its authorizer, because a C callback cannot carry a Go
// value.
var authorizers = authorizerTable{open: map[uintptr]*authorizer{}}

// authorizerTable is safe for concurrent use. Its mu guards only the map: each authorizer belongs to the user
// of its connection.
type authorizerTable struct {
	mu   sync.RWMutex
	open map[uintptr]*authorizer
}

func (t *authorizerTable) drop(db uintptr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, db)
}

func (t *authorizerTable) of(db uintptr) *authorizer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.open[db]
}

// restrict applies the limits and the authorizer for client statements.
func (c *conn) restrict() {
	c.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 1)
	c.configure(lib.SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0)
	for _, l := range libraryLimits {
		lib.Xsqlite3_limit(c.tls, c.db, l.limit, l.value)
	}

	c.limitHeap()
	c.authorizer = &authorizer{}

	authorizers.mu.Lock()
	authorizers.open[c.db] = c.authorizer
	authorizers.mu.Unlock()
	lib.Xsqlite3_set_authorizer(c.tls, c.db, cptr.OfFunc(authorize), c.db)
}

// authorize is SQLite's authorizer callback. It keeps the reason for a refusal, because SQLite takes only
// a code.
func authorize(_ *libc.TLS, db uintptr, action int32, first, second, schema, _ uintptr) int32 {
	a := authorizers.of(db)
	if a != nil && (action == lib.SQLITE_READ || action == lib.SQLITE_INSERT) {
		a.zones.check(db, libc.GoString(first), action == lib.SQLITE_INSERT)
	}
	if a == nil || a.internal {
		return lib.SQLITE_OK
	}
	if err := a.allow(action, libc.GoString(first), libc.GoString(second), libc.GoString(schema)); err != nil {
		a.refused = err
		return lib.SQLITE_DENY
	}
	if action == lib.SQLITE_PRAGMA && second != 0 &&
		strings.HasSuffix(strings.ToLower(libc.GoString(first)), "foreign_keys") {
		return lib.SQLITE_IGNORE // SQLite would execute it during prepare, even for a Describe
	}
	return lib.SQLITE_OK
}

// modules are the permitted virtual table modules.
var modules = []string{"fts5", "fts5vocab", "rtree", "rtree_i32", "geopoly", "vec0"}

// forbiddenFunctions have effects outside the database.
var forbiddenFunctions = []string{"load_extension", "fts3_tokenizer", "sqlite_log"}

// hiddenTables expose pages or SQLite's internals.
var hiddenTables = []string{"sqlite_dbpage", "dbstat", "sqlite_stmt", "sqlite_dbdata", "sqlite_dbptr", "bytecode", "tables_used"}

// need records that the statement needs a privilege, which [stmt.permitted] checks later. It always
// returns nil, so that callers can allow an action by returning it.
func (a *authorizer) need(p Privilege) *Error {
	a.seen.Needs = max(a.seen.Needs, p)
	a.seen.permanent = a.seen.permanent || p == PrivilegeOwn
	return nil
}

// allow records an action in a.seen, and returns an error if no client may take it. first and second
// depend on the action; see https://www.sqlite.org/c3ref/c_alter_table.html.
func (a *authorizer) allow(action int32, first, second, schema string) *Error {
	switch action {
	case lib.SQLITE_SELECT, lib.SQLITE_RECURSIVE:
		return a.need(PrivilegeRead)
	case lib.SQLITE_READ:
		if slices.Contains(hiddenTables, strings.ToLower(first)) {
			return fail(StateDenied, "", "permission denied for table %s", first)
		}
		if a.reads != nil {
			a.reads[first] = true
		}
		return a.need(PrivilegeRead)
	case lib.SQLITE_FUNCTION:
		a.volatile = a.volatile || strings.HasPrefix(second, "random") ||
			contextualFunctions[strings.TrimPrefix(second, builtin.Prefix)].Kind > sqlfunc.Stable
		if slices.Contains(forbiddenFunctions, strings.ToLower(second)) {
			return fail(StateDenied, "", "permission denied for function %s", second)
		}
		if name, ok := strings.CutPrefix(second, builtin.Prefix); ok && contextualFunctions[name].Kind >= sqlfunc.Writing {
			a.seen.callsWriter = true
			a.seen.locksRows = a.seen.locksRows || name == lockRowFunction
			return a.need(PrivilegeWrite)
		}
		return nil
	case lib.SQLITE_INSERT, lib.SQLITE_UPDATE, lib.SQLITE_DELETE:
		delete(a.untouched, first)
		a.seen.target = cmp.Or(a.seen.target, first)
		return a.write(first, schema)
	case lib.SQLITE_DROP_TABLE:
		a.seen.drops = first
		delete(a.untouched, first)
	case lib.SQLITE_CREATE_VIEW, lib.SQLITE_DROP_VIEW:
		a.seen.setsDialect = strings.EqualFold(first, dialect.View)
	case lib.SQLITE_ALTER_TABLE:
		delete(a.untouched, second)
	case lib.SQLITE_TRANSACTION:
		a.seen.Transaction = first
		return nil
	case lib.SQLITE_SAVEPOINT:
		a.seen.Savepoint = first
		a.seen.savepointName = second
		return nil
	case lib.SQLITE_PRAGMA:
		return a.pragma(strings.ToLower(first), second)
	case lib.SQLITE_ATTACH, lib.SQLITE_DETACH:
		if a.vacuum && (action == lib.SQLITE_DETACH || first == a.vacuumInto) {
			return nil
		}
		return fail(StateDenied, "open a separate connection for each database", "ATTACH and DETACH are not allowed")
	case lib.SQLITE_CREATE_TEMP_INDEX, lib.SQLITE_CREATE_TEMP_TABLE, lib.SQLITE_CREATE_TEMP_TRIGGER, lib.SQLITE_CREATE_TEMP_VIEW,
		lib.SQLITE_DROP_TEMP_INDEX, lib.SQLITE_DROP_TEMP_TABLE, lib.SQLITE_DROP_TEMP_TRIGGER, lib.SQLITE_DROP_TEMP_VIEW:
		return fail(StateUnsupported, "use a WITH clause, or an ordinary table", "temporary tables, views and triggers are not supported")
	case lib.SQLITE_CREATE_VTABLE, lib.SQLITE_DROP_VTABLE:
		if action == lib.SQLITE_CREATE_VTABLE && !slices.Contains(modules, strings.ToLower(second)) {
			return fail(StateDenied, "the allowed modules are "+strings.Join(modules, ", "), "virtual tables of module %s are not allowed", second)
		}
		return a.need(PrivilegeOwn)
	}

	if definesTemporary(action, first, second) {
		a.seen.Needs = PrivilegeOwn
		a.seen.temporary = true
		return nil
	}
	return a.need(PrivilegeOwn) // any other action changes the schema, or is unknown
}

func (a *authorizer) write(table, schema string) *Error {
	if slices.Contains(hiddenTables, strings.ToLower(table)) {
		return fail(StateDenied, "", "permission denied for table %s", table)
	}
	if schema == "temp" && !strings.HasPrefix(table, "sqlite_") {
		return fail(StateUnsupported, "", "temporary tables are not supported")
	}
	return a.need(PrivilegeWrite)
}

// readPragmas are read-only. Their argument is a name.
var readPragmas = []string{"table_info", "table_xinfo", "table_list", "index_list", "index_info", "index_xinfo", "foreign_key_list",
	"foreign_key_check", "integrity_check", "quick_check", "collation_list", "function_list", "module_list", "pragma_list",
	"compile_options"}

// plainPragmas are read-only when they have no argument.
var plainPragmas = []string{"encoding", "page_count", "page_size", "freelist_count", "schema_version", "auto_vacuum",
	"foreign_keys", "data_version", "recursive_triggers", "max_page_count", "journal_mode", "synchronous", "query_only", "application_id", "user_version"}

// writePragmas change the file.
var writePragmas = []string{"application_id", "user_version", "optimize", "incremental_vacuum"}

// switches are the spellings of a pragma's boolean argument.
var switches = map[string]string{
	"1": "ON", "on": "ON", "yes": "ON", "true": "ON",
	"0": "OFF", "off": "OFF", "no": "OFF", "false": "OFF",
}

// pragma records the privilege that a pragma needs and what it sets, or refuses it.
func (a *authorizer) pragma(name, argument string) *Error {
	a.seen.checks = a.seen.checks || name == "integrity_check" || name == "quick_check"
	switch {
	case slices.Contains(readPragmas, name), argument == "" && slices.Contains(plainPragmas, name):
		return a.need(PrivilegeRead)
	case name == "defer_foreign_keys":
		if argument != "" {
			a.seen.deferKeys = cmp.Or(switches[strings.ToLower(argument)], "OFF")
		}
		return a.need(PrivilegeWrite)
	case name == "foreign_keys" && switches[strings.ToLower(argument)] != "":
		if a.seen.ForeignKeys = switches[strings.ToLower(argument)]; a.seen.ForeignKeys == "ON" {
			return a.need(PrivilegeRead)
		}
		return a.need(PrivilegeOwn)
	case name == restrictPragma:
		a.seen.restricts = true
		return a.need(PrivilegeOwn)
	case slices.Contains(writePragmas, name):
		return a.need(PrivilegeOwn)
	}

	return fail(StateDenied, "see docs/howto/sql.md for the allowed pragmas", "PRAGMA %s is not allowed here", name)
}
