package sql

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/storage"
	"trivet/web"
)

const (
	maxPanels = 24              // charts drawn on a dashboard; further ones are links
	panelTime = 3 * time.Second // for each
)

// savedEntry is a query with a name.
type savedEntry struct {
	query
	Name   string
	Shared bool
	Author string // empty: the visitor
}

// savedQueries returns the visitor's own saved queries and those that others share.
func (c *Console) savedQueries(
	ctx context.Context, v *web.Visit, database string,
) (all []savedEntry, err error) {
	list, err := c.store.TeamQueries(ctx, v.Account.ID, database)
	for _, q := range list {
		s := savedEntry{query: savedQuery(database, q), Name: q.Name, Shared: q.Shared}
		if q.Account == v.Account.ID {
			s.SavedAs = q.Name
		} else {
			author, err := c.store.Account(ctx, q.Account)
			if err != nil {
				return nil, err
			}
			s.Author = author.Address
		}

		all = append(all, s)
	}
	return all, err
}

// panel is a saved chart on the dashboard.
type panel struct {
	Saved   savedEntry
	Chart   *chart // nil: it is not drawn
	Problem string
	Warning string
}

// dashboard draws the saved charts of a database, with the visitor's own rights.
func (c *Console) dashboard(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()

	e, err := c.newExecution(ctx, v, parseQuery(r.PathValue("database"), nil).asNew(v))
	if err != nil {
		return err
	}
	defer e.close()

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return err
	}

	p.Dashboard = true
	for _, s := range p.Saved {
		if s.View != "chart" {
			continue
		}

		next := panel{Saved: s}
		if len(p.Panels) < maxPanels {
			if err := c.draw(ctx, v, &next, e.schema); err != nil {
				next.Problem = err.Error()
			}
		}
		p.Panels = append(p.Panels, next)
	}
	return c.render(w, r, v, p, nil)
}

// chartHeight returns the height of the page's line charts.
func (p *page) chartHeight() int {
	if p.Dashboard {
		return panelLineHeight
	}
	return lineHeight
}

// draw runs the statement of a panel, and sets its chart. The statement may be another user's, so it
// runs only if it is a plain query.
func (c *Console) draw(ctx context.Context, v *web.Visit, to *panel, s *schema) error {
	ctx, cancel := context.WithTimeout(ctx, panelTime)
	defer cancel()

	e, err := c.newExecution(ctx, v, to.Saved.query)
	if err != nil {
		return err
	}
	defer e.close()

	e.schema = s
	p := page{Dashboard: true}
	if err := e.describe(ctx, &p); err != nil || p.Writes || !e.selects() {
		return err
	}

	e.Facets = nil
	err = e.runView(ctx, &p)
	to.Chart = p.Chart
	to.Warning = p.Warning
	return err
}

// RunSaved sends all rows of a saved query to sink, with the parameters, filters and order that it
// was saved with.
func RunSaved(ctx context.Context, session storage.SQLSession, q storage.TeamQuery, sink storage.SQLSink) error {
	a := execution{query: savedQuery("", q), session: session}
	a.postgreSQL = dialect.Translates(session)

	var p page
	if err := a.describeSQL(ctx, &p); err != nil {
		return err
	}
	if p.Writes || !a.selects() {
		return &storage.SQLError{State: "25006", Message: "the statement must be a SELECT that changes nothing"}
	}

	out, _, err := session.Run(ctx, a.statement(0, 0), &plainTimeSink{exactSink{to: sink}})
	if warned, ok := sink.(*question.WarnedSink); ok && err == nil {
		warned.Warning = bothWarnings(out.Warning, a.valueWarning(ctx))
	}
	return err
}

// savedQuery returns the console's query for a saved one, with its stored parameters, filters and
// chart.
func savedQuery(database string, q storage.TeamQuery) query {
	view, _ := url.ParseQuery(q.View) // save has encoded it
	view.Set(keySQL, q.SQL)

	saved := parseQuery(database, view)
	if database == storage.MailDatabase {
		saved.Dialect = cmp.Or(saved.Dialect, unnamedDialect)
	}
	return saved
}

// exactSink passes on rows with their numerics as numbers.
type exactSink struct {
	to      storage.SQLSink
	columns []storage.SQLColumn
}

// Columns implements [storage.SQLSink].
func (s *exactSink) Columns(columns []storage.SQLColumn) error {
	s.columns = columns
	return s.to.Columns(columns)
}

// Row implements [storage.SQLSink].
func (s *exactSink) Row(row []storage.SQLValue) error { return s.to.Row(exactNumbers(row, s.columns)) }
