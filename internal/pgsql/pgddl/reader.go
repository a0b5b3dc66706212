package pgddl

import (
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// reader reads the tokens of a statement. It stops at the first error, through [pgsql.Abort].
type reader struct {
	source string
	tokens []syntax.Token
	at     int
	schema *schema.Schema // with the session's search path
}

func (r *reader) peek(ahead int) syntax.Token {
	if r.at+ahead < len(r.tokens) {
		return r.tokens[r.at+ahead]
	}
	return syntax.Token{Pos: len(r.source)}
}

func (r *reader) atEnd() bool { return r.at == len(r.tokens) }

func (r *reader) fail() {
	err := pgsql.Errorf("42601", "syntax error at or near %.40q", r.peek(0).Text)
	if err.Offset = r.peek(0).Pos + 1; r.atEnd() {
		err.Message = "syntax error at end of input"
	}
	pgsql.Abort(err)
}

func (r *reader) next() syntax.Token {
	if r.atEnd() {
		r.fail()
	}
	r.at++
	return r.tokens[r.at-1]
}

func (r *reader) keyword() string { return strings.ToUpper(r.next().Text) }

// sees reports whether these words come next.
func (r *reader) sees(words ...string) bool {
	for i, word := range words {
		if !r.peek(i).Is(word) {
			return false
		}
	}
	return true
}

func (r *reader) seesAny(words ...string) bool { return slices.ContainsFunc(words, r.peek(0).Is) }

// accept consumes these words if they come next, and reports whether it did.
func (r *reader) accept(words ...string) bool {
	found := r.sees(words...)
	if found {
		r.at += len(words)
	}
	return found
}

func (r *reader) acceptAny(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return r.accept(word) })
}

func (r *reader) expect(words ...string) {
	for _, word := range words {
		if !r.accept(word) {
			r.fail()
		}
	}
}

// since returns the text from a token to the last one that was read.
func (r *reader) since(from int) string {
	if from >= r.at {
		return ""
	}
	return r.source[r.tokens[from].Pos:r.tokens[r.at-1].End()]
}

// rest reads to the end of the statement.
func (r *reader) rest() string {
	from := r.at
	r.at = len(r.tokens)
	return r.since(from)
}

// skipTerm reads one token, or all up to the end of the brackets or the CASE that it opens.
func (r *reader) skipTerm() {
	for depth := 0; ; {
		switch t := r.next(); {
		case t.Is("("), t.Is("["), t.Is("CASE"):
			depth++
		case t.Is(")"), t.Is("]"), t.Is("END"):
			depth--
		case t.Kind == syntax.Unclosed:
			depth = -1
		}
		if depth < 0 {
			r.at--
			r.fail()
		} else if depth == 0 {
			return
		}
	}
}

// until reads at least one term, up to a comma, a closing parenthesis or one of the words.
func (r *reader) until(words ...string) string {
	from := r.at
	if r.sees(",") {
		r.fail()
	}
	for r.skipTerm(); !r.atEnd() && !r.seesAny(",", ")") && !r.seesAny(words...); {
		r.skipTerm()
	}
	return r.since(from)
}

// parenthesised returns the text within the parentheses that come next.
func (r *reader) parenthesised() string {
	from := r.at
	if !r.sees("(") || r.sees("(", ")") {
		r.fail()
	}
	r.skipTerm()
	return r.source[r.tokens[from+1].Pos:r.tokens[r.at-2].End()]
}

func (r *reader) identifier() string {
	t := r.peek(0)
	if t.Kind != syntax.Word && (t.Kind != syntax.Quoted || t.Text[0] != '"' || t.Value() == "") {
		r.fail()
	}
	return r.next().Folded()
}

// refuseReserved fails if a reserved word comes next.
func (r *reader) refuseReserved() {
	if t := r.peek(0); t.Kind == syntax.Word && syntax.ReservedInPostgreSQL(t.Text) {
		r.fail()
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
	if !r.accept(".") {
		return name
	}
	return namespace.Join(name, r.identifier())
}

// resolved returns an expression or a query of the statement as it is stored: for the home path.
func (r *reader) resolved(source string) string { return routine.ToHome(r.schema, source) }

// storedType returns the stored name of a written type.
func (r *reader) storedType(written string) string { return routine.StoredType(r.schema, written) }

func (r *reader) tableName() string {
	r.accept("ONLY")
	name := r.name()
	r.accept("*")
	return name
}

func (r *reader) text() string {
	if r.peek(0).Kind != syntax.String {
		r.fail()
	}
	return r.next().Value()
}

func (r *reader) integer() int64 {
	sign := ""
	if r.seesAny("-", "+") {
		sign = r.next().Text
	}
	if r.peek(0).Kind != syntax.Number {
		r.fail()
	}
	text := sign + r.next().Text
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		fail("22003", "value %.40q is out of range for type bigint", text)
	}
	return n
}

func (r *reader) cascade() bool { return !r.accept("RESTRICT") && r.accept("CASCADE") }

// list reads one item or more, with commas between them.
func list[T any](r *reader, item func() T) []T {
	items := []T{item()}
	for r.accept(",") {
		items = append(items, item())
	}
	return items
}

// enclosed reads a list in parentheses.
func enclosed[T any](r *reader, item func() T) []T {
	r.expect("(")
	items := list(r, item)
	r.expect(")")
	return items
}

// columns reads names in parentheses, if there are any.
func (r *reader) columns() []string {
	if !r.sees("(") {
		return nil
	}
	return enclosed(r, r.identifier)
}

// typeName reads a type, up to one of the words, and returns its stored name.
func (r *reader) typeName(words ...string) string {
	if r.seesAny(words...) {
		r.fail()
	}
	text := r.until(words...)
	tree := pgsql.Must(syntax.ParsePostgreSQL("SELECT NULL::" + text))
	if cast, ok := expression(tree).(*syntax.Cast); ok {
		return r.storedType(namespace.OfType(tree, cast.Type))
	}
	fail("42601", "%.60q is not the name of a type", text)
	return ""
}

// bytewise lists the collations that sort as all text does here.
var bytewise = []string{"default", "C", "POSIX", "ucs_basic", "C.utf8", "C.UTF-8"}

// collation reads COLLATE name, if it comes next.
func (r *reader) collation() string {
	if !r.accept("COLLATE") {
		return ""
	}
	r.accept("pg_catalog", ".")
	name := r.identifier()
	if !slices.Contains(bytewise, name) {
		refuse("the collation "+syntax.QuoteName(name), `omit it: text sorts by code points, as "C"`)
	}
	return strings.TrimPrefix(name, "default")
}

// storage reads the clauses that affect only how PostgreSQL stores a table or an index. It returns
// the storage parameters.
func (r *reader) storage() (parameters string) {
	for {
		switch {
		case r.accept("USING", "heap"), r.accept("WITHOUT", "OIDS"):
		case r.sees("WITH", "("):
			r.at++
			parameters = r.parenthesised()
		case r.accept("TABLESPACE"), r.accept("USING", "INDEX", "TABLESPACE"):
			if name := r.identifier(); name != "pg_default" {
				fail("42704", "tablespace %q does not exist; omit it, or use pg_default", name)
			}
		default:
			return parameters
		}
	}
}
