package sql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

var errStale = web.Refusal(storage.KindExists, "sql.edit-stale")

// editRow inserts, updates or deletes one row, and redirects to the query in its URL. If the change
// is refused or needs a confirmation, it shows that query with the reason.
func (c *Console) editRow(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()

	e, err := c.newExecution(ctx, v, parseQuery(r.PathValue("database"), r.URL.Query()))
	if err != nil {
		return err
	}
	defer e.close()

	if e.schema, err = readSchema(ctx, e.session); err != nil {
		return consoleError(err)
	}

	row := rowChange{execution: e, table: e.schema.named(r.PostFormValue("table")), values: parameters{}}
	row.form = r.PostForm

	done, refusal := e.transact(ctx, row.apply, row.accepts)
	if refusal == nil && done.committed {
		http.Redirect(w, r, e.url(), http.StatusSeeOther)
		return nil
	}

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return cmp.Or(consoleProblem(refusal), err)
	}
	if refusal == nil {
		p.Change = row.preview(done)
		p.status = http.StatusConflict
		return c.showResult(ctx, w, r, v, e, p)
	}

	p.status = web.StatusOf(consoleProblem(refusal))
	p.editing = editing{place: row.form.Get("place"), inserts: row.form.Get("do") == "insert", draft: row.form,
		conflict: errors.Is(refusal, errStale)}

	summary, detail := v.Wrong(refusal)
	if _, isSQL := errors.AsType[*storage.SQLError](refusal); isSQL {
		summary, detail = v.T("sql.edit-refused"), refusal.Error()
	}

	p.Refusal = summary + " " + detail
	return c.showResult(ctx, w, r, v, e, p)
}

// rowChange turns a form into a statement. Names come from the schema, and values are bound.
type rowChange struct {
	*execution
	table  *table
	form   url.Values
	values parameters
	doubts []field // the columns whose new text may be misread
	err    error
}

// apply runs the statement, and fails unless that changes exactly one row.
func (c *rowChange) apply(ctx context.Context, done *change) error {
	if c.table == nil {
		return errStale
	}

	sql := c.sql()
	if c.err != nil {
		return c.err
	}
	for _, f := range c.doubts {
		if err := c.checkForColumn(ctx, c.table, f.Name, f.Value); err != nil {
			return err
		}
	}

	deleted := &pageSink{limit: PageRows, memory: c.memory}
	out, _, err := c.session.Run(ctx, storage.SQLStatement{SQL: sql, Named: c.values}, deleted)
	done.Rows = out.Changed

	switch {
	case out.Changed > 1, deleted.more:
		return web.Refusal(storage.KindInvalid, "sql.edit-ambiguous")
	case err != nil:
		return err
	case out.Changed == 0, deleted.rows != nil && c.form.Has("seen") && digest(deleted.rows[0]...) != c.form.Get("seen"):
		return errStale
	}
	return nil
}

// accepts reports whether a change is confirmed, or needs no confirmation. A change needs one if it
// sends mail or reaches other rows.
func (c *rowChange) accepts(done *change) bool {
	if c.form.Has(keyEffects) {
		return done.confirmedBy(c.form)
	}
	return done.Messages == 0 && !done.spreads(c.table.Name)
}

// preview adds the form that confirms a change.
func (c *rowChange) preview(done *change) *change {
	done.Action = c.Editing()
	done.Differs = c.form.Has(keyEffects)
	for name := range c.form {
		if name != keyEffects {
			done.Fields = append(done.Fields, field{name, c.form.Get(name)})
		}
	}
	return done
}

