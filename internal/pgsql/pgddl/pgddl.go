package pgddl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Session is the client's session. Its Run begins a transaction unless one is open, and the caller
// of [Run] ends that.
type Session interface {
	altertable.Database
	// Env returns the context for binding expressions, without a schema.
	Env() bind.Env
	// Notice sends a message to the client. A state of class 01 makes it a warning.
	Notice(state, message string)
	// Complete sets the statement's command tag.
	Complete(tag string)
	// Temporary enables the session's temporary objects, and returns the prefix of their names.
	Temporary() (string, error)
	// Seed returns a random number that stays the same if the statement is run again.
	Seed() uint64
	// Define executes further DDL as a part of the statement.
	Define(sql string) error
	// SearchPath returns the value of search_path.
	SearchPath() string
	// Vacuum runs SQLite's VACUUM, outside a transaction.
	Vacuum() error
	// HasRight reports whether an address is that of an account which may use the database.
	HasRight(address string) (bool, error)
}

// statement is a statement that has been read. It fails through [pgsql.Abort].
type statement func(*migration)

// migration holds the state of one statement.
type migration struct {
	Session
	dropping map[string]bool // the relations that the statement drops
	only     bool            // the statement has ONLY, so partitions do not inherit its change
	counters uint64          // the number of counters that it has made
	doubted  []string        // the views that it has warned of
	written  []string        // the statement's own sources, which may have no slips
}

// Run executes one statement.
func Run(s Session, tree *syntax.Tree) (err error) {
	defer pgsql.Recover(&err)
	span := tree.Root.Extent()
	r := &reader{Cursor: syntax.Cursor{Source: tree.Source, Tokens: tree.Tokens[span.From:span.To]},
		schema: pgsql.Must(s.Schema()), allowsSlips: s.Env().AllowsSlips}
	execute := parse(r)
	m := &migration{Session: s, dropping: map[string]bool{}}
	if !r.allowsSlips {
		m.written = r.written
	}
	m.only = slices.ContainsFunc(r.Tokens, func(t syntax.Token) bool { return t.Is("ONLY") })
	m.requireExtension(r.Tokens)
	execute(m)
	return nil
}

func parse(r *reader) statement {
	s := readStatement(r)
	if !r.Done() {
		r.Unexpected()
	}
	return s
}

func readStatement(r *reader) statement {
	switch verb := r.Keyword(); verb {
	case "CREATE":
		return readCreate(r)
	case "ALTER":
		return readAlter(r)
	case "DROP":
		return readDrop(r)
	case "TRUNCATE":
		return readTruncate(r)
	case "COMMENT":
		return readComment(r)
	case "REFRESH":
		return readRefresh(r)
	case "GRANT", "REVOKE":
		return readPrivileges(r)
	case "VACUUM", "ANALYZE", "ANALYSE", "REINDEX", "CLUSTER":
		return readMaintenance(r, verb)
	}
	return readSelectInto(r)
}

const rowSecurityHint = "grants are for whole databases: give each tenant a database, or filter rows in the application"

// absentObjects maps the objects that cannot be defined to a hint.
var absentObjects = map[string]string{
	"DATABASE": "use 'trivet database'", "ROLE": "use 'trivet account'", "USER": "use 'trivet account'",
	"GROUP": "use 'trivet account'", "POLICY": rowSecurityHint,
	"RULE":      "use a trigger",
	"RECURSIVE": "use WITH RECURSIVE within the view", "STATISTICS": "omit it; results are the same",
}

// otherObjects maps rarer objects that cannot be defined to a hint.
var otherObjects = map[string]string{
	"ACCESS":       "omit it, and use btree or gin",
	"CAST":         "call the cast's function",
	"COLLATION":    "omit it: text sorts by code points; citext compares without case",
	"CONVERSION":   "send and receive UTF-8",
	"DEFAULT":      "send and receive UTF-8",
	"EVENT":        "call the function at the end of each migration",
	"FOREIGN":      "copy the rows with 'trivet database import'",
	"LANGUAGE":     "omit it: SQL and PL/pgSQL are built in, and there are no others",
	"LARGE":        "store the contents in a column of the type bytea",
	"OPERATOR":     "call the operator's function",
	"OWNED":        "drop the objects by name",
	"PUBLICATION":  "omit it, and use 'trivet database feed'",
	"SERVER":       "copy the rows with 'trivet database import'",
	"SUBSCRIPTION": "copy the rows with 'trivet database import'",
	"SYSTEM":       "use SET in each session",
	"TABLESPACE":   "omit it; pg_dump does so with --no-tablespaces",
	"TEXT":         "use a built-in configuration, such as english or simple, and unaccent()",
	"TRANSFORM":    "write the functions in SQL or PL/pgSQL",
}

