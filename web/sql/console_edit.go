package sql

import (
	"cmp"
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

// A cell is named by its place, ROW/COLUMN. ROW is the primary key, encoded as a URL's query, or else as
// console_row_id.go says. So a click finds the row that was shown, wherever it is by now.
const (
	keyEdit     = "_edit"  // the place that is being edited
	keyCopy     = "_copy"  // a place in the row that is being duplicated
	keyAdded    = "_added" // the row that was just added
	keyKept     = "_kept"  // that row on the following pages, which show it wherever it sorts
	valuePrefix = "value." // prefix of a new row's form fields
)

var numericType = regexp.MustCompile(`(?i)^((BIG|SMALL)?INT(EGER)?|REAL|FLOAT|DOUBLE)\b[^\[]*$`)

// editing is the state of the grid's form. The cells, the open editor and the new row all belong to that one form, so
// every click posts all that was typed.
type editing struct {
	place, copied, added, kept string // see keyEdit, keyCopy, keyAdded and keyKept

	edit, newRow url.Values // a form whose editor or new row is not stored yet
	decimalMark  string     // of the visitor's language
	conflict     bool       // the edit was refused because the row had changed
	rowRefused   bool       // the page's refusal concerns the new row
}

func parseEditing(form url.Values) editing {
	return editing{place: form.Get(keyEdit), copied: form.Get(keyCopy), added: form.Get(keyAdded), kept: form.Get(keyKept)}
}

// url returns the URL of a query with the state, which must have no unstored form.
func (s editing) url(q query) string {
	form := q.form()
	for key, value := range map[string]string{keyEdit: s.place, keyCopy: s.copied, keyAdded: s.added, keyKept: s.kept} {
		if value != "" {
			form.Set(key, value)
		}
	}
	return query{Database: q.Database}.url() + "?" + form.Encode()
}

// editor holds the controls in a cell.
type editor struct {
	Input    input
	Nullable bool
	Match    string // the row's key and the value that was shown, encoded as a URL's query
	Seen     string // the digest of the row, which a deletion checks
	Problem  string
	Conflict bool // the cell's present value is shown too
	Asks     bool // whether to delete the row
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

// offerEditing adds the form that changes rows in write mode. It reports whether the cell that was
// asked for, if any, still exists.
func (e *execution) offerEditing(ctx context.Context, p *page) (found bool) {
	g, open := p.Grid, p.editing
	g.Source = e.source()
	if g.Source == nil || !e.Write {
		return true
	}

	g.namePlaces()
	g.Kept = cmp.Or(open.added, open.kept)
	if r := findRow(g.named, open.added); r >= 0 {
		g.Added = g.named[r].name
	}

	g.NewRow = e.newRowForm(ctx, g.Source)
	if r := findRow(g.named, rowOf(open.copied)); r >= 0 {
		g.NewRow = e.duplicateForm(ctx, g, g.values[r], g.named[r].name)
	}
	g.NewRow.resume(open)
	if open.rowRefused {
		g.NewRow.Problem, p.Refusal = p.Refusal, ""
	}

	r, i := g.find(open.place)
	if i < 0 {
		return open.place == ""
	}

	form := e.editor(ctx, g, r, i, open)
	form.Problem, p.Refusal = p.Refusal, ""
	g.Rows[r][i].Editor, g.Open = form, g.Rows[r][i].Place
	return true
}

// namePlaces names the cells that can be edited.
func (g *grid) namePlaces() {
	for r, row := range g.named {
		for i, value := range row.values {
			if c := g.Source.column(g.columns[i].Name); c != nil && !c.Generated && editable(value) {
				g.Rows[r][i].Place = row.name + "/" + url.QueryEscape(c.Name)
			}
		}
	}
}

// find returns the position of a place, or a negative column.
func (g *grid) find(place string) (row, column int) {
	name, columnName, _ := strings.Cut(place, "/")
	if row = findRow(g.named, name); row < 0 {
		return -1, -1
	}
	return row, slices.IndexFunc(g.Rows[row], func(c cell) bool { return c.Place == g.named[row].name+"/"+columnName })
}

// IsAdded reports whether row r is the one that was just added.
func (g *grid) IsAdded(r int) bool { return g.Added != "" && g.named[r].name == g.Added }

// editor returns the controls for column i of row r.
func (e *execution) editor(ctx context.Context, g *grid, r, i int, open editing) *editor {
	c, row := g.Source.column(g.Columns[i].Name), g.values[r]
	in := e.input(ctx, "value", *c, row[i])
	in.Focus = g.Rows[r][i].Place

	if row[i] != nil {
		in.Shown = new(in.Value)
	}
	if isEdited(open.edit, in.Field) {
		in.resume(open.edit, open.decimalMark)
	}

	match, do := g.match(row, c).Encode(), open.edit.Get("do")
	changed := open.edit != nil && open.edit.Get("match") != match // whatever the form was refused for
	changed = changed || do == doAsk && open.edit.Get("seen") != digest(row...)
	return &editor{Input: in, Nullable: !c.NotNull && c.Key == 0, Match: match, Seen: digest(row...),
		Conflict: open.conflict || changed, Asks: do == doAsk || do == doDelete}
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
