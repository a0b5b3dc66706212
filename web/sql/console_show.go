package sql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/question"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/web"
)

// execution is a query with the session that runs it. It belongs to one request.
type execution struct {
	query
	session     storage.SQLSession
	firstSQL    string // the first statement, trimmed
	description storage.SQLDescription
	guessed     bool // the saved query names no dialect
	binding     binding
	schema      *schema
	memory      *answerMemory // of the rows that are shown
}

// close ends the session, which rolls back what is not committed.
func (e *execution) close() {
	e.session.Close()
	e.memory.Release()
}

// page holds the data of the console's template.
type page struct {
	query
	Start    query // see [execution.start]
	Zones    []string
	Warning  string  // of a result
	Fields   []field // parameters of the statement
	Unfilled bool    // one of them has not been asked for yet
	Offer    *offer
	Saves    bool            // the form that saves the query is open
	Question *numberQuestion // the statement waits for its answer
	Saved    []savedEntry
	Ready    []NamedQuery // the database's built-in queries
	Schema   *schema
	Grid     *grid
	Facets   []facet
	Plan     []*step
	Chart    *chart
	Writes   bool // the statement changes the database
	MayWrite bool
	Change   *change
	Changed  string // rows that were changed, after a commit
	Imported string // rows, after an import
	Problem  *storage.SQLError
	Mark     *mark  // of Problem; nil if its place is unknown
	Refusal  string // why a row was not changed, unless its form says so
	Took     time.Duration
	Fresh    Freshness

	Entry      databaseEntry
	Connection *connection
	editing    editing
	status     int // 0: OK

	Dashboard bool // the page shows Panels instead of a statement
	Panels    []panel
}

// field is a parameter of the statement, which the form asks for.
type field struct{ Name, Value string }

// Shown reports whether there is a result to display.
func (p page) Shown() bool { return p.Grid != nil || p.Plan != nil || p.Chart != nil }

// PostgreSQL reports whether the console takes PostgreSQL's SQL, and not SQLite's.
func (p page) PostgreSQL() bool { return p.postgreSQL }

// Shape returns the requested kind of chart, also when none could be drawn.
func (p page) Shape() string { return p.query.Chart }

// Shows reports whether the result comes from a table alone.
func (p page) Shows(t *table) bool { return p.Grid != nil && p.Grid.from == t }

// HasEdit reports whether the open cell has text that is not stored.
func (p page) HasEdit() bool { return isEdited(p.editing.edit, "value") }

// Homeless returns what was typed into the grid's form and has no control in the page, since its row or table is gone.
func (p page) Homeless() (texts []string) {
	if (p.Grid == nil || p.Grid.Open == "") && p.HasEdit() {
		texts = append(texts, p.editing.edit.Get("value"))
	}
	if p.Grid != nil && p.Grid.NewRow != nil {
		return texts
	}

	for _, name := range slices.Sorted(maps.Keys(p.editing.newRow)) {
		if strings.HasPrefix(name, valuePrefix) && isEdited(p.editing.newRow, name) {
			texts = append(texts, p.editing.newRow.Get(name))
		}
	}
	return texts
}

// Milliseconds formats the statement's running time.
func (p page) Milliseconds() string { return strconv.FormatFloat(p.Took.Seconds()*1000, 'f', 1, 64) }

// Lines returns the editor's height in lines. A result gets most of the window.
func (p page) Lines() int {
	lines := 0
	for line := range strings.Lines(p.SQL) {
		lines += len(line)/120 + 1
	}

	if p.Shown() {
		return min(lines, 8)
	}
	return min(max(lines+1, 5), 16)
}

// AskReady returns the URL that runs a built-in query.
func (p page) AskReady(q NamedQuery) string {
	return query{Database: p.Database, Reading: p.Start.Reading, SQL: q.SQL, Params: q.Params, Consistency: p.Consistency}.url()
}

// Before and After return the numbers of the previous and next page.
func (p page) Before() int { return p.Page - 1 }
func (p page) After() int  { return p.Page + 1 }

// Tenths formats d in seconds, with one decimal.
func (p page) Tenths(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) }

// PageRows returns the number of rows on a page.
func (p page) PageRows() int { return PageRows }

// Seconds returns a page's time limit.
func (p page) Seconds() int { return int(ConsoleTime / time.Second) }

