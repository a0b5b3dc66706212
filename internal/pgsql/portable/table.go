package portable

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Database translates the definitions of one schema. Default, Expression and Index return nothing
// for a definition that has no translation; [Database.Check] reports it.
type Database struct {
	schema  *schema.Schema
	untyped map[[2]string]types.Type // by table and column
	views   map[string]*view
	depth   int // of the views that are being translated
}

// New returns a translator for s.
func New(s *schema.Schema) *Database {
	return &Database{schema: s, untyped: map[[2]string]types.Type{}, views: map[string]*view{}}
}

// refuse aborts a translation because of the described feature.
func refuse(format string, args ...any) { pgsql.Abort(unportable{fmt.Errorf(format, args...)}) }

// unportable is the error of [refuse], as opposed to a failure to read the database.
type unportable struct{ error }

// Types returns the PostgreSQL type of each column. It aborts if the database cannot be read.
func (d *Database) Types(t *schema.Table) (all []types.Type) {
	for _, c := range t.Columns {
		all = append(all, d.typeOf(t, c))
	}
	return all
}

// typeOf returns a column's type. Its rigor tells how SQLite computes with it.
func (d *Database) typeOf(t *schema.Table, c *schema.Column) types.Type {
	switch kind := c.Type; {
	case t.Strict && !types.Named(c.Declared).Known(), !kind.Known() && t.Opaque:
		return types.Of(types.Text)
	case kind.Known():
		return kind
	}
	key := [2]string{t.Name, c.Name}
	if !d.untyped[key].Known() {
		// Of mixed values, the lowest storage class decides, so that the others are refused.
		rows := pgsql.Must(d.schema.Read(fmt.Sprintf(`SELECT CASE
			WHEN max(typeof(%[1]s) = 'real') THEN 'float8' WHEN max(typeof(%[1]s) = 'integer') THEN 'int8'
			WHEN max(typeof(%[1]s) = 'text') THEN 'text' WHEN max(typeof(%[1]s) = 'blob') THEN 'bytea'
			ELSE 'text' END FROM %s`, syntax.QuoteName(c.Name), syntax.QuoteName(t.Name))))
		d.untyped[key] = types.Type{OID: types.Named(types.String(rows[0][0])).OID,
			Rigor: types.Lenient}
	}
	return d.untyped[key]
}

// Default returns a column's default, or "".
func (d *Database) Default(t *schema.Table, c *schema.Column, _ string) string {
	clause := t.Clause(c, syntax.Default)
	if clause == nil || strings.EqualFold(clause.Expr, "NULL") {
		return ""
	}
	return d.Expression(t, clause)
}

// Expression returns the expression of a CHECK, a default or a generated column.
func (d *Database) Expression(t *schema.Table, k *schema.Constraint) string {
	sql, _ := d.clause(t, k) // Check reports the error
	return sql
}

func (d *Database) clause(t *schema.Table, k *schema.Constraint) (string, error) {
	if k.Kind == syntax.Check {
		return d.translate(t, k.Expr, types.Of(types.Bool), false)
	}
	if name, ok := k.X.(*syntax.Name); ok && k.Kind == syntax.Default && name.Quoted {
		k = &schema.Constraint{Constraint: k.Constraint, Owner: k.Owner,
			Expr: syntax.QuoteText(name.Name)} // SQLite takes it for a string
	}
	return d.translate(t, k.Expr, d.typeOf(t, k.Owner), k.Kind == syntax.Generated)
}

// translate translates an expression over the columns of t, and converts it to a type if that is
// known. PostgreSQL wants a fixed result for the same row if pure is set.
func (d *Database) translate(t *schema.Table, sql string, to types.Type, pure bool) (
	_ string, err error) {
	defer pgsql.Recover(&err)
	x, q := d.parse("SELECT " + sql)
	x.scope, x.pure = &scope{relations: []*relation{d.relationOf(t)}}, pure
	v := x.expr(q.Terms[0].(*syntax.Select).Items[0].X)
	if v.enum && to.IsText() {
		return v.sql, nil
	}
	return x.convert(v, to).sql, nil
}

// Index returns the SQL of an index's keys, and its definition from USING on.
func (d *Database) Index(t *schema.Table, x schema.Index) (keys []string, definition string) {
	keys, definition, _ = d.index(t, x) // Check reports the error
	return keys, definition
}

func (d *Database) index(t *schema.Table, x schema.Index) (keys []string, _ string, err error) {
	var ordered []string
	for i, key := range x.Keys {
		if c := t.Column(key); c == nil {
			sql, failure := d.translate(t, key, types.Type{}, true)
			key, err = Enclosed(sql), cmp.Or(err, failure)
		} else {
			key = syntax.Identifier(c.Name)
			if c.Type.Is(types.JSON) {
				err = unportable{fmt.Errorf("a key of type json")}
			}
		}
		keys = append(keys, key)
		if x.Descending[i] {
			key += " DESC"
		}
		ordered = append(ordered, key)
	}
	definition := "USING btree (" + strings.Join(ordered, ", ") + ")"
	if x.Where != "" {
		where, failure := d.translate(t, x.Where, types.Of(types.Bool), true)
		definition, err = definition+" WHERE "+where, cmp.Or(err, failure)
	}
	return keys, definition, err
}

