package sql

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/question"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

// query is the state encoded in a console URL. The statement's parameters use their own names;
// options begin with an underscore.
type query struct {
	Database string
	question.Reading
	SavedAs     string // the visitor's saved query that the statement comes from
	SQL         string
	Params      map[string]string // by their names
	Sort        string            // a column; empty: the statement's order
	Down        bool              // sorted descending
	Page        int               // from 0
	Facets      []string          // columns
	Is          []filter          // columns that must have a value
	Has         []filter          // columns that must pass a test
	NotNull     []string          // columns that must have any value
	AsTyped     []string          // numbers such as 1.200, whose point the visitor has confirmed
	View        string            // table, chart or plan
	Chart       string            // bar or line
	X           string            // the column on the x axis
	By          string            // the column whose values split the rows into series, or noCategory
	Y           []string          // the columns of the series
	Consistency storage.Consistency
	Write       bool
	postgreSQL  bool   // the database has that dialect
	Format      string // csv, lossless, spreadsheet, xlsx, json, ndjson, md; empty: a page
}

// URL keys that are not statement parameters.
const (
	keySQL     = "sql"
	keySort    = "_sort"
	keyPage    = "_page"
	keyFacet   = "_facet"
	keyIs      = "_is."
	keyHas     = "_has."
	keyView    = "_view"
	keyChart   = "_chart"
	keyX       = "_x"
	keyY       = "_y"
	keyMode    = "_consistency"
	keyWrite   = "_write"
	keyFormat  = "_format"
	keyRow     = "_row"
	keyColumn  = "_column"
	keyChanged = "_changed"
	keyTable   = "_table"
	keyDigest  = "_digest"
	keySaved   = "_saved"
	keyBy      = "_by"
	keyNotNull = "_notnull"
	keyAsTyped = "_point"

	keyImported = "_imported" // how many rows an import has just stored
)

// Encoding of facet values in a URL. An ambiguous text is prefixed with a quote.
const (
	nullValue  = "NULL"
	textPrefix = "'"
)

// encodeValue encodes a value for a URL, and decodeValue decodes it.
func encodeValue(v storage.SQLValue) string {
	switch v := v.(type) {
	case nil:
		return nullValue
	case string:
		if _, plain := argumentOf(v).(string); !plain || v == nullValue || strings.HasPrefix(v, textPrefix) {
			return textPrefix + v
		}
		return v
	}
	return fmt.Sprint(v)
}

// decodeValue reverses [encodeValue].
func decodeValue(text string) storage.SQLValue {
	if text == nullValue {
		return nil
	}
	if quoted, is := strings.CutPrefix(text, textPrefix); is {
		return quoted
	}
	return argumentOf(text)
}

func parseQuery(database string, form url.Values) query {
	q := query{Database: database, SQL: form.Get(keySQL), Params: map[string]string{}, View: cmp.Or(form.Get(keyView), "table"),
		Chart: cmp.Or(form.Get(keyChart), "bar"), X: form.Get(keyX), Y: form[keyY], Format: form.Get(keyFormat),
		Consistency: storage.Consistency(form.Get(keyMode)), Write: form.Get(keyWrite) != "",
		SavedAs: form.Get(keySaved), By: form.Get(keyBy), NotNull: slices.Clone(form[keyNotNull]),
		AsTyped: form[keyAsTyped]}
	if table := form.Get(keyTable); table != "" && q.SQL == "" {
		q.SQL = "SELECT * FROM " + tableSQL(table)
	}

	q.Reading = question.InLink(form)
	if database == mailview.PostgreSQLDatabase {
		q.Database, q.Dialect = storage.MailDatabase, dialect.PostgreSQL
	}
	isUnnamed := q.Database == storage.MailDatabase && q.Dialect == unnamedDialect
	if !isUnnamed && question.CheckDialect(storage.Database{Name: q.Database}, q.Dialect) != nil { // the page shows the one that is used
		q.Dialect = ""
	}

	q.Sort, q.Down = strings.CutPrefix(form.Get(keySort), "-")
	q.Page, _ = strconv.Atoi(form.Get(keyPage)) // an invalid number gives the first page
	q.Page = min(max(q.Page, 0), 1<<30/PageRows)

	for _, column := range form[keyFacet] {
		if !slices.Contains(q.Facets, column) && len(q.Facets) < MaxFacets {
			q.Facets = append(q.Facets, column)
		}
	}

	for key, values := range form {
		column, is := strings.CutPrefix(key, keyIs)
		tested, has := strings.CutPrefix(key, keyHas)
		switch {
		case is:
			for _, value := range values {
				q.Is = append(q.Is, filter{column, value})
			}
		case has:
			for _, value := range values {
				if value = strings.TrimSpace(value); value != "" {
					q.Has = append(q.Has, filter{tested, value})
				}
			}
		case key != keySQL && !strings.HasPrefix(key, "_"):
			q.Params[key] = values[0]
		}
	}

	for _, filters := range [][]filter{q.Is, q.Has} {
		slices.SortFunc(filters, func(a, b filter) int { return cmp.Or(cmp.Compare(a.Column, b.Column), cmp.Compare(a.Value, b.Value)) })
	}
	return q
}