// show answers GET /sql/{database} with the page of the query in the URL, or with a download if the URL
// names a format.
func (c *Console) show(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()

	q := parseQuery(r.PathValue("database"), r.URL.Query())
	if q.SQL == "" {
		q = q.asNew(v)
	}

	e, err := c.newExecution(ctx, v, q)
	if errors.Is(err, storage.ErrUnconfirmed) {
		return c.offerLocal(ctx, w, r, v, q)
	}
	if err != nil {
		return err
	}
	defer e.close()

	if q.Format != "" {
		return e.download(ctx, w, v.Language)
	}

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return err
	}

	p.Changed = r.URL.Query().Get(keyChanged)
	p.Imported = r.URL.Query().Get(keyImported)
	p.Saves = r.URL.Query().Has(keySaving)
	p.editing = parseEditing(r.URL.Query())
	return c.showResult(ctx, w, r, v, e, p)
}

// offerLocal shows the page of a query that needs a majority. Run then reads this node's copy.
func (c *Console) offerLocal(ctx context.Context, w http.ResponseWriter, r *http.Request, v *web.Visit, q query) error {
	q.Consistency = storage.ConsistencyLocal
	e, err := c.newExecution(ctx, v, q)
	if err != nil {
		return err
	}
	defer e.close()

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return err
	}
	if q.SQL == "" {
		return c.render(w, r, v, p, nil)
	}
	return c.render(w, r, v, p, &storage.SQLError{State: database.StateUnavailable, Message: v.T("sql.unconfirmed")})
}

// showResult runs the statement unless it writes, and shows the page.
func (c *Console) showResult(ctx context.Context, w http.ResponseWriter, r *http.Request, v *web.Visit, e *execution, p *page) error {
	err := e.describe(ctx, p)
	if err != nil && p.Changed != "" { // a committed CREATE or DROP cannot be prepared again
		return c.render(w, r, v, p, nil)
	}

	if err == nil {
		p.Question = e.askAboutNumbers(ctx, p, v.T("number.point"))
	}

	p.Writes = p.Writes && !e.explains()
	if err != nil || p.Question != nil || p.Writes || e.firstSQL == "" {
		return c.render(w, r, v, p, err)
	}

	began := c.now()
	err = e.runView(ctx, p)
	p.Took = c.now().Sub(began)

	if err != nil && p.Unfilled {
		return c.render(w, r, v, p, nil)
	}

	if p.Grid != nil && p.MayWrite && !e.offerEditing(ctx, p) {
		p.Refusal = v.T("sql.row-gone")
	}
	if p.Grid != nil && err == nil {
		err = c.linkMessages(ctx, v.Account, p.Grid)
	}
	return c.render(w, r, v, p, err)
}

// newExecution opens a session for a query.
func (c *Console) newExecution(ctx context.Context, v *web.Visit, q query) (*execution, error) {
	guessed := q.Dialect == unnamedDialect
	if q.Database == storage.MailDatabase {
		q = c.inMailDialect(ctx, v, q)
	}

	session, err := question.Open(ctx, c.store, sqlUserOf(v), q.Database, q.Reading, q.Consistency)
	if errors.Is(err, storage.ErrUnconfirmed) {
		return nil, consoleError(err)
	}
	if err != nil {
		return nil, err
	}
	q.postgreSQL = dialect.Translates(session)
	return &execution{query: q, session: session, memory: &answerMemory{}, guessed: guessed}, nil
}

// prepare loads everything on the page except the result. It also sets e.schema.
func (c *Console) prepare(ctx context.Context, v *web.Visit, e *execution) (*page, error) {
	entry, err := c.databaseEntry(ctx, v, e.Database)
	if err != nil {
		return nil, err
	}

	e.query = e.in(entry)
	p := &page{query: e.query, Start: e.start(v).in(entry), Zones: e.zones(v), Fresh: c.fresh(), Entry: entry, MayWrite: entry.Writes()}
	p.Ready = c.queries[e.Database]
	if p.Start.Dialect == dialect.Mail || p.Start.Dialect == dialect.PostgreSQL {
		p.Ready = c.queries[mailview.PostgreSQLDatabase]
	}

	if e.schema, err = readSchema(ctx, e.session); err != nil {
		return nil, consoleError(err)
	}

	if e.Database != storage.MailDatabase {
		e.schema.count(ctx, e.session)
	} else {
		e.schema.listFirst("message")
		e.schema.listFirst("my_email")
	}

	p.Schema = e.schema
	if p.Saved, err = c.savedQueries(ctx, v, e.Database); err != nil {
		return nil, err
	}

	p.Connection = c.connection(v, e.query)
	return p, nil
}

