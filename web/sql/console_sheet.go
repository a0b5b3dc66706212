package sql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/base/xlsx"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/csvtype"
	"trivet/internal/storage/question"
	"trivet/storage"
	"trivet/web"
)

// Because explains the reading chosen for a CSV column, for both the page and the command line.
func Because(c sheet.Column) web.Phrase {
	key := "sql.because-" + string(c.Reason)
	if c.Line == 0 {
		return web.NewPhrase(key)
	}
	return web.NewPhrase(key, c.Line, strconv.Quote(c.Text))
}

// WhySkipped explains why a CSV row is skipped, for both the page and the command line.
func WhySkipped(row sheet.SkippedRow) web.Phrase {
	if row.Reason == sheet.InvalidRow {
		return web.NewPhrase("sql.skipped-invalid", row.Problem)
	}
	return web.NewPhrase("sql.skipped-"+string(row.Reason), row.Line, strconv.Quote(row.Text))
}

// Remark words a note about a file, for both the page and the command line.
func Remark(n sheet.Note) web.Phrase {
	key := "sql.note-" + n.Kind

	switch n.Kind {
	case "format", "unit":
		return web.NewPhrase(key, n.Line, strconv.Quote(n.Shown), strconv.Quote(n.Stored))
	case "merged", "merged-number", "spanning":
		return web.NewPhrase(key, n.Range, strconv.Quote(n.Shown))
	case "century":
		return web.NewPhrase(key, n.Line, strconv.Quote(n.Shown), n.Stored)
	case "zone":
		return web.NewPhrase(key, n.Line, strconv.Quote(n.Shown), cmp.Or(n.Stored, "UTC"))
	case "units", "iso-time", "code":
		return web.NewPhrase(key, n.Line, strconv.Quote(n.Shown))
	case "hidden-rows":
		return web.NewPhrase(key, n.Count, n.Line)
	}
	return web.NewPhrase(key)
}

// errReview ends an import that waits for its layout to be confirmed.
var errReview = errors.New("the layout is not confirmed")

// optionsOf returns how a form asks to read its file. The fields have the names and values of the command's flags.
// Those of a review's columns are numbered instead.
func optionsOf(form url.Values, f File) (sheet.Options, error) {
	o := sheet.Options{Types: map[string]string{}, Columns: map[string]sheet.Reading{}}
	o.Charset = form.Get("charset")
	o.Separator = form.Get("separator")
	o.HeaderLine, _ = strconv.Atoi(cmp.Or(form.Get("header"), form.Get("header-line"))) // 0 means detect
	o.NoHeader = isOn(form, "no-header")
	o.Sheet = form.Get("sheet")
	o.Lossless = f.Lossless
	o.JSON = f.Format == "json"
	o.Zone = zoneOf(form)
	if o.JSON {
		o.List = form.Get("list")
	}

	o.KeepAllRows = isOn(form, "keep-all-rows")
	o.SkipTotals = isOn(form, "skip-totals")
	o.PadRows = isOn(form, "pad-rows")
	if null := form.Get("null"); null != "" {
		o.Nulls = []string{null}
	}

	if form.Has("review") { // it asks about each column, and adds the answers later
		o.AsShown = true
		o.AsStored = slices.Sorted(maps.Keys(byColumn(form, "values-")))
		o.Widen = byColumn(form, "widen-")
		return o, nil
	}

	o.SkipInvalid = isOn(form, "skip-invalid")
	o.Omit = form["omit"]
	o.Widen = byName(form["widen"])
	o.Centuries = byName(form["century"])
	for name, reading := range byName(form["column"]) {
		o.Columns[name] = sheet.Reading(reading)
	}

	for _, name := range sheet.Switches {
		if !form.Has(name) {
			continue
		}
		if err := o.Choose(name, isOn(form, name)); err != nil {
			return o, errUnreadable(fmt.Errorf(`%w; the field "column=NAME=text" keeps a column as text`, err))
		}
	}
	return o, nil
}

// isOn reports whether a form has a switch, with any value but false or 0.
func isOn(form url.Values, name string) bool {
	return form.Has(name) && form.Get(name) != "false" && form.Get(name) != "0"
}

// byName returns values of the form NAME=ANSWER by their names. An answer alone has the name "".
func byName(values []string) map[string]string {
	answers := map[string]string{}
	for _, v := range values {
		at := strings.LastIndexByte(v, '=')
		answers[v[:max(at, 0)]] = v[at+1:]
	}
	return answers
}

func errUnreadable(cause error) error {
	return &storage.Error{Op: "read the file", Kind: storage.KindInvalid, Err: cause}
}

