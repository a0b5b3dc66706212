package bind

import (
	"time"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Env is what names mean.
type Env struct {
	Schema    *schema.Schema
	Dialect   pgsql.Dialect
	Zone      *time.Location    // of the session; nil: UTC
	Constants map[string]string // current_user and the like
	System    System            // nil: there is none
}

// System is the catalogue, which is a database of its own.
type System interface {
	// Relation returns a table by its name; nil: there is none. namespace may be empty.
	Relation(namespace, name string) *schema.Table
	// Signature returns that of a function; empty: there is none.
	Signature(name string) builtin.Signature
}

// Plan is a statement for SQLite, and what a client is told of it.
type Plan struct {
	SQL     string
	Params  []types.Type
	Columns []Column        // nil: only SQLite knows
	Tables  []*schema.Table // of the database, that it names
	Warning string          // for the client, each time it runs; may be empty

	System    bool     // it is for the catalogue
	Relations []string // that it reads there
	Arguments string   // a query of the database, whose row has the parameters of SQL; may be empty

	// Counts is the table whose serial key gets a new number for each row; empty: there is none.
	Counts string
	// Written are the literals and parameters that the one row of an INSERT or UPDATE gets, by
	// the column's name in lower case.
	Written map[string]syntax.Node
	// Keys writes a query for the values that an INSERT or UPDATE gives some columns; empty: there
	// is none. It may be nil.
	Keys func(columns []string) string
	// Origin returns the position in the client's text for one in SQL.
	Origin func(position int) int
}

// Column is one of a result.
type Column struct {
	Name  string
	Type  types.Type
	Width *schema.Width // of the table's column that it is, if that has one
}

// binder is the state of one walk. It ends at the first error, by [pgsql.Abort].
type binder struct {
	Env
	*syntax.Writer
	tree    *syntax.Tree
	plan    *Plan
	scope   *scope
	uses    map[string]int  // of each parameter
	fields  map[string]bool // the words behind dots
	stored  bool            // what is written stays in the schema
	sets    int             // tables made of arrays so far
	views   map[*schema.Table][]column
	nesting int // the views around the tree
	work    int

	strictTables, lenientTables bool // such have been named so far
	inLike                      bool // the operands of LIKE are being bound
}

// The walk has three parts, each of which uses the others.
type (
	operators struct{ *binder }
	calls     struct{ *binder }
	queries   struct{ *binder }
)

func newBinder(tree *syntax.Tree, env Env) *binder {
	b := &binder{Env: env, Writer: syntax.NewWriter(tree), tree: tree, scope: &scope{},
		uses: map[string]int{}, fields: map[string]bool{}, views: map[*schema.Table][]column{}}
	b.plan = &Plan{Params: make([]types.Type, tree.Params), Origin: b.Origin}
	for i, t := range tree.Tokens {
		if t.Kind == syntax.Parameter {
			b.uses[t.Text]++
		} else if i > 0 && tree.Tokens[i-1].Is(".") {
			b.fields[t.Value()] = true
		}
	}
	return b
}

// Statement binds one that does not change the schema. given are the types that the client named.
func Statement(tree *syntax.Tree, env Env, given []types.Type) (plan *Plan, err error) {
	defer pgsql.Recover(&err)
	b := newBinder(tree, env)
	copy(b.plan.Params, given)
	b.plan.Columns = resultColumns(b.statement(tree.Root), b.strict())
	switch _, reads := tree.Root.(*syntax.Query); {
	case b.plan.System && (b.plan.Tables != nil || !reads):
		return setval(tree, env), nil
	case b.plan.System && !b.strict():
		env.Dialect = pgsql.PostgreSQL
		return Statement(tree, env, given)
	}
	for i, t := range b.plan.Params {
		if t.Is(types.Unknown) || t.Is(types.Any) && b.strict() {
			b.plan.Params[i] = text
		}
	}
	b.plan.SQL = b.String()
	return b.plan, nil
}

func (b *binder) statement(n syntax.Node) []column {
	switch n := n.(type) {
	case *syntax.Query:
		return queries{b}.query(n, destination{client: true})
	case *syntax.Change:
		return queries{b}.change(n)
	case *syntax.Explain:
		b.statement(n.Statement)
	case *syntax.Transaction:
		if b.Replace(n, n.Verb); n.Savepoint != "" {
			b.Wrap("", n, " TO "+syntax.QuoteName(n.Savepoint))
		}
	}
	return nil
}

// resultColumns names an expression as PostgreSQL does, count for count(*). Where that is no name
// or one that is taken, SQLite's is of more use: the text of the expression.
func resultColumns(columns []column, strict bool) (result []Column) {
	taken := map[string]int{}
	for _, c := range columns {
		taken[c.name]++
	}
	for _, c := range columns {
		if strict && c.name == "" {
			c.name = "?column?"
		} else if !strict && c.source != "" && (c.name == "" || taken[c.name] > 1) {
			c.name = c.source
		}
		result = append(result, Column{c.name, c.Type, c.width})
	}
	return result
}

// strict reports whether words that both dialects have mean what they do in PostgreSQL.
func (b *binder) strict() bool { return b.Dialect == pgsql.PostgreSQL }

// onStrictTables reports whether that goes for what has no operand to tell by, as count(*): the
// statement has named strict tables, and no others so far.
func (b *binder) onStrictTables() bool { return b.strict() || b.strictTables && !b.lenientTables }

// Bounds of one statement.
const (
	maxWork    = 100_000_000 // names that are compared, and bytes that are copied
	copyWork   = 200         // of a column or a node
	maxNesting = 32          // of views; deeper ones have the types that SQLite declares
)

func (b *binder) spend(work int) {
	if b.work += work; b.work > maxWork {
		pgsql.Abort(pgsql.Errorf("54001", "the statement is too complex"))
	}
}

// check aborts with an error that points at a node.
func (b *binder) check(n syntax.Node, err error) {
	if e, ok := err.(*pgsql.Error); ok {
		placed := *e
		placed.Offset = b.tree.Tokens[n.Extent().From].Pos + 1
		err = &placed
	}
	pgsql.Abort(err)
}