// objectKind reads the kind of object that a statement with this verb concerns.
func objectKind(r *reader, verb string) string {
	if r.Accept("MATERIALIZED", "VIEW") {
		return "MATERIALIZED VIEW"
	}
	if r.SeesAny("TABLE", "VIEW", "INDEX", "SEQUENCE", "TYPE", "DOMAIN", "EXTENSION", "SCHEMA") {
		return r.Keyword()
	}
	word := strings.ToUpper(r.Peek(0).Text)
	if hint := cmp.Or(absentObjects[word], otherObjects[word]); hint != "" {
		refuse(verb+" "+word, hint)
	}
	r.Unexpected()
	return ""
}

// creation has what precedes the definition in a CREATE statement.
type creation struct {
	name                          string
	replace, temporary, ifMissing bool
}

func readCreate(r *reader) statement {
	c := creation{replace: r.Accept("OR", "REPLACE")}
	r.AcceptAny("GLOBAL", "LOCAL", "UNLOGGED")
	c.temporary = r.AcceptAny("TEMP", "TEMPORARY")
	unique, kind := r.Accept("UNIQUE"), objectKind(r, "CREATE")
	if unique && kind != "INDEX" || c.replace && kind != "VIEW" {
		r.Unexpected()
	}
	if kind == "INDEX" {
		return readIndex(r, unique)
	}
	c.ifMissing = r.Accept("IF", "NOT", "EXISTS")
	c.temporary = c.temporary || r.Sees("pg_temp", ".")
	if kind == "SCHEMA" {
		return readSchema(r, c)
	}
	r.refuseReserved()
	c.name = r.name()
	switch kind {
	case "TABLE":
		return readTable(r, c)
	case "VIEW":
		return readView(r, c)
	case "MATERIALIZED VIEW":
		return readTableAs(r, c, true)
	case "SEQUENCE":
		return readSequence(r, c)
	case "TYPE":
		if r.Sees("AS", "(") {
			return readComposite(r, c.name)
		}
		return readEnum(r, c.name)
	case "DOMAIN":
		return readDomain(r, c.name)
	}
	return readExtension(r, c)
}

func readAlter(r *reader) statement {
	if r.Accept("DEFAULT", "PRIVILEGES") {
		return readPrivileges(r)
	}
	kind := objectKind(r, "ALTER")
	optional := r.Accept("IF", "EXISTS")
	name := r.tableName()
	switch kind {
	case "TYPE":
		return readAlterType(r, r.storedType(name))
	case "DOMAIN":
		return readAlterDomain(r, r.storedType(name))
	case "INDEX":
		return readAlterIndex(r, name, optional)
	case "SCHEMA":
		return readAlterSchema(r, name)
	case "EXTENSION":
		return readAlterExtension(r, name)
	default:
		return readAlterRelation(r, kind, name, optional)
	}
}

func fail(state, format string, args ...any) { pgsql.Abort(pgsql.Errorf(state, format, args...)) }

func refuse(feature, hint string) { pgsql.Abort(pgsql.Unsupported(feature, hint)) }

func (m *migration) exec(sql string, args ...any) [][]any {
	return pgsql.Must(m.Run(altertable.Step{SQL: sql, Args: args}))
}

func (m *migration) redefine(edits ...schema.Edit) { pgsql.Must(m.Run(altertable.Step{Edits: edits})) }

// schema returns the current schema on the home path.
func (m *migration) schema() *schema.Schema { return m.searched().Home() }

// searched returns the current schema on the session's search path.
func (m *migration) searched() *schema.Schema { return pgsql.Must(m.Schema()) }

// touch gives the schema a new version after a change of notes, so that sessions translate their
// statements again.
func (m *migration) touch() {
	m.exec("CREATE VIEW trivet_changed AS SELECT 1")
	m.exec("DROP VIEW trivet_changed")
}

