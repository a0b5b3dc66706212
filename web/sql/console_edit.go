package sql

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

const (
	keyEdit     = "_edit"  // the cell being edited, as ROW-COLUMN on the page
	valuePrefix = "value." // prefix of a new row's form fields
)

var (
	plainSelect = regexp.MustCompile(
		`(?is)^\s*SELECT\s+\*\s+FROM\s+(\w+|"[^"]+")(\s+(WHERE|ORDER|LIMIT)\s.*)?$`)
	compound    = regexp.MustCompile(`(?i)\b(UNION|GROUP)\b`)
	numericType = regexp.MustCompile(`(?i)^((BIG|SMALL)?INT(EGER)?|REAL|FLOAT|DOUBLE)\b`)
)

// editor is the form in a cell.
type editor struct {
	Column, Value string
	Lines         bool // the value has several lines
	Nullable      bool
	Match         string // the row's key and the value that was shown, encoded as a URL's query
}

// source returns the table whose rows the statement selects unchanged, or nil.
func (a *execution) source() *table {
	found := plainSelect.FindStringSubmatch(a.one)
	if found == nil || compound.MatchString(found[2]) {
		return nil
	}
	if t := a.schema.named(strings.Trim(found[1], `"`)); t != nil && t.Kind == "table" {
		return t
	}
	return nil
}

// offerEditing marks the cells that can be edited in write mode, and opens one of them.
func (a *execution) offerEditing(g *grid, open string) {
	if g.Source = a.source(); g.Source == nil || !a.Write {
		return
	}
	for r, row := range g.values {
		for i, value := range row {
			c := g.Source.column(g.Columns[i].Name)
			if c == nil || c.Generated || !editable(value) {
				continue
			}
			at := &g.Rows[r][i]
			if at.Place = fmt.Sprintf("%d-%d", r, i); at.Place == open {
				text := strings.TrimPrefix(pick(value), textPrefix)
				if value == nil {
					text = ""
				}
				at.Editor = &editor{Column: c.Name, Value: text, Nullable: !c.NotNull && c.Key == 0,
					Lines: strings.ContainsAny(text, "\r\n"), Match: g.match(row, c).Encode()}
			}
		}
	}
}

// editable reports whether a value survives a round trip through a form.
func editable(v storage.SQLValue) bool {
	_, blob := v.([]byte)
	s := text(v)
	return !blob && len(s) <= moreText && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}

// match identifies a row by its primary key, or by all its values if it has none.
func (g *grid) match(row []storage.SQLValue, edited *column) url.Values {
	all, key, keyed := url.Values{}, url.Values{}, false
	for i, h := range g.Columns {
		if c := g.Source.column(h.Name); c != nil && editable(row[i]) {
			all.Set(c.Name, pick(row[i]))
			if keyed = keyed || c.Key > 0; c.Key > 0 || c == edited {
				key.Set(c.Name, pick(row[i]))
			}
		}
	}
	if keyed {
		return key
	}
	return all
}

// editRow inserts, updates or deletes one row, and redirects to the query in its URL.
func (c *Console) editRow(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()
	a, err := c.ask(ctx, v, parseQuery(r.PathValue("database"), r.URL.Query()))
	if err != nil {
		return err
	}
	defer a.close()
	if a.schema, err = readSchema(ctx, a.session); err != nil {
		return consoleError(err)
	}
	t := a.schema.named(r.PostFormValue("table"))
	change := rowChange{table: t, form: r.PostForm, values: map[string]storage.SQLValue{}}
	st, err := change.statement()
	if err == nil {
		err = changeOneRow(ctx, a.session, st)
	}
	if err == nil {
		http.Redirect(w, r, a.url(), http.StatusSeeOther)
	}
	return consoleProblem(err)
}

// changeOneRow commits only if exactly one row changed.
func changeOneRow(ctx context.Context, session storage.SQLSession, st storage.SQLStatement) error {
	if err := each(ctx, session, "BEGIN", ignore); err != nil {
		return err
	}
	switch out, _, err := session.Run(ctx, st, rowFunc(ignore)); {
	case err != nil:
		return err
	case out.Changed == 0:
		return errStale
	case out.Changed > 1:
		return web.Refusal(storage.KindInvalid, "sql.edit-ambiguous")
	}
	return each(ctx, session, "COMMIT", ignore)
}

var errStale = web.Refusal(storage.KindExists, "sql.edit-stale")

// rowChange turns a form into a statement. Names come from the schema, and values are bound.
type rowChange struct {
	table  *table
	form   url.Values
	values map[string]storage.SQLValue
	err    error
}

func (c *rowChange) statement() (storage.SQLStatement, error) {
	st := storage.SQLStatement{Named: c.values}
	if c.table == nil {
		return st, errStale
	}
	name := syntax.QuoteName(c.table.Name)
	switch do := c.form.Get("do"); do {
	case "insert":
		st.SQL = "INSERT INTO " + name + c.newRow()
	case "delete":
		st.SQL = "DELETE FROM " + name + c.where()
	default:
		target, value := c.column(c.form.Get("column")), "NULL"
		if do != "null" {
			value = c.typed(target, c.form.Get("value"))
		}
		st.SQL = "UPDATE " + name + " SET " + syntax.QuoteName(target.Name) + " = " + value + c.where()
	}
	return st, c.err
}

func (c *rowChange) column(name string) column {
	if found := c.table.column(name); found != nil {
		return *found
	}
	c.err = errStale
	return column{}
}

// bind adds value as a parameter and returns its placeholder.
func (c *rowChange) bind(value storage.SQLValue) string {
	name := "v" + strconv.Itoa(len(c.values))
	c.values[name] = value
	return ":" + name
}

// typed binds the text entered for a column, whose affinity converts it.
func (c *rowChange) typed(target column, text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n") // browsers send CRLF
	if target.Type == "" || strings.EqualFold(target.Type, "ANY") {
		return c.bind(argumentOf(text))
	}
	if numericType.MatchString(target.Type) {
		n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			c.err = web.Refusal(storage.KindInvalid, "sql.edit-number", target.Name)
		}
	}
	return c.bind(text)
}

// newRow returns the column list and values of an INSERT. Empty fields get their defaults. In a
// duplicate, unchanged fields get the original's values.
func (c *rowChange) newRow() string {
	var names, values []string
	for _, target := range c.table.Columns {
		name, text := syntax.QuoteName(target.Name), c.form.Get(valuePrefix+target.Name)
		if slices.Contains(c.form[shownPrefix+target.Name], text) {
			names, values = append(names, name), append(values, name)
		} else if text != "" {
			names, values = append(names, name), append(values, c.typed(target, text))
		}
	}
	if names == nil {
		return " DEFAULT VALUES"
	}
	columns, row := " ("+strings.Join(names, ", ")+")", strings.Join(values, ", ")
	if c.form.Has("match") {
		return columns + " SELECT " + row + " FROM " + syntax.QuoteName(c.table.Name) + c.where()
	}
	return columns + " VALUES (" + row + ")"
}

func (c *rowChange) where() string {
	match, err := url.ParseQuery(c.form.Get("match"))
	if err != nil || len(match) == 0 {
		c.err = errStale
	}
	var all []string
	for name := range match {
		all = append(all, syntax.QuoteName(c.column(name).Name)+" IS NOT DISTINCT FROM "+c.bind(picked(match.Get(name))))
	}
	return " WHERE " + strings.Join(all, " AND ")
}
