package pgddl

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/overload"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// reader reads the tokens of a statement. It stops at the first error, through [pgsql.Abort].
type reader struct {
	syntax.Cursor
	schema *schema.Schema // with the session's search path
	scope  overload.Scope // the columns that are known so far

	allowsSlips bool     // see [bind.Env.AllowsSlips]
	written     []string // the sources so far, as they are stored
}

// rest reads to the end of the statement.
func (r *reader) rest() string {
	from := r.At
	r.At = len(r.Tokens)
	return r.Since(from)
}

// skipOption reads a name, a signed number or a list in parentheses.
func (r *reader) skipOption() {
	r.AcceptAny("-", "+")
	r.skipTerm()
}

// skipTerm reads one token, or all up to the end of the brackets or the CASE that it opens.
func (r *reader) skipTerm() {
	for depth := 0; ; {
		switch t := r.Next(); {
		case t.Is("("), t.Is("["), t.Is("CASE"):
			depth++
		case t.Is(")"), t.Is("]"), t.Is("END"):
			depth--
		case t.Kind == syntax.Unclosed:
			depth = -1
		}
		if depth < 0 {
			r.At--
			r.Unexpected()
		} else if depth == 0 {
			return
		}
	}
}

// until reads at least one term, up to a comma, a closing parenthesis or one of the words.
func (r *reader) until(words ...string) string {
	from := r.At
	if r.Sees(",") {
		r.Unexpected()
	}
	for r.skipTerm(); !r.Done() && !r.SeesAny(",", ")") && !r.SeesAny(words...); {
		r.skipTerm()
	}
	return r.Since(from)
}

// parenthesised returns the text within the parentheses that come next.
func (r *reader) parenthesised() string {
	from := r.At
	if !r.Sees("(") || r.Sees("(", ")") {
		r.Unexpected()
	}
	if r.skipTerm(); !r.Peek(-1).Is(")") {
		r.At--
		r.Unexpected()
	}
	return r.Source[r.Tokens[from+1].Pos:r.Tokens[r.At-2].End()]
}

func (r *reader) identifier() string {
	t := r.Peek(0)
	if t.Kind != syntax.Word && (t.Kind != syntax.Quoted || t.Text[0] != '"' || t.Value() == "") {
		r.Unexpected()
	}
	return r.Next().Folded()
}

// refuseReserved fails if a reserved word comes next.
func (r *reader) refuseReserved() {
	if t := r.Peek(0); t.Kind == syntax.Word && syntax.ReservedInPostgreSQL(t.Text) {
		r.Unexpected()
	}
}

// newName reads the name that a column or a renamed object gets.
func (r *reader) newName() string {
	r.refuseReserved()
	return r.identifier()
}

// partName reads the name of a constraint or an index, which tools often make too long.
func (r *reader) partName() string { return truncated(r.identifier()) }

func truncated(name string) string { return strings.ToValidUTF8(name[:min(len(name), maxName)], "") }

// name reads a name that may have a schema, and returns it as a written name.
func (r *reader) name() string {
	name := r.identifier()
	if !r.Accept(".") {
		return name
	}
	return namespace.Join(name, r.identifier())
}

// resolved returns an expression or a query of the statement as it is stored: for the home path.
func (r *reader) resolved(source string) string {
	r.refuseSlip(slip.RefuseSource(source))
	source = overload.ToHome(r.schema, source, r.scope)
	r.written = append(r.written, source)
	return source
}

// immutable is like [reader.resolved] for the expression of an index or a generated column.
func (r *reader) immutable(source string) string {
	if slip.WithSearchConfiguration(source) != source {
		r.refuseSlip(slip.Error("42P17", "to_tsvector without a configuration is not IMMUTABLE", "write to_tsvector('english', …)"))
	}
	return r.resolved(source)
}

// refuseSlip aborts with the error for a slip, which may be nil, unless the statement may have slips.
func (r *reader) refuseSlip(err error) {
	if !r.allowsSlips {
		pgsql.Abort(err)
	}
}

// seeTable lets the expressions that follow see the columns of a table with a written name.
func (r *reader) seeTable(name string) { r.scope.Tables = []string{namespace.SQL(name)} }

// seeColumn lets them see a column of a stored type.
func (r *reader) seeColumn(name, stored string) {
	if !r.schema.Path.IsHome() { // there, no call has a choice
		canonical := routine.Canonical(r.schema, cmp.Or(serials[stored], stored))
		r.scope.Values = append(r.scope.Values, routine.Param{Name: name, Type: canonical})
	}
}

// storedType returns the stored name of a written type.
func (r *reader) storedType(written string) string { return routine.StoredType(r.schema, written) }

func (r *reader) tableName() string {
	r.Accept("ONLY")
	name := r.name()
	r.Accept("*")
	return name
}

func (r *reader) integer() int64 {
	sign := ""
	if r.SeesAny("-", "+") {
		sign = r.Next().Text
	}
	if r.Peek(0).Kind != syntax.Number {
		r.Unexpected()
	}
	text := sign + r.Next().Text
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		fail("22003", "value %.40q is out of range for type bigint", text)
	}
	return n
}

func (r *reader) cascade() bool { return !r.Accept("RESTRICT") && r.Accept("CASCADE") }

// list reads one item or more, with commas between them.
func list[T any](r *reader, item func() T) []T {
	items := []T{item()}
	for r.Accept(",") {
		items = append(items, item())
	}
	return items
}

// enclosed reads a list in parentheses.
func enclosed[T any](r *reader, item func() T) []T {
	r.Expect("(")
	items := list(r, item)
	r.Expect(")")
	return items
}

// columns reads names in parentheses, if there are any.
func (r *reader) columns() []string {
	if !r.Sees("(") {
		return nil
	}
	return enclosed(r, r.identifier)
}

// typeName reads a type, up to one of the words, and returns its stored name.
func (r *reader) typeName(words ...string) string {
	if r.SeesAny(words...) {
		r.Unexpected()
	}
	text := r.until(words...)
	tree := pgsql.Must(syntax.ParsePostgreSQL("SELECT NULL::" + text))
	if cast, ok := expression(tree).(*syntax.Cast); ok {
		r.refuseSlip(slip.RefuseSource(tree.Source))
		return r.storedType(namespace.OfType(tree, cast.Type))
	}
	fail("42601", "%.60q is not the name of a type", text)
	return ""
}

// bytewise lists the collations that sort as all text does here.
var bytewise = []string{"default", "C", "POSIX", "ucs_basic", "C.utf8", "C.UTF-8"}

// collation reads COLLATE name, if it comes next.
func (r *reader) collation() string {
	if !r.Accept("COLLATE") {
		return ""
	}
	r.Accept("pg_catalog", ".")
	name := r.identifier()
	if !slices.Contains(bytewise, name) {
		refuse("the collation "+syntax.QuoteName(name), pgsql.CollationHint)
	}
	return strings.TrimPrefix(name, "default")
}

// storage reads the clauses that affect only how PostgreSQL stores a table or an index. It returns
// the storage parameters.
func (r *reader) storage() (parameters string) {
	for {
		switch {
		case r.Accept("USING", "heap"), r.Accept("WITHOUT", "OIDS"):
		case r.Sees("WITH", "("):
			r.At++
			parameters = r.storageParameters()
		case r.Accept("TABLESPACE"), r.Accept("USING", "INDEX", "TABLESPACE"):
			if name := r.identifier(); name != "pg_default" {
				fail("42704", "tablespace %q does not exist; omit it, or use pg_default", name)
			}
		default:
			return parameters
		}
	}
}