// zoneOf returns the time zone of a form for files, or "" for UTC.
func zoneOf(form url.Values) string {
	if zone := form.Get("zone"); zone != "UTC" {
		return zone
	}
	return ""
}

// layout decides how a CSV file is read. If the form asks for a review, that must be confirmed
// first. It then sets p.Review, or p.Sheets if a sheet must be chosen, and returns errReview.
func (p *filesPage) layout(
	ctx context.Context, s storage.SQLSession, f File,
) (*sheet.Layout, error) {
	o, err := optionsOf(p.Form, f)
	if err != nil {
		return nil, err
	}
	csvtype.SetDialect(&o, dialect.Translates(s))
	if err := question.CheckZone(o.Zone); err != nil {
		return nil, err
	}

	named, err := s.Inspect(ctx, storage.SQLStatement{SQL: dialect.TableQuery(f.Table)})
	if err != nil {
		return nil, err
	}

	p.Table = dialect.StoredTable(f.Table, named)
	types := storage.SQLStatement{SQL: csvtype.ColumnsQuery("$1"), Args: []storage.SQLValue{p.Table}}
	rows, err := s.Inspect(ctx, types)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		csvtype.AddColumn(&o, text(row[0]), text(row[1]), text(row[2]))
	}
	if p.Form.Has("review") { // it may be of another table now
		maps.DeleteFunc(o.Widen, func(name, _ string) bool { return o.Types[strings.ToLower(name)] == "" })
	}

	l, err := inspect(ctx, f.Path, o)
	if choice, several := errors.AsType[*xlsx.ChoiceError](err); several && p.Form.Has("review") {
		p.Sheets = choice.Sheets
		return nil, errReview
	}
	if err != nil {
		return nil, err
	}

	if !p.Form.Has("review") { // a program has sent the file
		fitToDialect(l, s)
		return l, l.Err()
	}

	return p.confirm(ctx, s, f.Path, l, o)
}

// confirm returns the layout with the answers of the form, or errReview if the form does not answer this review.
func (p *filesPage) confirm(ctx context.Context, s storage.SQLSession, path string, l *sheet.Layout, o sheet.Options) (_ *sheet.Layout, err error) {
	r := &review{Layout: l, Final: new(*l), Token: layoutToken(l), Table: p.Table, form: p.Form, options: o}
	r.IsRepeated = p.Form.Get("shape") == r.Shape()
	r.confirmed = r.confirms(ctx, path)
	if err := r.countExisting(ctx, s); err != nil {
		return nil, err
	}
	p.Review = r
	p.Table = r.Table

	fitToDialect(l, s)
	r.asked = l.Questions()
	if o, changed := r.answeredOptions(); changed {
		if r.Final, err = inspect(ctx, path, o); err != nil {
			return nil, err
		}
		fitToDialect(r.Final, s)
	}
	r.Final.SkipInvalid = p.Form.Has("skip-invalid")
	r.Open = r.Final.Questions()

	if p.Form.Has("preview") || !r.confirmed || !r.answered() {
		return nil, errReview
	}
	return r.Final, nil
}

func fitToDialect(l *sheet.Layout, s storage.SQLSession) {
	if !dialect.Translates(s) {
		csvtype.FitClocksToSQLite(l)
	}
}

func layoutToken(l *sheet.Layout) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, *l)))
}

// confirms reports whether the form is from a review of the same layout. The review itself asks about totals and
// lists, so it may have shown the same columns before that answer.
func (r *review) confirms(ctx context.Context, path string) bool {
	token, o := r.form.Get("confirmed"), r.options
	if token == r.Token {
		return true
	}
	if token == "" || !r.IsRepeated || !o.SkipTotals && !o.KeepAllRows && o.List == "" {
		return false
	}

	o.SkipTotals, o.KeepAllRows, o.List = false, false, ""
	shown, err := inspect(ctx, path, o)
	if err != nil || token != layoutToken(shown) {
		return false
	}

	before, now := shown.Questions(), r.Questions()
	return slices.EqualFunc(shown.Columns, r.Columns, func(a, b sheet.Column) bool {
		return a.Reading == b.Reading && asks(a, before) == asks(b, now) // or else a proposal would count as an answer
	})
}

// inspect detects the layout of an uploaded CSV file or workbook. When ctx ends, it closes the file to
// interrupt the reading.
func inspect(ctx context.Context, path string, o sheet.Options) (*sheet.Layout, error) {
	file, err := crypt.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })()

	l, err := sheet.Inspect(file, o)
	if err != nil {
		return nil, errUnreadable(err)
	}
	return l, nil
}