// url returns the URL of q.
func (q query) url() string {
	path := "/sql/" + url.PathEscape(q.Database)
	form := q.form()
	if len(form) == 0 {
		return path
	}
	return path + "?" + form.Encode()
}

// Saving returns the target of the form that saves q. It carries q, so that the same page comes
// back.
func (q query) Saving() string {
	return "/sql/" + url.PathEscape(q.Database) + "/saved?" + q.form().Encode()
}

// Editing returns the target of the form that changes a row. It carries q, like Saving.
func (q query) Editing() string {
	return "/sql/" + url.PathEscape(q.Database) + "/row?" + q.form().Encode()
}

// form returns the URL parameters of q, omitting defaults.
func (q query) form() url.Values {
	form := url.Values{}
	set := func(key, value, usual string) {
		if value != usual {
			form.Set(key, value)
		}
	}

	set(keySQL, q.SQL, "")
	q.AddTo(form)
	for name, value := range q.Params {
		form.Set(name, value)
	}

	sort := q.Sort
	if q.Down && sort != "" {
		sort = "-" + sort
	}

	set(keySort, sort, "")
	set(keyPage, strconv.Itoa(q.Page), "0")
	for _, column := range q.Facets {
		form.Add(keyFacet, column)
	}

	for _, f := range q.Is {
		form.Add(keyIs+f.Column, f.Value)
	}

	for _, f := range q.Has {
		form.Add(keyHas+f.Column, f.Value)
	}

	for _, column := range q.NotNull {
		form.Add(keyNotNull, column)
	}

	for _, number := range q.AsTyped {
		form.Add(keyAsTyped, number)
	}

	set(keySaved, q.SavedAs, "")
	set(keyBy, q.By, "")
	set(keyView, q.View, "table")
	set(keyChart, q.Chart, "bar")
	set(keyX, q.X, "")

	for _, column := range q.Y {
		form.Add(keyY, column)
	}

	set(keyMode, string(q.Consistency), "")
	if q.Write {
		form.Set(keyWrite, "1")
	}

	set(keyFormat, q.Format, "")
	for key, values := range form {
		if len(values) == 1 && values[0] == "" && key != keySQL && strings.HasPrefix(key, "_") {
			delete(form, key)
		}
	}
	return form
}

// Kept returns hidden form fields that preserve q, reset to its first page. It omits keys that
// begin with one of but, which the form supplies itself.
func (q query) Kept(but ...string) (fields []field) {
	q.Page = 0
	for key, values := range q.form() {
		if !slices.ContainsFunc(but, func(own string) bool { return strings.HasPrefix(key, own) }) {
			for _, value := range values {
				fields = append(fields, field{key, value})
			}
		}
	}

	slices.SortFunc(fields, func(a, b field) int { return cmp.Compare(a.Name, b.Name) })
	return fields
}

// URLs for the templates' links.

// Sorted returns the URL of q sorted by a column, descending if down is true.
func (q query) Sorted(column string, down bool) string {
	q.Sort = column
	q.Down = down
	q.Page = 0
	return q.url()
}

// Unsorted returns the URL of q in the statement's own order.
func (q query) Unsorted() string {
	q.Sort = ""
	q.Down = false
	q.Page = 0
	return q.url()
}

// At returns the URL of another page of q.
func (q query) At(page int) string {
	q.Page = page
	return q.url()
}

// Faceted returns the URL of q with a column's facet toggled.
func (q query) Faceted(column string) string {
	q.Facets = toggled(q.Facets, column)
	return q.url()
}

