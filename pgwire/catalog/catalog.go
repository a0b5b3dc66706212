package catalog

import (
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
)

// Limits of one query.
const (
	maxValue   = 32 << 20
	maxMissing = 20   // unknown functions
	maxPattern = 1000 // bytes of a LIKE or GLOB pattern, whose matching cannot be interrupted
)

// OIDs that are the same in every PostgreSQL installation.
const (
	systemOID = 11
	publicOID = 2200
	// OwnerOID is the OID of the role [Owner], which owns the objects that no account owns.
	OwnerOID = 10
	Owner    = "trivet"
)

// Row is a row of a relation, keyed by column name. Unknown keys are ignored.
type Row map[string]any

// Session provides the context in which one client queries the catalogue.
type Session struct {
	Database string
	AllViews bool          // report all tables as views
	MaxTime  time.Duration // of a query
	// Schema returns the database's current schema.
	Schema func() (*schema.Schema, error)
	// Rows supplies the relations that only the server knows, keyed by name.
	Rows map[string]func() ([]Row, error)
	// Functions holds the functions that only the server can evaluate.
	Functions map[string]builtin.Function
	Sequences Sequences
	// Owner, if set, returns the role that owns the objects of a postgresql database.
	Owner func() (string, error)
	// Grants, if set, returns the privilege (read, write or own) of each role that the client may see.
	Grants func() (map[string]string, error)
	// Mail, if set, returns the mail view that a table of the database stands for, or nil.
	Mail func(name string) *schema.Table
	// NewMemory returns the memory meter for a query. If it is nil, memory is unlimited.
	NewMemory func() Memory
	// Dumping, if set, reports whether the client is pg_dump, which needs definitions that
	// PostgreSQL can restore.
	Dumping func() bool
	// Read, if set, runs a query in SQLite's dialect on the database. With it, a query may also use
	// the database's tables and functions.
	Read func(sql string, args []any, row func([]any) error) error

	seen       seen
	signatures map[string]builtin.Function
	deadline   time.Time   // of the query that runs
	timer      *time.Timer // cancels the query at the deadline
}

// Memory counts what one query allocates, in Go and in SQLite.
type Memory interface {
	builtin.Meter
	// Watch counts SQLite's memory for the connection, until Release.
	Watch(*sqlite.Conn)
	// Refused returns why SQLite was denied memory, or nil.
	Refused() error
	Release()
}

type unlimited struct{}

func (unlimited) Take(int64) error   { return nil }
func (unlimited) Give(int64)         {}
func (unlimited) Watch(*sqlite.Conn) {}
func (unlimited) Refused() error     { return nil }
func (unlimited) Release()           {}

// Extend extends the running query's deadline, for a function that is about to wait that long.
func (s *Session) Extend(by time.Duration) {
	if s.timer == nil {
		return
	}
	s.deadline = s.deadline.Add(by)
	s.timer.Reset(time.Until(s.deadline))
}

// OID derives an object's OID from its kind and name, so it is stable and equal on all nodes.
func OID(kind, name string) int64 {
	h := fnv.New32a()
	h.Write([]byte(kind + " " + strings.ToLower(name)))
	return int64(h.Sum32()>>1 | 1<<20)
}

// catalog describes one version of a database's schema. It does not change once it is built. The
// methods that build it fail through [pgsql.Abort].
type catalog struct {
	source
	entries
	tables    map[string]*schema.Table // by lower-case name
	parts     map[string]*cachedPart
	exact     bool           // the database has the dialect postgresql
	path      namespace.Path // the home path
	sequences []schema.Sequence
	counters  map[string]schema.SequenceOptions // by the name of a sequence
	oids      map[string]int64
	names     map[int64]string
	stored    map[int64]storedName // of relations, types and functions; an array has that of its element
	functions map[string][]int64   // OIDs by lower-case name

	// These are set only while the catalogue is built.
	previous *catalog // has the tables and parts that may be used again
	mail     func(name string) *schema.Table
	schema   *schema.Schema
	texts    printer
	memory   Memory
	classes  map[int64]bool // the relations added so far
}

// build returns the catalogue of a schema. previous is an earlier one of the database, or nil.
func (s *Session) build(from source, current *schema.Schema, previous *catalog, memory Memory) *catalog {
	current = current.Home()
	c := &catalog{source: from, entries: newEntries(), exact: current.IsPostgreSQL(), path: current.Path,
		counters: map[string]schema.SequenceOptions{}, functions: map[string][]int64{},
		previous: &catalog{}, mail: s.Mail, schema: current, memory: memory, classes: map[int64]bool{}}
	if c.mayReuse(previous) {
		c.previous = previous
	}

	c.tables = make(map[string]*schema.Table, len(c.previous.tables))
	c.parts = make(map[string]*cachedPart, len(c.previous.parts))
	c.stored = make(map[int64]storedName, len(c.previous.stored))
	c.oids = make(map[string]int64, len(c.previous.oids))
	c.names = make(map[int64]string, len(c.previous.names))
	c.texts = c.newPrinter()

	c.addBuiltIn()
	c.addObjects()
	c.addShared()
	c.addDependencies()

	memory.Give(c.size)
	c.previous, c.mail, c.schema, c.texts, c.memory, c.classes = nil, nil, nil, nil, nil, nil
	c.mentions, c.shared, c.numbered = nil, nil, nil
	return c
}

// add adds a row to a relation. Qualifying columns of information_schema, such as table_schema for
// table_name, are filled in automatically.
func (c *catalog) add(name string, row Row) {
	r := relations()[name]
	if c.rows[name] == nil {
		c.rows[name] = &rowSet{}
	}
	values := r.values(row, c.database, c.path.Main)
	c.splitNames(r, row, values)
	pgsql.Abort(c.memory.Take(sizeOf(values)))
	c.size += sizeOf(values)
	c.rows[name].rows = append(c.rows[name].rows, values)
}

// addBuiltIn adds the objects that every database has.
func (c *catalog) addBuiltIn() {
	for _, name := range slices.Sorted(maps.Keys(namespaces)) {
		row := Row{"oid": namespaces[name], "nspname": name, "nspowner": OwnerOID}
		if name == "public" && c.dumping {
			c.describePublic(row)
		}
		c.add("pg_namespace", row)
		if c.exact && name != "public" {
			c.add("schemata", Row{"catalog_name": c.database, "schema_name": name, "schema_owner": Owner})
		}
	}
	c.add("schemata", Row{"catalog_name": c.database, "schema_name": "public",
		"schema_owner": Owner})
	c.addSchemas()
	c.add("pg_am", Row{"oid": heapOID, "amname": "heap", "amtype": "t"})
	for _, name := range slices.Sorted(maps.Keys(indexMethods)) {
		if name == "btree" || c.exact {
			c.add("pg_am", Row{"oid": indexMethods[name], "amname": name, "amtype": "i"})
		}
	}
	c.add("pg_tablespace", Row{"oid": 1663, "spcname": "pg_default", "spcowner": OwnerOID})
	c.addPart("types", nil, c.addBuiltInTypes)
}
