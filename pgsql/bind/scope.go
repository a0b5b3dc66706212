package bind

import (
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// scope is the names that one SELECT or WITH brings.
type scope struct {
	outer     *scope
	common    []*relation // of WITH
	relations []*relation
	results   []column // SQLite knows their names in all clauses
	listing   bool     // the result's columns are being bound
	folds     bool     // it has an aggregate or a window function
	arrays    []string // that they make rows of
	set       string   // the name of the table of these rows
}

// relation is a table as a statement sees it.
type relation struct {
	name     string
	columns  []column // nil: they are not known
	optional bool     // an outer join may find no row of it
}

// column is one of a relation or of a result.
type column struct {
	value
	sql     string // what stands for it, if not its name
	source  string // the text of an expression that has no alias
	starred bool   // it is of a * that is inserted, so there was no expression to convert
	hidden  bool   // * leaves it out
	merged  bool   // and this one, unless it is table.*: USING has joined it with another
}

// enter opens a scope, and returns the one to go back to.
func (b *binder) enter() *scope {
	b.scope = &scope{outer: b.scope}
	return b.scope.outer
}

func (b *binder) leave(outer *scope) { b.scope = outer }

func (b *binder) find(columns []column, name string) *column {
	b.spend(len(columns) + 1)
	for i := range columns {
		if strings.EqualFold(columns[i].name, name) {
			return &columns[i]
		}
	}
	return nil
}

// resolve finds a column. sure: no table whose columns are unknown may have it.
func (b *binder) resolve(n *syntax.Name) (r *relation, c *column, sure bool) {
	for s, sure := b.scope, true; ; s = s.outer {
		if s == nil || !sure {
			return nil, nil, sure
		}
		b.spend(len(s.relations))
		for _, r := range s.relations {
			if n.Qualifier == "" || strings.EqualFold(r.name, n.Qualifier) {
				if c := b.find(r.columns, n.Name); c != nil {
					return r, c, true
				}
				sure = sure && r.columns != nil
			}
		}
		if c := b.find(s.results, n.Name); c != nil && n.Qualifier == "" && sure {
			return &relation{}, c, true
		}
	}
}

// keywordTypes are those of the words that are values, unless a column has their name.
var keywordTypes = map[string]types.OID{
	"true": types.Bool, "false": types.Bool, "current_date": types.Date,
	"current_timestamp": types.Timestamptz, "rowid": types.Int8,
}

// eachColumns are those of json_each, which would take the place of others with their names.
var eachColumns = syntax.NewKeywords("key value type atom id parent fullkey path json root")

func (b *binder) column(n *syntax.Name) value {
	r, c, sure := b.resolve(n)
	switch {
	case c == nil:
		return b.word(n, sure)
	case c.sql != "":
		b.Replace(n, c.sql)
	case n.Qualifier == "" && r.name != "" && b.sets > 0 && eachColumns.Has(n.Name):
		b.Replace(n, r.reference(*c))
	default:
		b.quoteReserved(n)
	}
	return value{Type: c.Type, name: c.name, column: true, required: c.required && !r.optional,
		width: c.width, enum: c.enum}
}

// word binds a name that is not that of a known column.
func (b *binder) word(n *syntax.Name, sure bool) value {
	word := strings.ToLower(n.Name)
	if oid, ok := keywordTypes[word]; ok && !n.Quoted {
		if oid == types.Date && b.zoneOf(zoned, date) != nil && b.forPostgreSQL() {
			b.Replace(n, b.local(word))
			return value{Type: date, name: word, neutral: true}
		}
		return value{Type: b.shared(oid), neutral: true}
	}
	if sure && n.Qualifier == "" {
		if constant, ok := b.Constants[word]; ok && word != "version" && !n.Quoted {
			b.Replace(n, syntax.QuoteText(constant))
			return value{Type: text, name: word}
		}
		if word == "localtimestamp" {
			b.Replace(n, b.local(Now))
			return value{Type: timestamp, name: word}
		}
	}
	return value{name: n.Name, column: true}
}

// quoteReserved quotes a name that is one in PostgreSQL only.
func (b *binder) quoteReserved(n *syntax.Name) {
	if n != nil && !n.Quoted && syntax.Reserved(n.Name) {
		b.Replace(syntax.Span{From: n.To - 1, To: n.To}, syntax.QuoteName(n.Name))
	}
}

// reference writes a column of the relation.
func (r *relation) reference(c column) string {
	switch {
	case c.sql != "":
		return c.sql
	case r.name == "":
		return syntax.QuoteName(c.name)
	}
	return syntax.QuoteName(r.name) + "." + syntax.QuoteName(c.name)
}