// Only returns the URL of q with the filter for a column's value toggled.
func (q query) Only(column, value string) string {
	q.Is = toggled(q.Is, filter{column, value})
	q.Page = 0
	return q.url()
}

// WithoutNull returns the URL of q with the filter against a column's NULLs toggled.
func (q query) WithoutNull(column string) string {
	q.NotNull = toggled(q.NotNull, column)
	q.Page = 0
	return q.url()
}

// toggled returns a copy of list without item if it has that, and otherwise with it.
func toggled[T comparable](list []T, item T) []T {
	if i := slices.Index(list, item); i >= 0 {
		return slices.Delete(slices.Clone(list), i, i+1)
	}
	return append(slices.Clone(list), item)
}

// Link returns the URL that runs q.
func (q query) Link() string { return q.url() }

// Untested returns the URL of q without the test f.
func (q query) Untested(f filter) string {
	q.Has = slices.DeleteFunc(slices.Clone(q.Has), func(other filter) bool { return other == f })
	q.Page = 0
	return q.url()
}

// As returns the URL of q in another format.
func (q query) As(format string) string {
	q.Format = format
	return q.url()
}

// Seen returns the URL of q in another view.
func (q query) Seen(view string) string {
	if view == "chart" && q.View != view && q.Chart == "bar" && q.X == "" {
		q.Chart = fittingChart
	}

	q.View = view
	return q.url()
}

// Mode returns the URL of q with write mode on or off.
func (q query) Mode(write bool) string {
	q.Write = write
	return q.url()
}

// Cell returns the URL that downloads one value.
func (q query) Cell(value storage.SQLValue, column int) string {
	base, form, _ := strings.Cut(q.url(), "?")
	return fmt.Sprintf("%s/cell?%s&%s=%s&%s=%d", base, form, keyDigest, digest(value), keyColumn, column)
}

// Table returns the URL that shows a whole table of the same database.
func (q query) Table(name string) string {
	return query{Database: q.Database, Reading: q.Reading, SQL: "SELECT * FROM " + tableSQL(name)}.url()
}

func tableURL(v *web.Visit, database, table string) string {
	return query{Database: database}.asNew(v).Table(table)
}

// tableSQL returns the SQL for the stored name of a table.
func tableSQL(stored string) string {
	if space, name := namespace.Split(stored); space != "" {
		return syntax.Identifier(space) + "." + quoteName(name)
	}
	return quoteName(stored)
}

// quoteName quotes an SQL identifier if either dialect needs that.
func quoteName(name string) string {
	plain := name != "" && !(name[0] >= '0' && name[0] <= '9')
	for _, c := range name {
		plain = plain && (c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z')
	}

	if plain && !reservedWords[strings.ToUpper(name)] {
		return name
	}
	return syntax.QuoteName(name)
}

// reservedWords cannot be names without quotes (https://www.sqlite.org/lang_keywords.html: those that the parser refuses),
// or are reserved in PostgreSQL.
var reservedWords = func() map[string]bool {
	words := map[string]bool{}
	for word := range strings.FieldsSeq(`ADD ALL ALTER AND AS AUTOINCREMENT BETWEEN CASE CHECK COLLATE COMMIT CONSTRAINT CREATE DEFAULT DEFERRABLE
		DELETE DISTINCT DROP ELSE ESCAPE EXISTS FOREIGN FROM GROUP HAVING IN INDEX INSERT INTERSECT INTO IS ISNULL JOIN LIMIT NOT NOTHING NOTNULL
		NULL ON OR ORDER PRIMARY REFERENCES RETURNING SELECT SET TABLE THEN TO TRANSACTION UNION UNIQUE UPDATE USING VALUES WHEN WHERE
		ANY ARRAY ASC BOTH CAST COLUMN CROSS DESC DO END EXCEPT FALSE FETCH FOR FULL GRANT INNER LATERAL LEADING LEFT LIKE NATURAL OFFSET
		ONLY OUTER RIGHT SOME TRAILING TRUE USER WINDOW WITH`) {
		words[word] = true
	}
	return words
}()

// argumentOf converts typed text to a number if that number prints as exactly the same text, and
// otherwise keeps it as text.
func argumentOf(text string) storage.SQLValue {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		return n
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && (fmt.Sprint(f) == text || plainText(f) == text) && strings.ContainsAny(text, "0123456789") {
		return f
	}
	return text
}