// Check returns an error that lists all that PostgreSQL cannot hold of a table's definition, with
// its indexes and triggers.
func (d *Database) Check(t *schema.Table) (err error) {
	defer pgsql.Recover(&err)
	var found []string
	note := func(what string, err error) {
		if _, ours := err.(unportable); ours {
			found = append(found, fmt.Sprintf("%s has %v", what, err))
		} else {
			pgsql.Abort(err)
		}
	}
	if t.Opaque && t.Kind == "table" {
		found = append(found, "it is a virtual table, or has a definition that only SQLite reads")
	}
	for _, k := range t.Constraints {
		if k.Owner != nil {
			note(fmt.Sprintf("column %q", k.Owner.Name), d.checkClause(t, k))
		} else {
			note(fmt.Sprintf("constraint %q", k.Name), d.checkClause(t, k))
		}
	}
	for _, x := range t.Indexes() {
		_, _, err := d.index(t, x)
		note(fmt.Sprintf("index %q", x.Name), err)
	}
	for _, o := range t.Dependents {
		note(fmt.Sprintf("%s %q", o.Kind, o.Name), checkDependent(o))
	}
	if found == nil {
		return nil
	}
	return &pgsql.Error{State: "0A000",
		Message: fmt.Sprintf("PostgreSQL cannot hold table %q: %s", t.Name, strings.Join(found, "; ")),
		Hint:    "change or drop that, or leave the table out with pg_dump --exclude-table"}
}

func (d *Database) checkClause(t *schema.Table, k *schema.Constraint) (err error) {
	defer pgsql.Recover(&err)
	checkWords(k.SQL)
	if k.Kind == syntax.ForeignKey {
		d.checkReference(t, k.Constraint)
	} else if k.X != nil {
		_, err = d.clause(t, k)
	}
	return err
}

func checkDependent(o schema.Object) (err error) {
	defer pgsql.Recover(&err)
	if _, d := o.Definition(); d == nil || d.Index == nil {
		refuse("a definition in SQLite's language")
	}
	checkWords(o.SQL)
	return nil
}

// checkWords refuses collations and conflict clauses that change a result.
func checkWords(sql string) {
	tokens := syntax.Tokens(sql)
	for i := 1; i < len(tokens); i++ {
		switch last, word := tokens[i-1], strings.ToUpper(tokens[i].Value()); {
		case last.Is("COLLATE") && word != "BINARY":
			refuse("COLLATE %s", word)
		case last.Is("CONFLICT") && (word == "IGNORE" || word == "REPLACE"):
			refuse("ON CONFLICT %s", word)
		}
	}
}

// checkReference refuses a foreign key that SQLite accepts and PostgreSQL does not.
func (d *Database) checkReference(t *schema.Table, k syntax.Constraint) {
	parent := pgsql.Must(d.schema.Table(k.Parent))
	if parent == nil {
		refuse("a reference to the missing table %q", k.Parent)
		return
	}
	if key := parent.PrimaryKey(); k.ParentColumns == nil && key != nil {
		k.ParentColumns = key.Columns
	}
	if len(k.ParentColumns) != len(k.Columns) || !slices.ContainsFunc(parent.Indexes(),
		func(x schema.Index) bool {
			key := &schema.Constraint{Constraint: syntax.Constraint{Columns: k.ParentColumns}}
			return x.Unique && x.Where == "" && len(x.Keys) == len(k.Columns) &&
				!slices.ContainsFunc(x.Keys, func(name string) bool { return !key.Covers(name) })
		}) {
		refuse("a reference to columns of %q that are not a unique key", parent.Name)
	}
	for i, name := range k.Columns {
		from, to := d.typeOf(t, t.Column(name)), d.typeOf(parent, parent.Column(k.ParentColumns[i]))
		if !compatible(from, to) || to.IsInteger() && !from.IsInteger() {
			refuse("the type %s, and refers to a column of %q with the type %s", from, parent.Name, to)
		}
	}
}

// CountRowids marks each INTEGER PRIMARY KEY as an identity column, since SQLite generates its
// values. It modifies the tables.
func CountRowids(tables []*schema.Table) {
	for _, t := range tables {
		if c := rowid(t); c != nil && !t.Strict && t.Counter(c) == nil &&
			t.Clause(c, syntax.Default) == nil {
			t.Constraints = append(t.Constraints, &schema.Constraint{Owner: c,
				Constraint: syntax.Constraint{Kind: syntax.NotNull, Name: schema.IdentityMark + "int8"}})
		}
	}
}

// rowid returns the column that is an alias of the rowid, or nil.
func rowid(t *schema.Table) *schema.Column {
	if c := t.Key(); c != nil && strings.EqualFold(c.Declared, "integer") &&
		!strings.Contains(strings.ToUpper(t.Options), "ROWID") {
		return c
	}
	return nil
}

// LastValue returns the number after which a sequence continues, or 0 if it is unused.
func LastValue(s *schema.Schema, q schema.Sequence) (last int64, err error) {
	defer pgsql.Recover(&err)
	read := func(sql string, args ...any) {
		for _, row := range pgsql.Must(s.Read(sql, args...)) {
			last = max(last, types.Int(row[0]))
		}
	}
	if q.Table == "" {
		read("SELECT value + 0 FROM "+schema.NotesTable+" WHERE kind = ? AND name = ?",
			schema.SequenceNote, q.Name)
		return last, nil
	}
	read("SELECT max(" + syntax.QuoteName(q.Column) + ") FROM " + syntax.QuoteName(q.Table))
	if pgsql.Must(s.Table("sqlite_sequence")) != nil {
		read("SELECT seq FROM sqlite_sequence WHERE name = ?", q.Table)
	}
	return last, nil
}
