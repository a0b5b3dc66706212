package syntax

// Tree is a parsed statement.
type Tree struct {
	Source string
	Tokens []Token
	Root   Node   // nil: the statement has nothing to translate, as PRAGMA and VACUUM
	Noise  []Span // PostgreSQL words that are omitted for SQLite: ONLY, public., CONCURRENTLY
	Params int    // the highest number of a parameter
	Locks  bool   // it has FOR UPDATE or the like
	NoWait bool   // the locking clause has NOWAIT
	Slips  []Slip // those that the parser and the binder have found
	// TrueJoins has the tables whose join may have lacked a condition, because it has that of [Slip.Repair].
	TrueJoins []Span

	PostgreSQL bool   // it comes from [ParsePostgreSQL]
	Namespace  string // the database's main schema, which names omit
}

// Text returns a node as it was written.
func (t *Tree) Text(n Node) string {
	s := n.Extent()
	if s.Empty() {
		return ""
	}
	return t.Source[t.Tokens[s.From].Pos:t.Tokens[s.To-1].End()]
}

// Span is the half-open range of tokens [From, To).
type Span struct{ From, To int }

// Extent implements [Node].
func (s Span) Extent() Span { return s }

// Empty reports whether there is no token.
func (s Span) Empty() bool { return s.To <= s.From }

// Node is a part of a statement.
type Node interface{ Extent() Span }

// Name is the possibly qualified name of a table, column, function or type.
type Name struct {
	Span
	Qualifier string // the table of a column, or else a schema
	Name      string
	Quoted    bool
}

// TypeName is a type as it is declared.
type TypeName struct {
	Span
	Name string // without schema and quotes: numeric(10,2), timestamp with time zone, text[]
}

// Expressions; a column is a [*Name].
type (
	// Literal is a number, a string, a BLOB, NULL or DEFAULT.
	Literal struct {
		Span
		Token
	}
	// Param is $1 or ?.
	Param struct {
		Span
		Number int
	}
	// Star is * or table.*.
	Star struct {
		Span
		Table string
	}
	// Unary is a prefix or postfix operator with its operand.
	Unary struct {
		Span
		Op string
		X  Node
	}
	// Binary is X [NOT] Op Y [ESCAPE Escape]. IS [NOT] DISTINCT FROM has the Op IS.
	Binary struct {
		Span
		Op           string
		Not          bool
		Distinct     bool // it is IS [NOT] DISTINCT FROM
		X, Y, Escape Node
	}
	// Among is X IN (List) or X BETWEEN List[0] AND List[1], or their negation.
	Among struct {
		Span
		X       Node
		List    []Node
		Between bool
	}
	// Quantified is X Op ANY (Set) or X Op ALL (Set).
	Quantified struct {
		Binary
		All bool
	}
	// Call is a call of a function, an aggregate or a window function.
	Call struct {
		Span
		Name     *Name
		Args     []Node
		Names    []string // of the arguments, or "" for a positional one; nil if none is named
		Keywords bool     // keywords separate the arguments, as in EXTRACT(year FROM x)
		Distinct bool
		Order    []*Ordering
		Within   *Ordering // of WITHIN GROUP
		Clauses  []Node    // the expressions of FILTER and OVER
		Over     bool      // it calls a window function
	}
	// Cast is X::Type, Type 'X' or CAST(X AS Type).
	Cast struct {
		Span
		X        Node
		Type     TypeName
		Standard bool // CAST, which SQLite has too
	}
	// Case is CASE [X] WHEN … THEN … END. The last of Results may be the ELSE value.
	Case struct {
		Span
		X              Node
		Whens, Results []Node
	}
	// Row is a parenthesised list of expressions. With one item it is just that expression.
	Row struct {
		Span
		Items []Node
	}
	// Array is ARRAY[Items].
	Array struct {
		Span
		Items []Node
	}
	// Subquery is a query in parentheses. Keyword is the preceding EXISTS or ARRAY, if any.
	Subquery struct {
		Span
		Keyword string
		Query   *Query
	}
	// Subscript is X[Index].
	Subscript struct {
		Span
		X, Index Node
	}
	// Slice is X[Low:High]; either bound may be nil.
	Slice struct {
		Span
		X, Low, High Node
	}
	// Field is (X).Name, or (X).* if Name is empty. In an [Assignment] it has no X.
	Field struct {
		Span
		X    Node
		Name string
	}
)

