package catalog

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// query is one running query of the catalogue. Its methods fail through [pgsql.Abort].
type query struct {
	*Session
	conn    *sqlite.Conn
	memory  Memory
	current *catalog         // nil until it is needed
	server  map[string][]Row // cache of Session.Rows
	failure error            // of a function or a virtual table

	builtIn []builtInFunction // see [query.builtInFunctions]
}

// Query runs a plan. It passes the column names to columns, and then each row to row unless that is
// nil.
func (s *Session) Query(ctx context.Context, plan *bind.Plan, args []any,
	columns func([]string) error, row func([]any) error) (err error) {
	defer pgsql.Recover(&err)
	c := &query{Session: s, memory: s.newMemory(), server: map[string][]Row{}}
	c.conn = pgsql.Must(sqlite.OpenConn(":memory:", sqlite.OpenReadWrite|sqlite.OpenCreate))
	defer c.conn.Close()
	c.memory.Watch(c.conn)
	defer c.memory.Release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.deadline, s.timer = time.Now().Add(s.MaxTime), time.AfterFunc(s.MaxTime, cancel)
	defer s.timer.Stop()
	pgsql.Must(c.conn.Prep("PRAGMA temp_store=MEMORY").Step()) // only memory is limited here
	c.conn.Limit(sqlite.LimitLength, maxValue)
	c.conn.Limit(sqlite.LimitLikePatternLength, maxPattern)
	c.install(ctx, plan.SQL)
	c.createTables(plan, row != nil)
	st := c.prepare(withoutNamespaces(plan.SQL))
	defer st.Finalize()
	names := make([]string, st.ColumnCount())
	for i := range names {
		names[i] = st.ColumnName(i)
	}
	if err := columns(names); err != nil || row == nil {
		return err
	}
	c.conn.SetInterrupt(ctx.Done())
	return c.run(st, args, row)
}

func (s *Session) newMemory() Memory {
	if s.NewMemory == nil {
		return unlimited{}
	}
	return s.NewMemory()
}

// catalog returns the catalogue of the database's current schema.
func (c *query) catalog() *catalog {
	if c.current == nil {
		c.current = c.load(c.memory)
	}
	return c.current
}

func (c *query) exec(sql string) {
	if err := sqlitex.ExecuteTransient(c.conn, sql, nil); err != nil {
		pgsql.Abort(cmp.Or(c.memory.Refused(), err))
	}
}

// fail records the first error of a callback, of which SQLite keeps only the message.
func (c *query) fail(err error) { c.failure = cmp.Or(c.failure, err) }

// install registers the functions that a query calls.
func (c *query) install(ctx context.Context, sql string) {
	own := c.functions()
	pure, others := map[string]builtin.Function{}, map[string]builtin.Function{}
	var last syntax.Token
	for t := range syntax.Scan(sql) {
		name, ours := strings.CutPrefix(strings.ToLower(last.Text), builtin.Prefix)
		last = t
		switch {
		case !ours || !t.Is("("):
		case own[name].Body != nil:
			others[name] = own[name]
		case builtin.All[name].Body != nil:
			pure[name] = builtin.All[name]
		case c.Read != nil && len(others) < maxForwarded:
			others[name] = c.forwarded(name)
		}
	}
	pgsql.Abort(builtin.InstallMetered(ctx, c.conn, pure, true, c.fail, c.memory))
	pgsql.Abort(builtin.InstallMetered(ctx, c.conn, others, false, c.fail, c.memory))
}

// maxForwarded limits the functions of the database that one query may call.
const maxForwarded = 200

// forwarded returns a function that the database evaluates, such as now or one of its own.
func (c *query) forwarded(name string) builtin.Function {
	return builtin.Function{Signature: "any...? => any", Body: func(a builtin.Args) (result any) {
		places := strings.TrimPrefix(strings.Repeat(", ?", len(a)), ", ")
		pgsql.Abort(c.Read("SELECT "+builtin.Prefix+name+"("+places+")", a, func(row []any) error {
			result = kept(row)[0]
			return nil
		}))
		return result
	}}
}

var missingFunction = regexp.MustCompile(`no such function: (\w+)`)

// prepare prepares a query. An unknown function fails only when it is called, because most appear
// in queries of relations that are empty.
func (c *query) prepare(sql string) *sqlite.Stmt {
	for missing := 0; ; missing++ {
		st, _, err := c.conn.PrepareTransient(sql)
		if err == nil {
			return st
		}
		found := missingFunction.FindStringSubmatch(err.Error())
		if found == nil || missing == maxMissing {
			pgsql.Abort(cmp.Or(c.failure, c.memory.Refused(), unsupported(err)))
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

func (c *query) run(st *sqlite.Stmt, args builtin.Args, emit func([]any) error) error {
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
	case sqlite.TypeBlob:
		blob := make([]byte, st.ColumnLen(i))
		st.ColumnBytes(i, blob)
		return blob
	}
	return st.ColumnText(i)
}