// consoleError converts an error that is not the user's statement's into a storage error, for the
// error page.
func consoleError(err error) error {
	var typed *storage.Error
	if errors.As(err, &typed) {
		return err
	}

	p, status := problemOf(err)
	var kind storage.Kind
	switch status {
	case http.StatusForbidden:
		kind = storage.KindDenied
	case http.StatusNotFound:
		kind = storage.KindNotFound
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		kind = storage.KindUnavailable
	}
	return &storage.Error{Op: "open the database", Kind: kind, Hint: p.Hint, Err: err}
}

// render shows the page, including the statement's error, if any.
func (c *Console) render(w http.ResponseWriter, r *http.Request, v *web.Visit, p *page, err error) error {
	status := cmp.Or(p.status, http.StatusOK)
	if err != nil {
		sqlErr := &storage.SQLError{}
		if !errors.As(storage.SQLErrorOf(err), &sqlErr) {
			return err
		}

		p.Problem = sqlErr
		located, isLocated := errors.AsType[locatedError](err)
		if isLocated {
			p.Mark = markAt(p.SQL, located.position)
		}
		p.Problem = c.advise(r.Context(), v, p, located.position)

		_, status = problemOf(err)
		if status == http.StatusUnauthorized || status == http.StatusNotFound {
			status = http.StatusBadRequest // the page exists; only an object in the statement does not
		}
	}

	return c.shell.Render(w, r, v, web.View{Title: p.Database, Page: c.page, Data: p, Status: status, App: true, Styles: []string{"sql.css"}, Modules: []string{"sql.js", "sql-rows.js", "sql-type-ahead.js", "sql-grid.js"}})
}

// describe examines the query of a page, and the values typed for it.
func (e *execution) describe(ctx context.Context, p *page) error {
	if err := e.describeSQL(ctx, p); err != nil || e.firstSQL == "" {
		return err
	}
	return e.checkValues(ctx, p)
}

// describeSQL examines the query without running it. It stores the first statement and its description in
// e, and in p the parameters and whether any statement writes. It refuses unnamed parameters, and
// several statements of which none writes.
func (e *execution) describeSQL(ctx context.Context, p *page) error {
	if strings.TrimSpace(e.SQL) == "" {
		return nil
	}
	if e.hasZones() && e.onlySetsZone() {
		return errSetsZone
	}

	var err error
	if e.description, err = e.session.Describe(ctx, e.SQL); err != nil || e.description.Empty {
		return e.locate(err, e.SQL, e.SQL)
	}

	if e.schema == nil && len(e.Has) > 0 { // a download is filtered by the captions of keys too
		if e.schema, err = readSchema(ctx, e.session); err != nil {
			return err
		}
	}

	e.firstSQL = trimStatement(syntax.Read(e.lexicalDialect(), e.SQL[:len(e.SQL)-len(e.description.Rest)]).Text)
	if e.description.Parameters > len(e.description.Named) {
		return &storage.SQLError{State: "22023", Message: "the statement has a parameter without a name", Hint: "write :name instead of ?"}
	}

	p.Writes = writes(e.description)
	names := e.description.Named
	several := false
	for rest := e.description.Rest; strings.Trim(rest, " \t\r\n;") != ""; {
		next, err := e.session.Describe(ctx, rest)
		if err != nil && !p.Writes {
			return e.locate(err, e.SQL, rest)
		}
		if err != nil || next.Empty { // errors are reported when it runs: it may depend on earlier statements
			names = append(names, dialect.Number(new(syntax.Read(e.lexicalDialect(), rest))).Names...)
			break
		}

		several = true
		p.Writes = p.Writes || writes(next)
		names = append(names, next.Named...)
		rest = next.Rest
	}

	if several && !p.Writes {
		return &storage.SQLError{State: "42601", Message: "there is more than one statement", Hint: "select one to run it"}
	}

	e.prepareBinding(ctx, e.firstSQL)
	return e.fields(p, names)
}