// Queries.
type (
	// Query is one or more terms with UNION, EXCEPT or INTERSECT between them.
	Query struct {
		Span
		With          []*CommonTable
		Terms         []Node // *Select, *Values, *Subquery
		Order         []*Ordering
		Paging        Span // LIMIT, OFFSET and FETCH
		Limit, Offset Node
		PlainPaging   bool // as SQLite writes it
		Locking       []Locking
	}
	// Locking is FOR UPDATE or the like.
	Locking struct {
		Strength   int     // 1: KEY SHARE, 2: SHARE, 3: NO KEY UPDATE, 4: UPDATE
		Of         []*Name // nil: all tables
		SkipLocked bool
	}
	// CommonTable is an entry of WITH.
	CommonTable struct {
		Span
		Head      Span // the name and the columns
		Name      string
		Columns   []string
		Query     *Query
		Change    *Change // instead of Query
		Recursive bool    // the clause begins with WITH RECURSIVE
	}
	// Select is SELECT up to its WINDOW clause.
	Select struct {
		Span
		Distinct   bool // without ON
		DistinctOn []Node
		Items      []*Item
		Sources    []*Source
		SourcesEnd int    // the token after the FROM clause, or where that clause would be
		Conditions []Node // WHERE and HAVING
		Groups     []Node // the expressions of GROUP BY and WINDOW
		GroupBy    []Node // the first of Groups
		Having     Node   // the last of Conditions, or nil
		Grouping   Span   // GROUP BY with its keys, or the empty span where it would be
		// Sets has the grouping sets, each with a bit for each of GroupBy. It is nil for plain keys.
		Sets []int64
	}
	// Values is a VALUES list.
	Values struct {
		Span
		Rows []*Row
	}
	// Item is a column of a result.
	Item struct {
		Span
		X     Node
		Alias *Name
	}
	// Ordering is a key of ORDER BY or of an index.
	Ordering struct {
		Span
		X           Node
		Desc, Nulls bool // Nulls: it has NULLS FIRST or NULLS LAST
		Using       Span // USING and its operator, in place of ASC or DESC
	}
	// Source is a table in FROM, with the condition that joins it.
	Source struct {
		Span             // without the condition
		Table       Node // *Name, *Call, *Subquery; nil: Nested
		Nested      []*Source
		Lateral     bool
		Ordinality  bool
		Alias       *Name
		Columns     []string
		ColumnTypes []string // of a function that returns records
		Natural     bool
		Left, Right bool // the sides whose rows an outer join keeps
		Using       []string
		On          Node
		Join        Span // the comma or the words before the table
		Condition   Span // ON or USING; if there is none, it is empty and follows the table
	}
)

// Other statements.
type (
	// Change is INSERT, UPDATE, DELETE or MERGE.
	Change struct {
		Span
		Verb       string
		With       []*CommonTable
		Table      *Name
		Alias      *Name
		Columns    []*Name // of INSERT
		Rows       *Query  // of INSERT; nil: DEFAULT VALUES
		Defaults   Span    // the words DEFAULT VALUES
		Upsert     bool
		Constraint *Name // of ON CONFLICT ON CONSTRAINT
		Keys       []*Ordering
		Set        []Assignment
		Sources    []*Source // of UPDATE … FROM and DELETE … USING
		Using      Span      // from USING to the end of WHERE
		Conditions []Node
		Returning  []*Item
		Overriding string  // SYSTEM or USER, of OVERRIDING … VALUE
		Filter     Span    // of UPDATE and DELETE: FROM or USING, and WHERE
		Whens      []*When // of MERGE, whose ON is the first of Conditions
	}
	// When is a WHEN clause of MERGE.
	When struct {
		Matched bool
		And     Node   // nil if there is no further condition
		Verb    string // INSERT, UPDATE, DELETE or NOTHING
		Clause  Span   // SET with the assignments, or what stands between INSERT and VALUES
		Values  *Row   // nil: DEFAULT VALUES
	}
	// Assignment is column = X or (columns) = X.
	Assignment struct {
		Columns   []*Name
		X         Node
		Index     Node // of column[Index] = X, or nil
		Subscript Span // Index with its brackets
	}
	// Explain is EXPLAIN [QUERY PLAN].
	Explain struct {
		Span
		Statement Node
		Analyze   bool
	}
	// Transaction is a statement that begins or ends a transaction, or ROLLBACK TO.
	Transaction struct {
		Span
		Verb      string // BEGIN, COMMIT, ROLLBACK
		Savepoint string
	}
)
