package catalog

import (
	"cmp"
	"context"
	"hash/fnv"
	"maps"
	"regexp"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Limits of one query.
const (
	maxRows    = 200_000 // rows generated
	maxValue   = 32 << 20
	maxMissing = 20   // unknown functions
	maxPattern = 1000 // bytes of a LIKE or GLOB pattern, whose matching cannot be interrupted
)

// OIDs that are the same in every PostgreSQL installation.
const (
	systemOID = 11
	publicOID = 2200
	// OwnerOID is the OID of the role [Owner], which owns all objects.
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
	// NewMemory returns the memory meter for a query. If it is nil, memory is unlimited.
	NewMemory func() Memory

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
	s.deadline = s.deadline.Add(by)
	s.timer.Reset(time.Until(s.deadline))
}

// OID derives an object's OID from its kind and name, so it is stable and equal on all nodes.
func OID(kind, name string) int64 {
	h := fnv.New32a()
	h.Write([]byte(kind + " " + strings.ToLower(name)))
	return int64(h.Sum32()>>1 | 1<<20)
}

// catalog is the in-memory catalogue built for one query. Its methods fail through [pgsql.Abort].
type catalog struct {
	*Session
	conn    *sqlite.Conn
	wanted  map[string]*relation
	server  map[string][]Row // cache of Session.Rows, for functions
	filled  int
	failure error // of a function
	memory  Memory

	// Data about the database's objects, for functions. readSchema fills it in.
	schema      *schema.Schema
	sequences   []schema.Sequence
	oids        map[string]int64
	names       map[int64]string
	definitions map[[2]int64]string // by OID and index key number; 0 is the object itself
	comments    map[[2]int64]string // by OID and column number; 0 is the object itself
}

// Query runs a plan. It passes the column names to columns, and then each row to row unless that is
// nil.
func (s *Session) Query(ctx context.Context, plan *bind.Plan, args []any,
	columns func([]string) error, row func([]any) error) (err error) {
	defer pgsql.Recover(&err)
	c := &catalog{Session: s, wanted: map[string]*relation{}, server: map[string][]Row{}}
	c.conn = pgsql.Must(sqlite.OpenConn(":memory:", sqlite.OpenReadWrite|sqlite.OpenCreate))
	defer c.conn.Close()
	if c.memory = (unlimited{}); s.NewMemory != nil {
		c.memory = s.NewMemory()
	}
	c.memory.Watch(c.conn)
	defer c.memory.Release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.deadline, s.timer = time.Now().Add(s.MaxTime), time.AfterFunc(s.MaxTime, cancel)
	defer s.timer.Stop()
	c.create(ctx, plan.Relations)
	st := c.prepare(plan.SQL)
	defer st.Finalize()
	names := make([]string, st.ColumnCount())
	for i := range names {
		names[i] = st.ColumnName(i)
	}
	if err := columns(names); err != nil || row == nil {
		return err
	}
	c.fill()
	c.conn.SetInterrupt(ctx.Done())
	return c.run(st, args, row)
}

func (c *catalog) exec(sql string, args ...any) {
	pgsql.Abort(sqlitex.Execute(c.conn, sql, &sqlitex.ExecOptions{Args: args}))
}

func (c *catalog) create(ctx context.Context, names []string) {
	c.conn.Limit(sqlite.LimitLength, maxValue)
	c.conn.Limit(sqlite.LimitLikePatternLength, maxPattern)
	failed := func(err error) { c.failure = cmp.Or(c.failure, err) }
	pgsql.Abort(builtin.InstallMetered(ctx, c.conn, builtin.All, true, failed, c.memory))
	pgsql.Abort(builtin.InstallMetered(ctx, c.conn, c.functions(), false, failed, c.memory))
	c.exec("ATTACH ':memory:' AS pg_catalog")
	c.exec("ATTACH ':memory:' AS information_schema")
	c.exec("BEGIN")
	for _, name := range names {
		if c.wanted[name] == nil {
			c.wanted[name] = relations()[name]
			c.exec(c.wanted[name].create())
		}
	}
}

var missingFunction = regexp.MustCompile(`no such function: (\w+)`)

// prepare prepares a query. An unknown function fails only when it is called, because most appear
// in queries of relations that are empty.
func (c *catalog) prepare(sql string) *sqlite.Stmt {
	for missing := 0; ; missing++ {
		st, _, err := c.conn.PrepareTransient(sql)
		if err == nil {
			return st
		}
		found := missingFunction.FindStringSubmatch(err.Error())
		if found == nil || missing == maxMissing {
			pgsql.Abort(cmp.Or(c.memory.Refused(), unsupported(err)))
		}
		refuse := func(sqlite.Context, []sqlite.Value) (sqlite.Value, error) {
			c.failure = pgsql.Errorf("42883", "%s", found[0])
			return sqlite.Value{}, c.failure
		}
		pgsql.Abort(c.conn.CreateFunction(found[1],
			&sqlite.FunctionImpl{NArgs: -1, Scalar: refuse}))
	}
}

func unsupported(err error) error {
	if sqlite.ErrCode(err) == sqlite.ResultInterrupt {
		return pgsql.ErrCanceled
	}
	refusal := pgsql.Unsupported("this query of the system catalogues",
		"the tables are in sqlite_schema as well")
	refusal.Message += ": " + strings.TrimPrefix(err.Error(), "sqlite: ")
	return refusal
}

func (c *catalog) run(st *sqlite.Stmt, args builtin.Args, emit func([]any) error) error {
	for i := 1; i <= st.BindParamCount(); i++ {
		number := types.Int(strings.TrimLeft(st.BindParamName(i), "$?"))
		switch v := args.At(int(max(number, 1)) - 1).(type) {
		case int64:
			st.BindInt64(i, v)
		case float64:
			st.BindFloat(i, v)
		case string:
			st.BindText(i, v)
		case []byte:
			st.BindBytes(i, v)
		}
	}
	for row := make([]any, st.ColumnCount()); ; {
		more, err := st.Step()
		if err != nil {
			return cmp.Or(c.failure, c.memory.Refused(), unsupported(err))
		} else if !more || c.failure != nil {
			return c.failure
		}
		var copied int64
		for i := range row {
			if kind := st.ColumnType(i); kind == sqlite.TypeText || kind == sqlite.TypeBlob {
				pgsql.Abort(c.memory.Take(int64(st.ColumnLen(i))))
				copied += int64(st.ColumnLen(i))
			}
			row[i] = columnValue(st, i)
		}
		pgsql.Abort(c.memory.Refused()) // a value that SQLite could not allocate looks empty
		pgsql.Abort(emit(row))
		c.memory.Give(copied)
	}
}

func columnValue(st *sqlite.Stmt, i int) any {
	switch st.ColumnType(i) {
	case sqlite.TypeInteger:
		return st.ColumnInt64(i)
	case sqlite.TypeFloat:
		return st.ColumnFloat(i)
	case sqlite.TypeNull:
		return nil
	}
	return st.ColumnText(i)
}

// add inserts a row into a relation, if the query uses that relation. Qualifying columns of
// information_schema, such as table_schema for table_name, are filled in automatically.
func (c *catalog) add(name string, row Row) {
	r := c.wanted[name]
	if r == nil {
		return
	}
	if c.filled++; c.filled > maxRows {
		pgsql.Abort(pgsql.Errorf("54000", "the schema is too large for the system catalogues"))
	}
	var columns []string
	var values []any
	for _, column := range r.Columns {
		v, given := row[column.Name]
		if of, ok := strings.CutSuffix(column.Name, "_catalog"); ok && row[of+"_name"] != nil {
			v, given = c.Database, true
		} else if of, ok := strings.CutSuffix(column.Name, "_schema"); ok && !given {
			v, given = "public", row[of+"_name"] != nil
		}
		if given {
			columns, values = append(columns, column.Name), append(values, v)
		}
	}
	c.exec("INSERT INTO "+name+" ("+syntax.Identifiers(columns)+") VALUES (?"+
		strings.Repeat(", ?", len(values)-1)+")", values...)
}

var namespaces = map[string]int64{
	"public": publicOID, "pg_catalog": systemOID, "information_schema": 13000,
}

func (c *catalog) fill() {
	for name, oid := range namespaces {
		c.add("pg_namespace", Row{"oid": oid, "nspname": name, "nspowner": OwnerOID})
	}
	c.add("schemata", Row{"catalog_name": c.Database, "schema_name": "public",
		"schema_owner": Owner})
	c.add("pg_am", Row{"oid": heapOID, "amname": "heap", "amtype": "t"})
	c.add("pg_am", Row{"oid": btreeOID, "amname": "btree", "amtype": "i"})
	c.add("pg_tablespace", Row{"oid": 1663, "spcname": "pg_default", "spcowner": OwnerOID})
	for _, t := range types.All {
		c.addType(t, "b", systemOID)
	}
	for name := range c.wanted {
		if c.Rows[name] == nil {
			c.readSchema()
			continue
		}
		for _, row := range pgsql.Must(c.Rows[name]()) {
			c.add(name, row)
		}
	}
}

// addType adds a type and its array type.
func (c *catalog) addType(t types.Info, kind string, namespace int64) {
	row := Row{"oid": int64(t.OID), "typname": t.Name, "typlen": t.Size, "typcategory": t.Category,
		"typarray": int64(t.Array), "typtype": kind, "typnamespace": namespace,
		"typowner":     OwnerOID,
		"typisdefined": true, "typdelim": ",", "typtypmod": -1, "typstorage": "p", "typalign": "i",
		"typinput": t.Name + "in", "typoutput": t.Name + "out", "typreceive": t.Name + "recv"}
	c.add("pg_type", row)
	maps.Copy(row, Row{"oid": int64(t.Array), "typname": "_" + t.Name, "typlen": -1, "typtype": "b",
		"typcategory": "A", "typarray": 0, "typelem": int64(t.OID), "typinput": "array_in",
		"typoutput": "array_out", "typreceive": "array_recv"})
	c.add("pg_type", row)
}