// writes reports whether a statement needs write mode.
func writes(d storage.SQLDescription) bool {
	return !d.Kind.ReadOnly && !d.Kind.Explain || d.Kind.Transaction != "" || d.Kind.Savepoint != ""
}

// fields adds a form field for each of the statement's parameters. It leaves exactly those in e.Params,
// sets p.Unfilled if one was not given, and drops the options for columns that the result lacks.
func (e *execution) fields(p *page, names []string) error {
	for _, name := range names {
		name = strings.TrimLeft(name, ":@$")
		if name == keySQL || strings.HasPrefix(name, "_") {
			return &storage.SQLError{State: "22023", Message: "a parameter cannot be called " + name + " here", Hint: "call it something else that does not begin with _"}
		}
		if !slices.ContainsFunc(p.Fields, func(f field) bool { return f.Name == name }) {
			p.Fields = append(p.Fields, field{name, e.Params[name]})
		}
	}

	for name := range e.Params { // drop those left over from a previous statement
		if !slices.ContainsFunc(p.Fields, func(f field) bool { return f.Name == name }) {
			delete(e.Params, name)
		}
	}

	for _, f := range p.Fields {
		_, given := e.Params[f.Name]
		p.Unfilled = p.Unfilled || !given
		e.Params[f.Name] = f.Value
	}

	e.forgetColumns()
	return nil
}

// forgetColumns drops sorting, facets and filters on columns that the result lacks, since the URL
// may come from another statement.
func (e *execution) forgetColumns() {
	known := labels(e.description.Columns)
	has := func(name string) bool { return slices.Contains(known, name) }
	if !has(e.Sort) {
		e.Sort = ""
	}

	e.Facets = slices.DeleteFunc(e.Facets, func(name string) bool { return !has(name) })
	e.NotNull = slices.DeleteFunc(e.NotNull, func(name string) bool { return !has(name) })
	e.Is = slices.DeleteFunc(e.Is, func(f filter) bool { return !has(f.Column) })
	e.Has = slices.DeleteFunc(e.Has, func(f filter) bool { return !has(f.Column) })
}

// trimStatement removes trailing semicolons, so that the statement can be a subquery.
func trimStatement(sql string) string { return strings.TrimRight(sql, "; \t\r\n") }

// runView runs the statement for the selected view: table, chart or plan.
func (e *execution) runView(ctx context.Context, p *page) error {
	p.query = e.query
	if e.explains() {
		var err error
		p.Plan, err = e.plan(ctx)
		return err
	}

	if !e.selects() {
		e.Sort = ""
		e.Is = nil
		e.Has = nil
		e.NotNull = nil
		e.Facets = nil
		e.Page = 0
	}

	limit := PageRows
	if e.View == "chart" {
		limit = ChartRows
		e.Page = 0
	}

	var sink *pageSink
	var places []messagePlace
	var err error
	if source := e.source(); source != nil && e.Write && e.View != "chart" {
		sink, err = e.runForEditing(ctx, source, p.editing)
	} else {
		sink, places, err = e.runWithPlaces(ctx, limit)
	}
	if err != nil {
		return err
	}

	p.query = e.query
	p.Warning = bothWarnings(sink.warning, p.Warning)
	p.Grid = e.grid(sink)
	p.Grid.places = places
	e.related(ctx, p.Grid)

	if e.View == "chart" {
		p.Chart = newChart(&p.query, p.Grid, p.chartHeight())
	}

	if !e.selects() {
		return nil
	}

	if p.Grid.Total < 0 {
		p.Grid.Total = e.total(ctx)
	}

	p.Facets = e.facets(ctx, p.Grid.from)
	return nil
}

// selects reports whether the statement can be a subquery: SELECT, VALUES or WITH, but not PRAGMA
// or EXPLAIN.
func (e *execution) selects() bool {
	return queryVerbs.Has(syntax.Verb(e.firstSQL)) && !e.description.Kind.Explain
}

var queryVerbs = syntax.NewKeywords("SELECT VALUES WITH (")

// lexicalDialect returns the dialect by which the query's text is scanned. The mixed one stands for SQLite's,
// since it leaves the colon of a parameter a token of its own.
func (q query) lexicalDialect() pgsql.Dialect {
	if q.postgreSQL {
		return pgsql.PostgreSQL
	}
	return pgsql.Mixed
}
