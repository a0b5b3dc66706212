package apps

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/app"
	"trivet/hosting/sitelog"
	"trivet/internal/app/d1"
	"trivet/internal/app/workers"
	"trivet/internal/pgsql/dialect"
	"trivet/node/sites"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// maxBatch limits the statements in one call of D1, which counts as one query.
const maxBatch = 10_000

// d1Limits replaces the default limits of an application with a D1 binding.
var d1Limits = app.Limits{app.Queries: 1000, app.Rows: 1_000_000}

// usesD1 reports whether a manifest gives the environment a binding with D1's behaviour.
func (e *environment) usesD1(m *workers.Manifest) bool {
	return m.AsWorkerd() && m.For(e.key.Name).HasD1()
}

// limits returns the limits in force for a deployment.
func (e *environment) limits(m *workers.Manifest, settings *storage.AppSettings) (app.Limits, error) {
	own, err := parseLimits(settings.Limits)
	if !e.usesD1(m) {
		return own, err
	}
	all := maps.Clone(d1Limits)
	maps.Copy(all, own)
	return all, err
}

// prepareD1 creates the database of a D1 binding, so that a schema can be loaded before the first
// request. It returns a note if the data was written under the rules of env.DB.
func (e *environment) prepareD1(ctx context.Context, to sites.Switch) (notes []string, _ error) {
	if !to.Deployment.Manifest.For(e.key.Name).HasD1() {
		return nil, nil
	}
	current, _ := e.manifest(ctx, to.Site) // a damaged deployment must remain replaceable
	if name := displacedD1(current.For(e.key.Name), to.Deployment.Manifest.For(e.key.Name)); name != "" {
		return nil, notDeployed(fmt.Errorf("another binding would get the data of env.%s; list it first in d1_databases", name))
	}
	if to.Environment.Database != "" && !e.usesD1(current) && e.usesD1(to.Deployment.Manifest) {
		notes = append(notes, "the D1 binding now gives D1's values: blobs are arrays, and a TEXT column "+
			"takes the bound number 5 as '5.0', which does not match a stored '5'")
	}
	_, err := e.service.store.Sites.Database(ctx, to.Site, e.key.Name)
	return notes, err
}

// displacedD1 returns the name of a D1 binding that the next deployment no longer supports, or "".
func displacedD1(current, next workers.Environment) string {
	for _, old := range current.Bindings {
		lost := func(b workers.Binding) bool { return b.Name == old.Name && b.Kind == workers.Unsupported }
		if old.Kind == workers.D1 && slices.ContainsFunc(next.Bindings, lost) {
			return old.Name
		}
	}
	return ""
}

// d1Database is the environment's database with the behaviour of D1.
type d1Database struct{ *environment }

// Query implements [app.Database].
func (d d1Database) Query(ctx context.Context, s app.Statement, into *app.Result) error {
	return d.withSession(ctx, s, func(session storage.SQLSession) error {
		return d.run(ctx, session, []app.Statement{s}, []*app.Result{into})
	})
}

// Batch implements [app.Database].
func (d d1Database) Batch(ctx context.Context, all []app.Statement, into []*app.Result) error {
	session, err := d.openSQL(ctx, consistencyOf(all...))
	if err != nil {
		return err
	}
	defer session.Close()
	return d.run(ctx, session, all, into)
}

func (d d1Database) run(
	ctx context.Context, session storage.SQLSession, all []app.Statement, into []*app.Result,
) error {
	if dialect.Translates(session) { // D1's rules for SQL are those of SQLite
		return d.execute(ctx, session, toStorage(all), into)
	}
	statements, into, err := expand(ctx, all, into)
	if err != nil {
		return err
	}
	d.keepForeignKeys(&statements[len(statements)-1])
	err = d.execute(ctx, session, statements, into)
	if d1.IsQuotedString(err) {
		d1.Requote(d.service.afterMail(ctx), session, statements)
		err = d.execute(ctx, session, statements, into)
	}
	return d1.Reword(ctx, session, err)
}

func (d d1Database) execute(
	ctx context.Context, session storage.SQLSession, statements []storage.SQLStatement, into []*app.Result,
) error {
	if len(statements) == 1 {
		return d.query(ctx, session, statements[0], into[0])
	}
	return d.batch(ctx, session, statements, into)
}

// keepForeignKeys disarms a pragma that no statement of its transaction follows. D1 ignores it, and
// the database would refuse it.
func (d d1Database) keepForeignKeys(last *storage.SQLStatement) {
	if syntax.Verb(last.SQL) == "PRAGMA" && dialect.TurnsForeignKeysOff(last.SQL) {
		last.SQL = "PRAGMA foreign_keys = ON"
		d.log(sitelog.Warn, "PRAGMA foreign_keys = OFF has no effect beyond its batch")
	}
}

// expand returns the statements in each text, and the result that each belongs to. The parameters
// are those of a text's last statement.
func expand(
	ctx context.Context, all []app.Statement, into []*app.Result,
) (statements []storage.SQLStatement, results []*app.Result, _ error) {
	for i, s := range all {
		if len(s.SQL) > d1.MaxLength {
			return nil, nil, d1.ErrTooLong
		}
		bound, err := d1.Bind(splitScript(ctx, s.SQL), s.Args)
		if err != nil {
			return nil, nil, err
		}
		for _, statement := range bound {
			statements = append(statements, statement)
			results = append(results, into[i])
		}
		if len(statements) > maxBatch {
			return nil, nil, fmt.Errorf("a batch may have %d statements; divide it", maxBatch)
		}
	}
	if statements == nil {
		return nil, nil, d1.ErrEmpty
	}
	return statements, results, nil
}

func splitScript(ctx context.Context, script string) (texts []string) {
	if s, rest := syntax.Next(pgsql.SQLite, script); s.Verb != "" && strings.Trim(rest, "; \t\r\n") == "" {
		return []string{script} // the offsets of errors count from its beginning
	}
	for _, text := range statementsOf(ctx, script) {
		texts = append(texts, text)
	}
	return texts
}
