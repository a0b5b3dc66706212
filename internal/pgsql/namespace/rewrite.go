package namespace

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Kind is a kind of object that a definition can name.
type Kind int

// The kinds of objects.
const (
	Relation Kind = iota
	Type
	Function
)

var (
	bodyWords         = syntax.NewKeywords("RETURN BEGIN ATOMIC")
	statementVerbs    = syntax.NewKeywords("SELECT VALUES TABLE WITH INSERT UPDATE DELETE MERGE (")
	sequenceFunctions = syntax.NewKeywords("nextval currval setval")
)

// Rewrite replaces the written name of each object in a source by the result of rename. The source is
// an expression, a query or the inline body of a function. A part that cannot be parsed is kept for
// the binder to report.
func Rewrite(source string, rename func(kind Kind, written string) string) string {
	return rewriter{rename: rename}.source(source)
}

// RewriteCalls is like [Rewrite] for the names of functions. rename gets each call in the tree of its statement.
func RewriteCalls(source string, rename func(*syntax.Tree, *syntax.Call) string) string {
	keep := func(_ Kind, written string) string { return written }
	return rewriter{rename: keep, renameCall: rename}.source(source)
}

func (w rewriter) source(source string) string {
	var out strings.Builder
	done, begun := 0, false
	for t := range syntax.Scan(source) {
		switch {
		case t.Is(";"):
			out.WriteString(w.part(source[done:t.Pos]) + ";")
			done, begun = t.End(), false
		case !begun && bodyWords.Has(t.Text):
			out.WriteString(source[done:t.End()])
			done = t.End()
		default:
			begun = true
		}
	}
	return out.String() + w.part(source[done:])
}

// part rewrites one statement or expression.
func (w rewriter) part(source string) string {
	leads := []string{"SELECT "}
	if statementVerbs.Has(syntax.Verb(source)) {
		leads = []string{"", "SELECT "}
	}
	for _, lead := range leads {
		tree, err := syntax.ParsePostgreSQL(lead + source)
		if err != nil {
			continue
		}
		w.tree, w.edits, w.common, w.seen = tree, map[int]edit{}, map[string]int{}, map[any]bool{}
		w.walk(reflect.ValueOf(tree.Root))
		return w.apply(lead + source)[len(lead):]
	}
	return source
}

// rewriter finds the names of objects in a tree.
type rewriter struct {
	tree   *syntax.Tree
	rename func(Kind, string) string
	edits  map[int]edit   // by position in the source
	common map[string]int // counts the CTEs in scope
	seen   map[any]bool   // a node may be in several lists

	renameCall func(*syntax.Tree, *syntax.Call) string // if set, it replaces rename for functions
}

type edit struct {
	end  int
	text string
}

func (w *rewriter) apply(source string) string {
	var out strings.Builder
	done := 0
	for _, at := range slices.Sorted(maps.Keys(w.edits)) {
		out.WriteString(source[done:at] + w.edits[at].text)
		done = w.edits[at].end
	}
	return out.String() + source[done:]
}

// walk visits all nodes within a value.
func (w *rewriter) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		w.walk(v.Elem())
	case reflect.Pointer:
		if !v.IsNil() && v.CanInterface() && !w.seen[v.Interface()] {
			w.seen[v.Interface()] = true
			w.visit(v.Interface())
		}
	case reflect.Slice:
		for i := range v.Len() {
			w.walk(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			w.walk(v.Field(i))
		}
	}
}

func (w *rewriter) visit(node any) {
	switch n := node.(type) {
	case *syntax.Query:
		w.enter(n.With)
		defer w.leave(n.With)
	case *syntax.Change:
		w.object(Relation, n.Table)
		w.enter(n.With)
		defer w.leave(n.With)
	case *syntax.Source:
		if name, ok := n.Table.(*syntax.Name); ok && w.common[Of(w.tree, name)] == 0 {
			w.object(Relation, name)
		}
	case *syntax.Call:
		w.call(n)
		if sequenceFunctions.Has(n.Name.Name) && len(n.Args) > 0 {
			w.literal(n.Args[0])
		}
	case *syntax.Cast:
		w.cast(n)
	case *syntax.Name:
		if n.To-n.From == 5 { // schema.table.column
			w.name(Relation, n.From, n.From+2)
		}
	}
	w.walk(reflect.ValueOf(node).Elem())
}

// enter visits the entries of WITH, and brings them into scope.
func (w *rewriter) enter(with []*syntax.CommonTable) {
	for _, t := range with {
		if !t.Recursive { // a recursive one is visited later, with all in scope
			w.walk(reflect.ValueOf(t))
		}
		w.common[t.Name]++
	}
}

func (w *rewriter) leave(with []*syntax.CommonTable) {
	for _, t := range with {
		w.common[t.Name]--
	}
}

func (w rewriter) call(n *syntax.Call) {
	if w.renameCall != nil {
		w.rename = func(Kind, string) string { return w.renameCall(w.tree, n) }
	}
	w.object(Function, n.Name)
}

func (w *rewriter) object(kind Kind, n *syntax.Name) {
	w.seen[n] = true
	if !n.Empty() && w.tree.Tokens[n.To-1].Folded() == n.Name { // the parser makes calls of some operators
		w.name(kind, n.From, n.To-1)
	}
}

func (w *rewriter) cast(n *syntax.Cast) {
	switch to := n.Type; {
	case to.Name == "regclass":
		w.literal(n.X)
	case to.Empty(), types.NamedExactly(to.Name).Known():
	case OfType(w.tree, to) == to.Name:
		w.name(Type, to.From, to.From)
	default:
		w.name(Type, to.From, to.From+2)
	}
}

// name rewrites the name in the tokens from first to last.
func (w *rewriter) name(kind Kind, first, last int) {
	tokens := w.tree.Tokens
	written := At(tokens, last)
	if to := w.rename(kind, written); to != written {
		w.edits[tokens[first].Pos] = edit{tokens[last].End(), SQL(to)}
	}
}

// literal rewrites a string constant that names a relation.
func (w *rewriter) literal(x syntax.Node) {
	switch n := x.(type) {
	case *syntax.Cast:
		w.literal(n.X)
	case *syntax.Row:
		if len(n.Items) == 1 {
			w.literal(n.Items[0])
		}
	case *syntax.Literal:
		written := Parse(n.Value())
		if n.Kind != syntax.String || written == "" {
			return
		}
		if to := w.rename(Relation, written); to != written {
			w.edits[n.Pos] = edit{w.tree.Tokens[n.To-1].End(), syntax.QuoteText(SQL(to))}
		}
	}
}
