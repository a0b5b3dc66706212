package sql

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// A cell is named by its place, ROW/COLUMN. ROW is the primary key, encoded as a URL's query, or
// else the digest of the row. So a click finds the row that was shown, wherever it is by now.
const (
	keyEdit     = "_edit"  // the place that is being edited
	keyCopy     = "_copy"  // a place in the row that is being duplicated
	valuePrefix = "value." // prefix of a new row's form fields
)

var numericType = regexp.MustCompile(`(?i)^((BIG|SMALL)?INT(EGER)?|REAL|FLOAT|DOUBLE)\b[^\[]*$`)

// editing says which form of the grid is open.
type editing struct {
	place    string
	inserts  bool       // the form is for a new row, which duplicates that of place, if there is one
	draft    url.Values // what a refused form had
	conflict bool       // it was refused because the row had changed
}

func parseEditing(form url.Values) editing {
	if form.Has(keyCopy) {
		return editing{place: form.Get(keyCopy), inserts: true}
	}
	return editing{place: form.Get(keyEdit)}
}

// editor is the form in a cell.
type editor struct {
	Action, Table string
	Input         input
	Nullable      bool
	Match         string // the row's key and the value that was shown, encoded as a URL's query
	Seen          string // the digest of the row, which a deletion checks
	Problem       string
	Conflict      bool // the cell's present value is shown too
}

var (
	followsWholeTable = anyOf("WHERE ORDER LIMIT")
	combinesRows      = anyOf("UNION INTERSECT EXCEPT GROUP")
)

// wholeTable returns the name of the relation whose rows a statement selects unchanged, or "".
func wholeTable(sql string) string {
	c := syntax.Cursor{Tokens: syntax.Tokens(sql)}
	if !c.Accept("SELECT", "*", "FROM") || slices.ContainsFunc(outerTokens(sql), combinesRows) {
		return ""
	}

	if c.Peek(1).Is(".") {
		c.At += 2
	}
	if c.Done() || c.Peek(1).Kind != syntax.End && !followsWholeTable(c.Peek(1)) {
		return ""
	}
	return namespace.At(c.Tokens, c.At)
}

// source returns the table whose rows the statement selects unchanged, or nil.
func (e *execution) source() *table {
	name := wholeTable(e.firstSQL)
	if name == "" {
		return nil
	}
	if t := e.schema.named(e.schema.path.Stored(name)); t != nil && t.Kind == "table" {
		return t
	}
	return nil
}

// includeOpenRow adds the row that is being edited to a page from which others' changes have moved it.
func (e *execution) includeOpenRow(ctx context.Context, rows *pageSink, place string) error {
	source := e.source()
	if place == "" || source == nil {
		return nil
	}

	name, _, _ := strings.Cut(place, "/")
	values := parameters{}

	where, err := source.where(name, values)
	isOpen := func(row []storage.SQLValue) bool { return source.rowName(rows.columns, row) == name }
	if err != nil || slices.ContainsFunc(rows.rows, isOpen) {
		return nil // a row without a key can only be found on the page
	}

	rows.limit++
	st := storage.SQLStatement{SQL: "SELECT * FROM " + tableSQL(source.Name) + where + " LIMIT 1", Named: values}
	_, _, err = e.session.Run(ctx, st, rows)
	return err
}

// rowName returns the first part of the places in a row.
func (t *table) rowName(columns []storage.SQLColumn, row []storage.SQLValue) string {
	key := url.Values{}
	for i, value := range row {
		switch c := t.column(columns[i].Name); {
		case c == nil, c.Key == 0:
		case value == nil, !editable(value):
			return digest(row...)
		default:
			key.Set(c.Name, encodeValue(value))
		}
	}

	if len(key) == 0 {
		return digest(row...)
	}
	return key.Encode()
}

// digest returns a short hash of values.
func digest(values ...storage.SQLValue) string {
	hash := sha256.New()
	for _, v := range values {
		data, isBlob := v.([]byte)
		if !isBlob {
			data = []byte(encodeValue(v))
		}
		fmt.Fprintln(hash, isBlob, len(data))
		hash.Write(data)
	}

	return base64.RawURLEncoding.EncodeToString(hash.Sum(nil)[:12])
}

// offerEditing adds the forms that change rows in write mode. It reports whether the place that was
// asked for, if any, still exists.
func (e *execution) offerEditing(ctx context.Context, p *page) (found bool) {
	g := p.Grid
	open := p.editing

	g.Source = e.source()
	if g.Source == nil || !e.Write {
		return true
	}

	r, i := g.namePlaces(open.place)
	if r >= 0 && open.inserts {
		g.NewRow = e.duplicateForm(ctx, g, g.values[r], open.place)
	} else {
		g.NewRow = e.newRowForm(ctx, g.Source)
	}

	switch {
	case open.inserts:
		g.NewRow.Problem, p.Refusal = p.Refusal, ""
		for n := range g.NewRow.Inputs {
			g.NewRow.Inputs[n].resume(open.draft)
		}
	case r >= 0:
		form := e.editor(ctx, g, g.values[r], i, open)
		form.Problem, p.Refusal = p.Refusal, ""
		g.Rows[r][i].Editor = form
	}
	return r >= 0 || open.place == ""
}

// namePlaces names the cells that can be edited. It returns the position of a place, or a negative row.
func (g *grid) namePlaces(place string) (atRow, atColumn int) {
	atRow = -1
	for r, row := range g.values {
		name := g.Source.rowName(g.columns, row)
		for i, value := range row {
			c := g.Source.column(g.columns[i].Name)
			if c == nil || c.Generated || !editable(value) {
				continue
			}
			g.Rows[r][i].Place = name + "/" + url.QueryEscape(c.Name)
			if g.Rows[r][i].Place == place {
				atRow, atColumn = r, i
			}
		}
	}
	return atRow, atColumn
}

// editor returns the form for column i of a row.
func (e *execution) editor(ctx context.Context, g *grid, row []storage.SQLValue, i int, open editing) *editor {
	c := g.Source.column(g.Columns[i].Name)
	in := e.input(ctx, "value", *c, row[i])
	in.Focus = open.place

	if row[i] != nil {
		in.Shown = new(in.Value)
	}
	if open.draft.Get("do") != "delete" {
		in.resume(open.draft)
	}

	match := g.match(row, c).Encode()
	changed := open.draft != nil && open.draft.Get("match") != match // whatever the form was refused for
	return &editor{Action: e.Editing(), Table: g.Source.Name, Input: in, Nullable: !c.NotNull && c.Key == 0,
		Match: match, Seen: digest(row...), Conflict: open.conflict || changed}
}

// editable reports whether a value survives a round trip through a form.
func editable(v storage.SQLValue) bool {
	_, blob := v.([]byte)
	s := text(v)
	return !blob && len(s) <= moreText && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}

// match identifies a row by its primary key, or by all its values if it has none. The key is
// accompanied by the edited column, if any, so that the row no longer matches once somebody else has
// changed that cell. Values that are not [editable] are left out.
func (g *grid) match(row []storage.SQLValue, edited *column) url.Values {
	all := url.Values{}
	key := url.Values{}
	keyed := false
	for i, h := range g.Columns {
		if c := g.Source.column(h.Name); c != nil && editable(row[i]) {
			all.Set(c.Name, encodeValue(row[i]))
			keyed = keyed || c.Key > 0
			if c.Key > 0 || c == edited {
				key.Set(c.Name, encodeValue(row[i]))
			}
		}
	}

	if keyed {
		return key
	}
	return all
}
