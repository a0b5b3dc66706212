package schema

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Marks in a CREATE TABLE statement record properties that SQLite cannot express.
const (
	// StrictMark begins the body of a table that is [Table.Strict].
	StrictMark = "/* PostgreSQL */"
	// SerialMark and IdentityMark, followed by the type, name the NOT NULL constraint of a serial
	// or identity column.
	SerialMark   = "serial:"
	IdentityMark = "identity:"
	// EnumMark, followed by the type, names the CHECK constraint of an enum column.
	EnumMark = "enum:"
)

// Table is a table or a view.
type Table struct {
	Object
	Strict      bool // it was defined in PostgreSQL's dialect, and has PostgreSQL's types
	Exact       bool // it is in a database of the dialect postgresql; see [types.Type.Exact]
	Opaque      bool // only its columns are known
	Columns     []*Column
	Constraints []*Constraint // with the clauses of the columns
	Options     string
	Dependents  []Object // indexes and triggers
	Info
	unsampled bool
}

// Column is a column of a table.
type Column struct {
	Name     string
	Declared string
	Type     types.Type
	Hidden   bool
	Width    *Width // for an INT in a SQLite-style table; otherwise nil
	ColumnInfo
}

// Constraint is a table constraint or a column clause.
type Constraint struct {
	syntax.Constraint
	Owner *Column // the column that declares it; nil for a table constraint
	Named bool    // the definition includes its name
	SQL   string  // without the name
	Expr  string  // of CHECK, DEFAULT and AS
	ConstraintInfo
}

// Define gives the table the columns and constraints of a CREATE TABLE.
func (t *Table) Define(d *syntax.Table, tree *syntax.Tree) {
	t.Options = tree.Text(d.Options)
	for _, c := range d.Columns {
		t.AddColumn(c, tree)
	}
	for _, c := range d.Constraints {
		t.AddConstraint(c, nil, tree)
	}
}

// AddColumn adds a column with its clauses.
func (t *Table) AddColumn(d *syntax.Column, tree *syntax.Tree) *Column {
	c := &Column{Name: d.Name.Name}
	t.Columns = append(t.Columns, c)
	t.Declare(c, d.Type.Name)
	for _, clause := range d.Constraints {
		if tree.Text(clause) != "COLLATE "+c.Type.Collation() { // that is a part of the type
			t.AddConstraint(clause, c, tree)
		}
	}
	if mark := t.Counter(c); mark != nil && t.Strict {
		_, name, _ := strings.Cut(mark.Name, ":")
		c.Type = types.Named(name)
		if t.Exact {
			c.Type = c.Type.Exact()
		}
	}
	return c
}

// Declare gives a column its type.
func (t *Table) Declare(c *Column, name string) {
	c.Declared, c.Type = name, types.Named(name)
	if !t.Strict || !c.Type.Known() {
		c.Type = types.Declared(name)
	}
	if t.Exact {
		c.Type = cmp.Or(types.NamedExactly(name), c.Type.Exact())
	}
}

var suffixes = map[syntax.ConstraintKind]string{
	syntax.PrimaryKey: "pkey", syntax.Unique: "key", syntax.ForeignKey: "fkey",
	syntax.Check: "check",
}

// AddConstraint adds a constraint. An unnamed one gets the name that PostgreSQL would give it.
func (t *Table) AddConstraint(d *syntax.Constraint, owner *Column, tree *syntax.Tree) *Constraint {
	c := &Constraint{Constraint: *d, Owner: owner, Named: d.Name != "", SQL: tree.Text(d)}
	if d.X != nil {
		c.Expr = tree.Text(d.X)
	}
	if c.Kind == syntax.Check {
		c.Columns = t.Mentioned(c.Expr)
	}
	if suffix := suffixes[c.Kind]; suffix != "" && !c.Named {
		if c.Kind != syntax.PrimaryKey && (c.Kind != syntax.Check || len(c.Columns) == 1) {
			suffix = prefixed(strings.Join(c.Columns, "_"), suffix)
		}
		c.Name, c.Named = t.freeName(prefixed(t.Name, suffix)), t.Strict
	}
	t.Constraints = append(t.Constraints, c)
	return c
}

// prefixed cuts a name to PostgreSQL's length, since thousands of constraints may repeat it.
func prefixed(name, suffix string) string { return fmt.Sprintf("%.63s_%s", name, suffix) }

func (t *Table) freeName(name string) string {
	taken := 0
	for _, c := range t.Constraints {
		if number, ok := strings.CutPrefix(c.Name, name); ok {
			if n, err := strconv.Atoi("0" + number); err == nil {
				taken = max(taken, n+1)
			}
		}
	}
	if taken == 0 {
		return name
	}
	return name + strconv.Itoa(taken)
}

