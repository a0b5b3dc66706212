package sql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

var errStale = web.Refusal(storage.KindExists, "sql.edit-stale")

// The values of the field "do". Every action but doCancel and doAsk also saves what was typed into the open cell.
const (
	doInsert  = "insert"
	doDiscard = "discard" // the new row
	doCancel  = "cancel"  // the edit
	doNull    = "null"
	doAsk     = "ask" // whether to delete the row
	doDelete  = "delete"
)

// editRow handles the form of the grid. It stores the edit and the new row that the form asks for, both or neither,
// and shows the query in its URL. A form that is refused, or needs a confirmation, is shown again.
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

	row := &rowChange{execution: e, table: e.schema.named(r.PostFormValue("table")), form: r.PostForm, decimalMark: v.T("number.point")}
	confirmed, _ := url.ParseQuery(row.form.Get("commit")) // what is invalid confirms nothing
	maps.Copy(row.form, confirmed)

	pending, refusal := row.store(ctx)
	state := row.unchanged()
	if refusal == nil && pending == nil && row.form.Get("do") != doAsk {
		if state = row.next(); state.newRow == nil {
			http.Redirect(w, r, state.url(e.query), http.StatusSeeOther)
			return nil
		}
	}

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return cmp.Or(consoleProblem(refusal), err)
	}

	p.editing, p.Change = state, pending
	if pending != nil {
		p.status = http.StatusConflict
	}
	if refusal != nil {
		p.refuse(v, refusal, row.inserting)
		if rule := row.brokenRule(ctx, refusal); rule != "" {
			p.Refusal += ". " + v.T("sql.check-rule", rule)
		}
	}
	return c.showResult(ctx, w, r, v, e, p)
}

// refuse says why the edit or the new row was not stored.
func (p *page) refuse(v *web.Visit, refusal error, ofNewRow bool) {
	summary, detail := v.Wrong(refusal)
	if _, isSQL := errors.AsType[*storage.SQLError](refusal); isSQL {
		summary, detail = v.T("sql.edit-refused"), refusal.Error()
	}

	p.Refusal = summary + " " + detail
	p.status = web.StatusOf(consoleProblem(refusal))
	p.editing.rowRefused = ofNewRow
	p.editing.conflict = !ofNewRow && errors.Is(refusal, errStale)
}

// rowChange turns a form into statements. Names come from the schema, and values are bound.
type rowChange struct {
	*execution
	table       *table
	form        url.Values
	decimalMark string

	inserting     bool   // the edit, if any, has succeeded
	edited, added string // the names that the rows have afterwards

	// These belong to the statement that is being built.
	values parameters
	doubts []field // the columns whose new text may be misread
	err    error
}

// unchanged returns the state that shows the form again.
func (c *rowChange) unchanged() editing {
	s := editing{place: c.form.Get("place"), copied: c.form.Get("copied"), kept: c.form.Get(keyKept),
		newRow: c.form, decimalMark: c.decimalMark}
	if s.place != "" || c.form.Has("column") {
		s.edit = c.form
	}
	return s
}

// next returns the state after the form is stored.
func (c *rowChange) next() editing {
	s := c.unchanged()
	former := rowOf(s.place)
	s.place, s.edit = c.form.Get(keyEdit), nil
	s.copied, s.added = cmp.Or(c.form.Get(keyCopy), s.copied), c.added

	do := c.form.Get("do")
	if do == doInsert || do == doDiscard {
		s.copied = ""
	}
	if do == doInsert || do == doDiscard || !c.hasNewRow() {
		s.newRow = nil
	}

	for _, name := range []*string{&s.place, &s.copied, &s.kept} { // an edit may change the name of its row
		if c.edited != "" && rowOf(*name) == former {
			*name = c.edited + strings.TrimPrefix(*name, former)
		}
	}
	if do == doDelete || do == doInsert {
		s.kept = ""
	}
	return s
}

// hasNewRow reports whether anything was typed into the new row.
func (c *rowChange) hasNewRow() bool {
	for name := range c.form {
		if strings.HasPrefix(name, valuePrefix) && isEdited(c.form, name) {
			return true
		}
	}
	return false
}

// editsCell reports whether the form changes or deletes the row of its open cell. Leaving a cell stores only what was
// typed, so that a NULL does not become an empty text.
func (c *rowChange) editsCell() bool {
	switch do := c.form.Get("do"); {
	case !c.form.Has("column"), do == doCancel, do == doAsk:
		return false
	case do == doInsert, do == doDiscard, c.form.Has(keyEdit), c.form.Has(keyCopy):
		return isEdited(c.form, "value")
	}
	return true
}

// store commits what the form asks for. If that needs a confirmation, it returns the preview instead.
func (c *rowChange) store(ctx context.Context) (*change, error) {
	if !c.editsCell() && c.form.Get("do") != doInsert {
		return nil, nil
	}

	done, err := c.transact(ctx, c.apply, c.accepts)
	if err != nil || done.committed {
		return nil, err
	}

	again := url.Values{keyEffects: {done.Digest()}}
	for _, button := range []string{"do", keyEdit, keyCopy} {
		if c.form.Has(button) {
			again.Set(button, c.form.Get(button))
		}
	}
	done.Again, done.Differs = again.Encode(), c.form.Has(keyEffects)
	return done, nil
}

