package bind

import (
	"slices"
	"time"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Env is the context in which names are resolved.
type Env struct {
	Schema    *schema.Schema
	Dialect   pgsql.Dialect
	Zone      *time.Location    // the session's time zone; nil means UTC
	Constants map[string]string // values such as current_user; but see [binder.sessionValue]
	System    System            // nil if there is no system catalogue
	// Mail, if set, returns the named mail view, or nil.
	Mail func(name string) *schema.Table
	// MailDefault is set in the default dialect of the database mail, whose LIKE ignores case.
	MailDefault bool
	// Variable, if set, returns the number and the type of the parameter that a name in a function
	// stands for, or 0. isColumn says whether a column has that name too.
	Variable func(n *syntax.Name, isColumn bool) (number int, t types.Type)
	// AllowsSlips is set for text that an earlier release has stored. See [syntax.Slip].
	AllowsSlips bool

	// onlyLastingEffects lets functions that at most send a notice run any number of times.
	onlyLastingEffects bool
	// accesses is shared with the binders of views and defaults.
	accesses *accesses
	// caller is the statement's Schema, while a view or a default is bound on the home path.
	caller *schema.Schema
}

// System describes the system catalogue, which is a separate database.
type System interface {
	// Relation returns the named catalogue table, or nil. namespace may be empty.
	Relation(namespace, name string) *schema.Table
	// Signature returns the signature of a catalogue function, or "".
	Signature(name string) builtin.Signature
}

// Plan is a statement translated for SQLite, with its description for the client.
type Plan struct {
	SQL     string
	Params  []types.Type
	Columns []Column        // nil if the binder could not determine them
	Tables  []*schema.Table // the user tables that the statement names
	Warning string          // sent to the client at each execution; may be empty

	// Unplanned is SQL before it was rewritten for speed, or "" if it was not.
	Unplanned string

	System    bool     // the statement runs on the catalogue
	Relations []string // the catalogue tables that it reads
	Arguments string   // if set, a query on the user's database whose row supplies the parameters of SQL

	// Explains is set if the client gets only the last column of EXPLAIN QUERY PLAN.
	Explains bool
	// Analyzes is the statement that EXPLAIN ANALYZE must also run, or "".
	Analyzes string
	// HasEffects is set if the statement calls a function with a side effect, such as nextval.
	HasEffects bool
	// Call is set if the statement only calls a routine that a session should run itself.
	Call *routine.Call
	// Counts is the table whose serial key is generated for each row, or "".
	Counts string
	// Written maps lower-case column names to the literals and parameters that a single-row INSERT
	// or an UPDATE assigns.
	Written map[string]syntax.Node
	// Keys, if set, returns a query for the values that an INSERT or UPDATE assigns to the given
	// columns, or "" if it cannot.
	Keys func(columns []string) string
	// OldKeys is like Keys for the values that an UPDATE or DELETE removes.
	OldKeys func(columns []string) string
	// Origin maps a position in SQL to the position in the client's text.
	Origin func(position int) int
}

// Column describes a result column.
type Column struct {
	Name  string
	Type  types.Type
	Width *schema.Width // the width of the underlying table column, if any
	Base  baseColumn    // zero if it is computed
}

// baseColumn identifies the column of a table or a view that a result shows unchanged.
type baseColumn struct {
	Table  string
	Number int // from 1
}

// binder holds the state of one pass over a syntax tree. The first error ends the pass through
// [pgsql.Abort]. Only one goroutine may use it.
type binder struct {
	Env
	*syntax.Writer
	tree            *syntax.Tree
	rules           typing
	plan            *Plan
	chosen          map[int]string // see [Routines]; nil for others
	scope           *scope
	uses            map[string]int  // number of occurrences of each parameter
	fields          map[string]bool // names that follow a dot
	stored          bool            // the SQL will be stored in the schema
	perRow          bool            // the expression belongs to a table's definition, where SQLite allows no subquery
	sets            int             // number of json_each tables generated so far
	views           map[*schema.Table]view
	nesting         int           // depth of the enclosing views
	work            int           // spent so far; see maxWork
	renames         int           // number of CTEs renamed so far
	script          *script       // set while a statement is split into steps
	merging         bool          // the statement stands for a MERGE
	oneRow          *syntax.Query // the last query that cannot have several rows
	lastAggregating *syntax.Query // the last query with an aggregate or a window function
	unfenced        *syntax.Query // the last query that has left its fence to its reader
	comparison      string        // the operator whose operands are being converted, or ""
	yearless        syntax.Node   // see [binder.ignoreYear]
	effects         effects

	definition *definition // set while the source of a view is bound
	resolver   *resolver   // set if that source is being resolved

	columnUses map[int]*relation // by their tokens, if the statement has snapshots

	masks  masks
	probed *syntax.Query // set during the first pass over a query with grouping sets

	defining   bool // it binds a definition, whose references are recorded
	references []Reference
	changing   *schema.Table // the table of the current change
	overriding string        // that change's OVERRIDING clause

	strictTables, lenientTables bool // tables of each kind have been named so far
	usesPath                    bool // the translation depends on the caller's search path
	namesIndex                  bool // the target of ON CONFLICT is being bound
	inBounds                    bool // the condition of a partition is being bound
	setsConfig                  bool // the text names set_config
	wasTyped                    bool // an expression has been bound by [exactTyping]
	locksInside                 bool // see [binder.mustLockInside]
	inLike                      bool // the operands of LIKE are being bound
}

func newBinder(tree *syntax.Tree, env Env) *binder {
	b := &binder{Env: env, Writer: syntax.NewWriter(tree), tree: tree, scope: &scope{},
		uses: map[string]int{}, fields: map[string]bool{}, views: map[*schema.Table]view{}}
	b.plan = &Plan{Params: make([]types.Type, tree.Params), Origin: b.Origin}
	b.rules = b.chooseTyping()

	if b.accesses == nil {
		b.accesses = &accesses{}
	}

	for i, t := range tree.Tokens {
		if (t.Kind == syntax.Word || t.Kind == syntax.Quoted) && routine.BuiltinsWithEffects.Has(t.Value()) {
			b.effects.named = true
			b.setsConfig = b.setsConfig || t.Folded() == "set_config"
		}

		if t.Kind == syntax.Parameter {
			b.uses[t.Text]++
		} else if i > 0 && tree.Tokens[i-1].Is(".") {
			b.fields[t.Value()] = true
		}
	}
	return b
}

// Statement binds a statement other than DDL. given holds the parameter types that the client
// declared.
func Statement(tree *syntax.Tree, env Env, given []types.Type) (plan *Plan, err error) {
	if err := env.refuseSlips(tree); err != nil { // those of the grammar come before any other error
		return nil, err
	}

	plan, err = bindStatement(tree, env, given)
	if isUnsupported(err) {
		// The number of notices is no reason to refuse a statement, so count only the effects that last.
		env.onlyLastingEffects = true
		plan, err = bindStatement(tree, env, given)
	}

	if err != nil {
		return nil, err
	}
	if err := env.refuseSlips(tree); err != nil {
		return nil, err
	}
	return plan, nil
}

func isExplain(n syntax.Node) bool {
	_, explains := n.(*syntax.Explain)
	return explains
}

func bindStatement(tree *syntax.Tree, env Env, given []types.Type) (plan *Plan, err error) {
	defer pgsql.Recover(&err)

	if expanded, merges := pgrewrite.Merge(tree); merges {
		return bindRewritten(tree, expanded, env, given, true)
	}
	return bindTree(tree, env, given, false)
}

// bindTree makes one pass, and starts again if that pass finds that the statement needs other rules:
// those of the catalogue, locks inside the database, or [precautions]. merging says that it stands for a MERGE.
func bindTree(tree *syntax.Tree, env Env, given []types.Type, merging bool) (plan *Plan, err error) {
	defer pgsql.Recover(&err)

	b := newBinder(tree, env)
	b.merging = merging
	copy(b.plan.Params, given)

	err = b.root()
	if b.mustLockInside() {
		b = newBinder(tree, env)
		b.merging = merging
		b.locksInside = true
		copy(b.plan.Params, given)
		err = b.root()
	}
	if b.plan.System && b.parsedAsPostgreSQL() && (b.wasTyped || err != nil) { // the catalogue was named only later
		b = newBinder(tree, env)
		b.useCatalog()
		copy(b.plan.Params, given)
		err = b.root()
	}

	pgsql.Abort(err)
	switch _, reads := tree.Root.(*syntax.Query); {
	case b.plan.Call != nil:
	case b.plan.System && b.plan.Explains:
		return nil, pgsql.Unsupported("EXPLAIN of a statement that uses the system catalogues", "run it without EXPLAIN")
	case b.plan.System && (!reads || b.plan.Tables != nil && !onlyReads(tree)):
		if split := setval(tree, env); split != nil {
			return split, nil
		}
	case b.plan.System && !b.sessionIsPostgreSQL():
		env.Dialect = pgsql.PostgreSQL
		return bindStatement(tree, env, given)
	}

	if env.accesses == nil && b.hasExactTypes() && b.plan.Call == nil && !isExplain(tree.Root) {
		if slices.ContainsFunc(b.accesses.changes, b.mustReturnApart) {
			return bindRewritten(tree, pgrewrite.ReturnApart(tree), env, given, false)
		}
		if p := b.choosePrecautions(); p.needed() {
			env.accesses = &accesses{precautions: p}
			return bindTree(tree, env, given, merging)
		}
	}

	for i, t := range b.plan.Params {
		if t.Is(types.Unknown) || t.Is(types.Any) && b.sessionIsPostgreSQL() {
			b.plan.Params[i] = text
		}
	}

	b.rules.describe(b.plan)
	b.plan.SQL = b.String()
	b.improve()
	return b.plan, nil
}

// root binds the whole statement.
func (b *binder) root() (err error) {
	defer pgsql.Recover(&err)
	b.plan.Columns = resultColumns(b.statement(b.tree.Root), b.sessionIsPostgreSQL())
	return nil
}

// statement binds a statement, in steps if SQLite cannot run it as one. It returns the result columns, or
// nil if there are none or they are unknown.
func (b *binder) statement(n syntax.Node) []column {
	if b.parsedAsPostgreSQL() && !b.stored &&
		(pgrewrite.NeedsSteps(n) || b.merging || b.mayLeaveBounds(n) || b.mayReferAhead(n) || b.accesses.needSteps()) {
		return b.inSteps(n)
	}

	switch n := n.(type) {
	case *syntax.Query:
		columns := b.query(n, destination{client: true})
		b.defineSnapshots(n)
		return columns
	case *syntax.Change:
		columns := b.change(n)
		b.defineSnapshots(n)
		return columns
	case *syntax.Call:
		return b.procedure(n)
	case *syntax.Explain:
		b.statement(n.Statement)
		if b.parsedAsPostgreSQL() && !b.tree.Tokens[n.From+1].Is("QUERY") {
			b.Replace(syntax.Span{From: n.From, To: n.Statement.Extent().From}, "EXPLAIN QUERY PLAN")
			b.plan.Explains = true
			if n.Analyze {
				b.plan.Analyzes = b.tree.Text(n.Statement)
			}
			return []column{{value: value{Type: text, name: "QUERY PLAN"}}}
		}
	case *syntax.Transaction:
		b.Replace(n, n.Verb)
		if n.Savepoint != "" {
			b.Wrap("", n, " TO "+syntax.QuoteName(n.Savepoint))
		}
	}
	return nil
}

// unnamedColumn is PostgreSQL's name for a result that has no other.
const unnamedColumn = "?column?"

// resultColumns names expressions as PostgreSQL does, such as count for count(*). Outside
// PostgreSQL's dialect, an empty or duplicate name is replaced by SQLite's: the text of the
// expression.
func resultColumns(columns []column, isPostgreSQL bool) (result []Column) {
	taken := map[string]int{}
	for _, c := range columns {
		taken[c.name]++
	}

	for _, c := range columns {
		if isPostgreSQL && c.name == "" {
			c.name = unnamedColumn
		} else if !isPostgreSQL && c.source != "" && (c.name == "" || taken[c.name] > 1) {
			c.name = c.source
		}
		result = append(result, Column{c.name, c.Type, c.width, c.base})
	}
	return result
}

// sessionIsPostgreSQL reports whether syntax common to both dialects has PostgreSQL's meaning.
func (b *binder) sessionIsPostgreSQL() bool { return b.Dialect == pgsql.PostgreSQL }

// databaseIsPostgreSQL reports whether the database has the dialect postgresql. Unlike the setting of that name,
// it allows no difference from PostgreSQL, and may store values in other forms.
func (b *binder) databaseIsPostgreSQL() bool { return b.Schema.IsPostgreSQL() }

// untypedIsPostgreSQL reports whether an expression without a typed operand, such as count(*), has
// PostgreSQL's meaning. It does if the statement has so far named only strict tables.
func (b *binder) untypedIsPostgreSQL() bool {
	return b.sessionIsPostgreSQL() || b.strictTables && !b.lenientTables
}

// Limits for one statement.
const (
	maxWork    = 100_000_000 // counts name comparisons and copied bytes
	copyWork   = 200         // the cost of copying a column or a node
	maxNesting = 32          // of views; deeper ones get SQLite's declared types
)

// spend counts work, and aborts a statement that exceeds maxWork.
func (b *binder) spend(work int) {
	if b.work += work; b.work > maxWork {
		pgsql.Abort(pgsql.Errorf("54001", "the statement is too complex"))
	}
}

// check aborts with err, if it is not nil, and sets its position to n.
func (b *binder) check(n syntax.Node, err error) {
	if e, ok := err.(*pgsql.Error); ok {
		placed := *e
		placed.Offset = b.tree.Tokens[n.Extent().From].Pos + 1
		err = &placed
	}
	pgsql.Abort(err)
}