// Mentioned returns the columns that an expression names.
func (t *Table) Mentioned(sql string) (names []string) {
	words, tokens := map[string]bool{}, append(syntax.Tokens(sql), syntax.Token{})
	for i, token := range tokens {
		if token.Kind == syntax.Quoted || token.Kind == syntax.Word && !tokens[i+1].Is("(") {
			words[strings.ToLower(token.Value())] = true
		}
	}
	for _, c := range t.Columns {
		if words[strings.ToLower(c.Name)] {
			names = append(names, c.Name)
		}
	}
	return names
}

func find[T any](list []*T, is func(*T) bool) *T {
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i]
	}
	return nil
}

// Column returns the named column, or nil.
func (t *Table) Column(name string) *Column {
	return find(t.Columns, func(c *Column) bool {
		return c.Name == name || strings.EqualFold(c.Name, name) && folded(c.Name) == folded(name)
	})
}

// Constraint returns the named constraint, or nil.
func (t *Table) Constraint(name string) *Constraint {
	return find(t.Constraints, func(c *Constraint) bool { return strings.EqualFold(c.Name, name) })
}

// Clause returns a column's clause of the given kind, or nil.
func (t *Table) Clause(of *Column, kind syntax.ConstraintKind) *Constraint {
	return find(t.Constraints, func(c *Constraint) bool { return c.Owner == of && c.Kind == kind })
}

// Marked returns the clause of a column that has a mark, or nil.
func (t *Table) Marked(of *Column, mark string) *Constraint {
	return find(t.Constraints, func(c *Constraint) bool {
		return c.Owner == of && strings.HasPrefix(c.Name, mark)
	})
}

// Counter returns the mark of a serial or identity column, or nil.
func (t *Table) Counter(of *Column) *Constraint {
	if mark := t.Marked(of, SerialMark); mark != nil {
		return mark
	}
	return t.Marked(of, IdentityMark)
}

// PrimaryKey returns the primary key constraint, or nil.
func (t *Table) PrimaryKey() *Constraint {
	return find(t.Constraints, func(c *Constraint) bool { return c.Kind == syntax.PrimaryKey })
}

// Key returns the column that alone is the primary key, or nil.
func (t *Table) Key() *Column {
	if key := t.PrimaryKey(); key != nil && len(key.Columns) == 1 {
		return t.Column(key.Columns[0])
	}
	return nil
}

// Required reports whether a column is NOT NULL or part of the primary key.
func (t *Table) Required(c *Column) bool {
	return t.Clause(c, syntax.NotNull) != nil || t.PrimaryKey().Covers(c.Name)
}

// Stored returns the columns that an INSERT can set.
func (t *Table) Stored() []*Column {
	return slices.DeleteFunc(slices.Clone(t.Columns), func(c *Column) bool {
		return c.Hidden || t.Clause(c, syntax.Generated) != nil
	})
}

// Covers reports whether the constraint includes the column.
func (c *Constraint) Covers(column string) bool {
	return c != nil && slices.ContainsFunc(c.Columns, func(name string) bool {
		return strings.EqualFold(name, column)
	})
}

func (t *Table) indexes(text string) bool {
	return slices.ContainsFunc(t.Dependents, func(o Object) bool {
		return o.Kind == "index" && strings.Contains(o.SQL, text)
	})
}

// Create returns the table's CREATE TABLE statement.
func (t *Table) Create() string {
	var lines []string
	for _, c := range t.Columns {
		lines = append(withDropped(lines, c.Position-1), t.ColumnSQL(c))
	}
	lines = withDropped(lines, t.Slots)
	mark := ""
	if t.Strict {
		mark = " " + StrictMark + t.infoComment()
	}
	body := strings.Join(append(lines, t.clauses(nil)...), ",\n  ")
	return strings.TrimSpace("CREATE TABLE " + syntax.Identifier(t.Name) + " (" + mark + "\n  " +
		body + "\n) " + t.Options)
}

// ColumnSQL returns the definition of a column.
func (t *Table) ColumnSQL(c *Column) string {
	declared := c.Declared
	if t.Exact {
		declared = cmp.Or(c.Type.Declaration(), declared)
	}
	if !plainType.MatchString(declared) {
		declared = syntax.QuoteName(declared)
	}
	if collation := c.Type.Collation(); collation != "" {
		declared += " COLLATE " + collation
	}
	return strings.Join(append([]string{syntax.Identifier(c.Name), declared}, t.clauses(c)...), " ")
}

// plainType matches the type names that SQLite accepts without quotes.
var plainType = regexp.MustCompile(`^[\w ]*(\([\d,]+\))?$`)

func (t *Table) clauses(of *Column) (written []string) {
	for _, c := range t.Constraints {
		if c.Owner == of && c.Named {
			written = append(written, "CONSTRAINT "+syntax.Identifier(c.Name)+" "+c.SQL)
		} else if c.Owner == of {
			written = append(written, c.SQL)
		}
	}
	return written
}
