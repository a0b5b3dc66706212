package sql

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"trivet/internal/storage/sqlhook"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

// MaxWriteStatements is how many statements write mode runs as one transaction.
const MaxWriteStatements = 100

// write previews the effect of statements, or commits them if the form confirms that preview.
func (c *Console) write(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()

	if err := r.ParseForm(); err != nil {
		return &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
	}
	form := r.PostForm
	if form.Has(keyRemove) {
		return c.remove(w, r, v)
	}

	q := parseQuery(r.PathValue("database"), previewedOr(form))
	q.Write = true
	e, err := c.newExecution(ctx, v, q)
	if err != nil {
		return err
	}
	defer e.close()

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return err
	}
	if err := e.describe(ctx, p); err != nil || p.Unfilled && !form.Has("commit") {
		return c.render(w, r, v, p, err)
	}
	if p.Question = e.askAboutNumbers(ctx, p, v.T("number.point")); p.Question != nil {
		return c.render(w, r, v, p, nil)
	}
	if !p.Writes || q.View == "plan" {
		http.Redirect(w, r, q.url(), http.StatusSeeOther) // a read needs only its URL
		return nil
	}

	commit := form.Get("commit") != ""
	done, err := e.transact(ctx, e.runAll, func(done *change) bool {
		return commit && form.Get("expected") == strconv.FormatInt(done.Rows, 10) &&
			(!form.Has(keyEffects) || done.confirmedBy(form))
	})
	if err != nil {
		return c.render(w, r, v, p, err)
	}
	if done.committed {
		http.Redirect(w, r, fmt.Sprintf("%s&%s=%d", q.url(), keyChanged, done.Rows), http.StatusSeeOther)
		return nil
	}

	done.Differs = commit
	done.Action = query{Database: q.Database}.url()
	done.Fields = []field{{keyPreviewed, q.form().Encode()}}
	p.Change = done
	return c.render(w, r, v, p, nil)
}

// keyPreviewed is the field in which a preview keeps its query. It is encoded, so that browsers do
// not change its line ends.
const keyPreviewed = "_previewed"

// previewedOr returns the query that a form confirms, or else the form itself.
func previewedOr(form url.Values) url.Values {
	if previewed, err := url.ParseQuery(form.Get(keyPreviewed)); err == nil && len(previewed) > 0 {
		return previewed
	}
	return form
}

func ignore([]storage.SQLValue) {}

// runAll runs the statements of the query.
func (e *execution) runAll(ctx context.Context, done *change) error {
	for rest := e.SQL; ; {
		about, err := e.session.Describe(ctx, rest)
		if err == nil && !about.Empty {
			err = e.runFirst(ctx, rest, about, done)
		}
		if err != nil || about.Empty {
			return e.locate(err, e.SQL, rest)
		}
		rest = about.Rest
	}
}

// runFirst runs the first statement of sql, and adds its effects to done.
func (e *execution) runFirst(ctx context.Context, sql string, about storage.SQLDescription, done *change) error {
	if about.Kind.Transaction != "" {
		return &storage.SQLError{State: "25001", Message: "the statements are one transaction already", Hint: "leave out BEGIN, COMMIT and ROLLBACK"}
	}

	done.Statements++
	if done.Statements > MaxWriteStatements {
		return &storage.SQLError{State: "54000", Message: fmt.Sprintf("more than %d statements", MaxWriteStatements), Hint: "run them in parts, or import them as an .sql file"}
	}

	sql = syntax.Read(e.lexicalDialect(), sql[:len(sql)-len(about.Rest)]).Text
	if syntax.Verb(sql) == "ALTER" {
		if err := done.countLosses(ctx, e.session, sql); err != nil {
			return err
		}
		ctx = sqlhook.WithTally(ctx, nil) // it may move the rows to a new table, and drop the old one
	}

	e.prepareBinding(ctx, sql)
	sql, values := e.bound(sql)
	out, _, err := e.session.Run(ctx, storage.SQLStatement{SQL: sql, Named: values}, &exactSink{to: &returnedRows{of: done}})
	done.Rows += out.Changed
	if out.Warning != "" {
		done.Warnings = append(done.Warnings, out.Warning)
	}
	done.Schema = done.Schema || about.Kind.Needs.String() == "own"
	return err
}
