package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/node/answers"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/internal/storage/question"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

func (t *trial) databases(ctx context.Context) error {
	all, err := t.store.Databases(ctx, false)
	for _, d := range all {
		t.report("database "+d.Name+" was not tried", t.database(ctx, d.Name))
	}
	return err
}

// definitions compiles the definitions of one database. Its methods fail through [pgsql.Abort].
type definitions struct {
	*trial
	name    string
	session storage.SQLSession
}

func (t *trial) database(ctx context.Context, name string) (err error) {
	defer pgsql.Recover(&err)

	session, err := t.store.OpenSQL(ctx, storage.SQLUser{Operator: true}, name, storage.ConsistencyLocal)
	if err != nil {
		return err
	}
	defer session.Close()

	d := definitions{t, name, session}
	if translated, ok := session.(plpgsql.Session); ok {
		d.compilePostgreSQL(ctx, pgsql.Must(translated.Compiler(ctx)))
	} else {
		d.compileSQLite(ctx)
	}
	return nil
}

func (d definitions) fails(object string, problem error) {
	d.report(fmt.Sprintf("database %s: %s", d.name, namespace.Labels(object))+wouldFail, problem)
}

func (d definitions) compile(ctx context.Context, object, sql string) (compiles bool) {
	_, err := d.session.Describe(ctx, sql)
	isUnpopulated := database.StateOf(err) == "55000" // a materialized view
	if err != nil && !isUnpopulated && !d.failsAlready(ctx, sql, err) {
		d.fails(object, err)
	}
	return err == nil || isUnpopulated
}

// compileView also tries a condition, which may be refused on a view that has side effects.
func (d definitions) compileView(ctx context.Context, s *schema.Schema, view *schema.Table) (compiles bool) {
	all := "SELECT * FROM " + namespace.SQL(s.Path.Full(view.Name))
	if compiles = d.compile(ctx, "view "+view.Name, all); compiles && len(view.Columns) > 0 {
		d.compile(ctx, "a condition on the view "+view.Name, all+" WHERE "+syntax.QuoteName(view.Columns[0].Name)+" IS NULL")
	}
	return compiles
}

func (d definitions) compilePostgreSQL(ctx context.Context, c plpgsql.Compiler) {
	s := c.Env.Schema
	d.nameHiddenParents(s)

	for _, r := range routine.Of(s).All() {
		d.fails(r.Kind()+" "+r.Key(), c.Beside(r.Name).Routine(r))
		d.nameOpenJoinsInRoutine(r)
	}

	var failing []string // they keep no results
	for _, o := range pgsql.Must(s.Objects("type IN ('table', 'view')")) {
		if schema.Internal(o.Name) {
			continue
		}
		table, err := s.Table(o.Name)
		if table == nil {
			d.fails(o.Kind+" "+o.Name, err)
			continue
		}

		switch table.RelKind() {
		case "v":
			d.nameOpenJoinsInView(s, "view", table)
			if !d.compileView(ctx, s, table) {
				failing = append(failing, "view "+namespace.Label(o.Name))
			}
		case "m":
			d.nameOpenJoinsInView(s, "materialized view", table)
			if !d.compile(ctx, "materialized view "+o.Name, routine.FromHome(s, pgddl.ViewSource(s, table))) {
				failing = append(failing, "materialized view "+namespace.Label(o.Name))
			}
		}
		for _, g := range routine.Triggers(table) {
			d.fails("trigger "+g.Name+" on "+o.Name, c.Beside(o.Name).Trigger(table, g))
			d.nameChangedTrigger(s, table, g)
		}
	}

	for _, r := range pgsql.Must(pgddl.Outdated(c.Env)) {
		if slices.Contains(failing, r.Object) {
			continue
		}

		remedy := "once all nodes are upgraded, run: " + r.SQL
		if r.SQL == "" {
			remedy = "rewrite the definition: " + r.Reason
		}
		d.lines = append(d.lines, fmt.Sprintf("database %s: %s keeps the results of an earlier release, which may be wrong; %s",
			d.name, r.Object, remedy))
	}

	d.nameChangedZones(ctx, s)
}

func (d definitions) compileSQLite(ctx context.Context) {
	s := pgsql.Must(schema.Open(func(sql string, args ...any) ([][]any, error) {
		return d.session.Inspect(ctx, storage.SQLStatement{SQL: sql, Args: args})
	}))
	d.nameHiddenParents(s)
	d.nameDateArithmetic(s)

	for _, o := range pgsql.Must(s.Objects("type = 'view'")) {
		d.compile(ctx, "view "+o.Name, "SELECT * FROM "+syntax.QuoteName(o.Name))
	}

	// SQLite compiles a trigger only with a statement that fires it, and so with that statement's others.
	for _, o := range pgsql.Must(s.Objects("type = 'trigger'")) {
		if schema.Internal(o.Name) {
			continue
		}
		object := "statements that fire the trigger " + o.Name + " on " + o.Table
		if sql, err := firingStatement(s, o); err != nil {
			d.fails(object, err)
		} else {
			d.compile(ctx, object, sql)
		}
	}

	d.nameChangedZones(ctx, s)
}

// nameHiddenParents names the tables whose foreign keys act on the wrong rows.
func (d definitions) nameHiddenParents(s *schema.Schema) {
	for _, name := range []string{"old", "new"} {
		hides := func(c *schema.Constraint) bool { return pgddl.HidesParent(name, c) }
		if t := pgsql.Must(s.Table(name)); t != nil && slices.ContainsFunc(t.Constraints, hides) {
			d.lines = append(d.lines, fmt.Sprintf("database %s: because of its name, the foreign keys of table %s "+
				"can change or delete the wrong rows; rename the table, and check its rows", d.name, t.Name))
		}
	}
}

// firingStatement returns a statement that would fire one of SQLite's triggers.
func firingStatement(s *schema.Schema, trigger schema.Object) (string, error) {
	table := syntax.QuoteName(trigger.Table)
	for token := range syntax.Scan(trigger.SQL) {
		switch {
		case token.Is("INSERT"):
			return "INSERT INTO " + table + " DEFAULT VALUES", nil
		case token.Is("DELETE"):
			return "DELETE FROM " + table, nil
		case token.Is("UPDATE"):
			columns, err := s.Read("SELECT name FROM pragma_table_info(?)", trigger.Table)
			var assignments []string
			for _, c := range columns {
				assignments = append(assignments, syntax.QuoteName(fmt.Sprint(c[0]))+" = NULL")
			}
			return "UPDATE " + table + " SET " + strings.Join(assignments, ", "), err
		}
	}
	return "", fmt.Errorf("its definition names no event: %.80s", trigger.SQL)
}

func (t *trial) savedQueries(ctx context.Context) error {
	all, err := answers.AllSaved(ctx, t.store)
	if err != nil {
		return err
	}

	for _, q := range all {
		if !q.Owner.Disabled {
			t.report(fmt.Sprintf("saved query %q", q.Program)+wouldFail, t.compileQuery(ctx, q))
		}
	}
	return nil
}

// compileQuery compiles the statements of a saved query with its owner's rights, up to the first
// that changes the schema. No release runs one whose database is gone.
func (t *trial) compileQuery(ctx context.Context, q answers.Saved) error {
	session, err := q.Open(ctx, t.store, question.OfSaved(q.TeamQuery))
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer session.Close()

	for rest := q.SQL; ; {
		d, err := session.Describe(ctx, rest)
		if err != nil || d.Empty || d.Kind.Needs == database.PrivilegeOwn {
			return err
		}
		rest = d.Rest
	}
}
