package catalog

import (
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

// object identifies a row of a catalogue relation.
type object struct {
	relation string
	oid      int64
}

// depend records that an object needs another. pg_dump orders its output by these records.
func (c *catalog) depend(o, on object) {
	if on.oid != 0 && on != o {
		c.add("pg_depend", Row{"classid": relations()[o.relation].oid, "objid": o.oid,
			"refclassid": relations()[on.relation].oid, "refobjid": on.oid, "deptype": "n"})
	}
}

// mention is SQL in the definition of an object.
type mention struct {
	by  object
	sql string
	// keys makes it depend on the primary keys of the tables too.
	keys bool
}

// mention notes that an object depends on all that sql names. The names are resolved when every
// object is known.
func (c *catalog) mention(by object, sql string) {
	c.mentions = append(c.mentions, mention{by: by, sql: sql})
}

func (c *catalog) addDependencies() {
	for _, m := range c.mentions {
		seen := map[object]bool{}
		for _, on := range c.named(syntax.Tokens(m.sql)) {
			if !seen[on] {
				seen[on] = true
				c.depend(m.by, on)
				if m.keys {
					c.depend(m.by, object{"pg_constraint", c.primaryKeys[on.oid]})
				}
			}
		}
	}
}

// reliesOnKey reports whether a query returns a column that is not in its GROUP BY. That is valid
// only once the primary key of the column's table exists.
func reliesOnKey(query string) bool {
	tree, err := syntax.ParsePostgreSQL(query)
	if err != nil {
		return false
	}
	q, _ := tree.Root.(*syntax.Query)
	return q != nil && hasUngrouped(q)
}

func hasUngrouped(q *syntax.Query) bool {
	for _, t := range q.With {
		if t.Query != nil && hasUngrouped(t.Query) {
			return true
		}
	}
	return slices.ContainsFunc(q.Terms, func(term syntax.Node) bool {
		s, ok := term.(*syntax.Select)
		return ok && (returnsUngrouped(s) || slices.ContainsFunc(s.Sources, func(from *syntax.Source) bool {
			sub, ok := from.Table.(*syntax.Subquery)
			return ok && hasUngrouped(sub.Query)
		}))
	})
}

func returnsUngrouped(s *syntax.Select) bool {
	grouped := map[string]bool{}
	for _, key := range s.Groups {
		switch key := key.(type) {
		case *syntax.Name:
			grouped[key.Name] = true
		case *syntax.Literal:
			grouped[key.Text] = true
		}
	}
	for i, item := range s.Items {
		name, ok := item.X.(*syntax.Name)
		if ok && len(grouped) > 0 && !grouped[name.Name] && !grouped[strconv.Itoa(i+1)] &&
			(item.Alias == nil || !grouped[item.Alias.Name]) {
			return true
		}
	}
	return false
}

var endsFrom = syntax.NewKeywords(`SELECT WHERE GROUP HAVING WINDOW ORDER LIMIT OFFSET UNION EXCEPT
	INTERSECT VALUES`)

// named returns the relations, sequences, types and functions that the tokens of a query or an
// expression name. An object that does not exist has the OID 0.
func (c *catalog) named(tokens []syntax.Token) (found []object) {
	inFrom := []bool{false} // for each open parenthesis
	var last syntax.Token
	for i, t := range tokens {
		top := &inFrom[len(inFrom)-1]
		source := *top && (last.Is("FROM") || last.Is("JOIN") || last.Is(",") || last.Is("("))
		calls := i+1 < len(tokens) && tokens[i+1].Is("(")
		name := t.Value()
		if c.exact && t.Kind != syntax.String {
			name = c.path.Stored(namespace.At(tokens, i))
		}
		switch {
		case t.Is("ONLY"), i+1 < len(tokens) && tokens[i+1].Is("."), t.Is("."):
			continue
		case t.Is("("):
			inFrom = append(inFrom, source)
		case t.Is(")") && len(inFrom) > 1:
			inFrom = inFrom[:len(inFrom)-1]
		case t.Is("FROM") && !last.Is("DISTINCT"):
			*top = true
		case t.Kind == syntax.Word && endsFrom.Has(name):
			*top = false
		case t.Kind == syntax.String && i > 1 && tokens[i-2].Is("nextval"):
			found = append(found, object{"pg_class", c.find("class", c.path.Stored(namespace.Parse(name)))})
		case t.Kind != syntax.Word && t.Kind != syntax.Quoted:
		case calls:
			for _, oid := range c.functions[strings.ToLower(name)] {
				found = append(found, object{"pg_proc", oid})
			}
		case source:
			found = append(found, object{"pg_class", c.find("class", name)})
		case last.Is("::"), last.Is("AS"):
			found = append(found, object{"pg_type", c.find("type", name)})
		}
		last = t
	}
	return found
}