// sql returns the INSERT, DELETE or UPDATE that the form asks for, and adds its parameters to c.values.
// The statement is valid only if c.err is nil afterwards.
func (c *rowChange) sql() string {
	name := namespace.Spell(syntax.QuoteName(c.table.Name))
	do := c.form.Get("do")
	switch do {
	case "insert":
		return "INSERT INTO " + name + c.newRow()
	case "delete":
		return "DELETE FROM " + name + c.where() + " RETURNING *"
	}

	target := c.column(c.form.Get("column"))
	value := "NULL"
	if do != "null" {
		value = c.value(target, "value", shownPrefix+"value")
	}
	return "UPDATE " + name + " SET " + syntax.QuoteName(target.Name) + " = " + value + c.where()
}

// column returns the named column. If the table lacks it, it sets c.err.
func (c *rowChange) column(name string) column {
	if found := c.table.column(name); found != nil {
		return *found
	}
	c.err = errStale
	return column{}
}

// value returns the SQL for the text in a field. If that is still as in the field shown, it is the
// column itself. Invalid JSON or an invalid number sets c.err.
func (c *rowChange) value(target column, name, shown string) string {
	kind := c.form.Get(kindPrefix + name)
	text := decodeInput(kind, c.form.Get(name))
	switch {
	case c.form.Has(nullPrefix + name):
		return "NULL"
	case c.form.Has(shown) && text == decodeInput(kind, c.form.Get(shown)):
		return syntax.QuoteName(target.Name)
	case text == "" && !isText(kind):
		return "NULL"
	case target.Type == "" || strings.EqualFold(target.Type, "ANY"):
		return c.values.bind(argumentOf(text))
	case kind == asJSON && !json.Valid([]byte(text)):
		c.err = web.Refusal(storage.KindInvalid, "sql.edit-json", target.Name)
	case numericType.MatchString(target.Type) && !isFinite(text):
		c.err = web.Refusal(storage.KindInvalid, "sql.edit-number", target.Name)
	case c.mayMisread(text):
		c.doubts = append(c.doubts, field{target.Name, text})
	}
	return c.values.bind(text)
}

func isText(kind string) bool { return kind == "" || kind == asText || kind == asLines }

func isFinite(text string) bool {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	return err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

// takesDefault reports whether a field of a new row is empty, and so gets its default. In a duplicate
// only emptied text does: unchanged fields get the original's values, and emptied pickers NULL.
func (c *rowChange) takesDefault(field, shown string) bool {
	if c.form.Get(field) != "" || c.form.Has(nullPrefix+field) {
		return false
	}
	return !c.form.Has(shown) || c.form.Get(shown) != "" && isText(c.form.Get(kindPrefix+field))
}

// newRow returns the column list and values of an INSERT.
func (c *rowChange) newRow() string {
	var names, values []string
	for _, target := range c.table.Columns {
		field := valuePrefix + target.Name
		shown := shownPrefix + target.Name
		if !c.takesDefault(field, shown) {
			names = append(names, syntax.QuoteName(target.Name))
			values = append(values, c.value(target, field, shown))
		}
	}

	if names == nil {
		return " DEFAULT VALUES"
	}

	columns := " (" + strings.Join(names, ", ") + ")"
	row := strings.Join(values, ", ")
	if c.form.Has("match") {
		return columns + " SELECT " + row + " FROM " + namespace.Spell(syntax.QuoteName(c.table.Name)) + c.where()
	}
	return columns + " VALUES (" + row + ")"
}

// where returns the WHERE clause for the row that the form names. A failure sets c.err.
func (c *rowChange) where() string {
	where, err := c.table.where(c.form.Get("match"), c.values)
	c.err = cmp.Or(err, c.err)
	return where
}

// where returns the WHERE clause for the encoded result of [grid.match].
func (t *table) where(encoded string, values parameters) (string, error) {
	match, err := url.ParseQuery(encoded)
	if err != nil || len(match) == 0 {
		return "", errStale
	}

	var all []string
	for name := range match {
		c := t.column(name)
		if c == nil {
			return "", errStale
		}
		all = append(all, equals(withEquality(syntax.QuoteName(c.Name), c.Type), decodeValue(match.Get(name)), values))
	}

	return " WHERE " + strings.Join(all, " AND "), nil
}