func (c *rowChange) apply(ctx context.Context, done *change) (err error) {
	if c.table == nil {
		return errStale
	}

	if c.editsCell() {
		if c.edited, err = c.changeOneRow(ctx, done, c.updateOrDelete); err != nil {
			return err
		}
	}
	if c.inserting = c.form.Get("do") == doInsert; c.inserting {
		c.added, err = c.changeOneRow(ctx, done, c.insert)
	}
	return err
}

// changeOneRow runs the statement that build returns, and fails unless that changes exactly one row. It returns the
// name of that row.
func (c *rowChange) changeOneRow(ctx context.Context, done *change, build func(context.Context) string) (string, error) {
	c.values, c.doubts = parameters{}, nil
	sql := build(ctx) + " RETURNING " + c.allColumns(c.table)
	if c.err != nil {
		return "", c.err
	}
	for _, f := range c.doubts {
		if err := c.checkForColumn(ctx, c.table, f.Name, f.Value); err != nil {
			return "", err
		}
	}

	returned := &pageSink{limit: 1, memory: c.memory}
	out, _, err := c.session.Run(ctx, storage.SQLStatement{SQL: sql, Named: c.values}, returned)
	done.Rows += out.Changed
	rows := c.nameRows(c.table, returned)

	switch checks := c.form.Get("do") == doDelete && c.form.Has("seen"); {
	case out.Changed > 1, returned.more:
		return "", web.Refusal(storage.KindInvalid, "sql.edit-ambiguous")
	case err != nil:
		return "", err
	case len(rows) == 0, checks && digest(rows[0].values...) != c.form.Get("seen"):
		return "", errStale
	}
	return rows[0].name, nil
}

// accepts reports whether a change is confirmed, or needs no confirmation. A change needs one if it
// sends mail or reaches other rows.
func (c *rowChange) accepts(done *change) bool {
	if c.form.Has(keyEffects) {
		return done.confirmedBy(c.form)
	}
	return done.Messages == 0 && !done.spreads(c.table.Name)
}

func (c *rowChange) tableName() string { return namespace.Spell(syntax.QuoteName(c.table.Name)) }

// updateOrDelete returns the statement for the open cell, and adds its parameters to c.values. It is valid only if c.err
// is nil afterwards.
func (c *rowChange) updateOrDelete(ctx context.Context) string {
	where := c.where(ctx, c.form.Get("match"), c.form.Get("place"), c.form.Get("column"))
	if c.form.Get("do") == doDelete {
		return "DELETE FROM " + c.tableName() + where
	}

	target := c.column(c.form.Get("column"))
	value := "NULL"
	if c.form.Get("do") != doNull && c.err == nil {
		value = c.value(target, "value")
	}
	return "UPDATE " + c.tableName() + " SET " + syntax.QuoteName(target.Name) + " = " + value + where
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
func (c *rowChange) value(target column, name string) string {
	kind := c.form.Get(kindPrefix + name)
	text := decodeInput(kind, c.form.Get(name))
	switch {
	case c.form.Has(nullPrefix + name):
		return "NULL"
	case c.form.Has(shownPrefix+name) && !isEdited(c.form, name):
		return syntax.QuoteName(target.Name)
	case text == "" && !isText(kind):
		return "NULL"
	case target.Type == "" || strings.EqualFold(target.Type, "ANY"):
		return c.values.bind(argumentOf(text))
	case kind == asJSON && !json.Valid([]byte(text)):
		c.err = web.Refusal(storage.KindInvalid, "sql.edit-json", target.Name)
	case target.takesNumbers():
		number, err := c.number(target, name, text)
		text, c.err = number, cmp.Or(c.err, err)
	case c.mayMisread(text):
		c.doubts = append(c.doubts, field{target.Name, text})
	}
	return c.values.bind(text)
}

func isText(kind string) bool { return kind == "" || kind == asText || kind == asLines }

// takesDefault reports whether a field of a new row is empty, and so gets its default. In a duplicate
// only emptied text does: unchanged fields get the original's values, and emptied pickers NULL.
func (c *rowChange) takesDefault(field string) bool {
	shown := shownPrefix + field
	if c.form.Get(field) != "" || c.form.Has(nullPrefix+field) {
		return false
	}
	return !c.form.Has(shown) || c.form.Get(shown) != "" && isText(c.form.Get(kindPrefix+field))
}

// insert is like [rowChange.updateOrDelete] for the new row.
func (c *rowChange) insert(ctx context.Context) string {
	var names, values []string
	for _, target := range c.table.Columns {
		switch field := valuePrefix + target.Name; {
		case !c.takesDefault(field):
			names = append(names, syntax.QuoteName(target.Name))
			values = append(values, c.value(target, field))
		case target.needsValue():
			c.err = cmp.Or(c.err, web.Refusal(storage.KindInvalid, "sql.edit-required", target.Name))
		}
	}

	if names == nil {
		return "INSERT INTO " + c.tableName() + " DEFAULT VALUES"
	}

	head := "INSERT INTO " + c.tableName() + " (" + strings.Join(names, ", ") + ")"
	row := strings.Join(values, ", ")
	if c.form.Has("original") {
		return head + " SELECT " + row + " FROM " + c.tableName() + c.where(ctx, c.form.Get("original"), c.form.Get("copied"), "")
	}
	return head + " VALUES (" + row + ")"
}

// where is like [rowChange.whereShown]. A failure sets c.err.
func (c *rowChange) where(ctx context.Context, match, place, edited string) string {
	where, err := c.whereShown(ctx, match, place, edited, c.values)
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