// skip tells the client that IF EXISTS or IF NOT EXISTS has applied, or fails without that clause.
func (m *migration) skip(optional bool, state, format string, args ...any) {
	if !optional {
		fail(state, format, args...)
	}
	m.Notice("00000", fmt.Sprintf(format, args...)+", skipping")
}

// skipRelation is like skip, for a relation that does not exist.
func (m *migration) skipRelation(optional bool, kind, name string) {
	if !optional {
		pgsql.Abort(hint.MissingRelation(m.schema(), kind, name))
	}
	m.skip(optional, "42P01", "%s %q does not exist", kind, name)
}

// stored returns the table or view that SQLite knows by this name, or nil.
func (m *migration) stored(name string) *schema.Table { return pgsql.Must(m.schema().Table(name)) }

// find returns the relation that the client means, or nil.
func (m *migration) find(name string) *schema.Table {
	t := pgsql.Must(m.searched().Relation(name))
	if t == nil || schema.Visible(t.Name) != namespace.Bare(name) || namespace.IsReserved(name) {
		return nil
	}
	return t
}

// relation returns a relation of one of the kinds, which are those of [schema.Table.RelKind].
func (m *migration) relation(name, kinds string) *schema.Table {
	t := m.find(name)
	if t == nil {
		m.requireSchemaOf(name)
		m.skipRelation(false, "relation", name)
	} else if !strings.Contains(kinds, t.RelKind()) {
		fail("42809", "%q is not a %s", name, kindNames[kinds[:1]])
	}
	return t
}

var (
	kindNames = map[string]string{"r": "table", "v": "view", "m": "materialized view", "S": "sequence"}
	kindCodes = map[string]string{"TABLE": "r", "VIEW": "v", "MATERIALIZED VIEW": "m", "SEQUENCE": "S"}
)

func describe(t *schema.Table) string {
	return kindNames[t.RelKind()] + " " + namespace.Label(local(t.Name))
}

// local returns a stored name without the prefix of a session, as sources have it.
func local(stored string) string { return namespace.Beside(stored, schema.Visible(stored)) }

// prefixOf returns the prefix that a stored name has for its schema or its session, or "".
func prefixOf(stored string) string { return strings.TrimSuffix(stored, schema.Visible(stored)) }

// taken reports whether a table, view, sequence or index has this stored name.
func (m *migration) taken(name string) bool {
	return len(pgsql.Must(m.schema().Objects("name = ? COLLATE NOCASE AND type <> 'trigger'", name))) > 0
}

// claim returns the stored name for a new relation, or "" if IF NOT EXISTS applies.
func (m *migration) claim(c creation) string {
	space, name := namespace.Split(c.name)
	if namespace.IsReserved(name) || strings.HasPrefix(strings.ToLower(name), "sqlite_") ||
		strings.HasPrefix(name, "#") || name != namespace.Bare(name) {
		fail("42939", "the name %q is reserved; choose another beginning", name)
	}
	switch {
	case space == namespace.Temporary, space == "" && c.temporary:
		name = pgsql.Must(m.Temporary()) + name
	case c.temporary:
		fail("42P16", "cannot create temporary relation in non-temporary schema")
	default:
		name = Place(m, c.name)
	}
	if m.taken(name) || m.composite(name).Known() {
		m.skip(c.ifMissing, "42P07", "relation %q already exists", schema.Visible(name))
		return ""
	}
	if m.stored(sqlfunc.CounterTable) == nil {
		m.exec("CREATE TABLE " + sqlfunc.CounterTable +
			" (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL)")
	}
	return name
}

// maxName is the length of a name in PostgreSQL, in bytes.
const maxName = 63

// chooseName returns the name that PostgreSQL gives a part of a table, such as item_id_seq.
func chooseName(table, columns, label string, taken func(string) bool) string {
	for i := 0; ; i++ {
		a, b, end := schema.Visible(table), columns, "_"+label
		if i > 0 {
			end += strconv.Itoa(i)
		}
		if b != "" {
			b = "_" + b
		}
		for len(a)+len(b)+len(end) > maxName {
			if len(a) >= len(b) {
				a = a[:len(a)-1]
			} else {
				b = b[:len(b)-1]
			}
		}
		if name := strings.ToValidUTF8(a, "") + strings.ToValidUTF8(b, "") + end; !taken(name) {
			return name
		}
	}
}
