package upgrade

import (
	"context"
	"fmt"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/partition"
	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// Time limits for testing rows against CHECK constraints, which may call any function.
const (
	oneCheckTime  = 10 * time.Second
	allChecksTime = time.Minute
)

// untranslatedTables returns the users' tables, and leaves the session untranslated, so that it can evaluate their
// definitions in the stored form, as an UPDATE does.
func (d definitions) untranslatedTables(ctx context.Context, s *schema.Schema) (tables []*schema.Table) {
	for _, o := range pgsql.Must(s.Objects("type = 'table'")) {
		if !schema.Internal(o.Name) {
			tables = append(tables, s.Describe(o))
		}
	}

	if s.IsPostgreSQL() {
		pgsql.Must(d.findsRow(ctx, "SET "+pgsetting.Untranslated+" = on"))
	}
	return tables
}

// testCheck names a table whose rows fail a CHECK today. It reports an error only by its SQLSTATE, because its text may quote a value.
func (d definitions) testCheck(ctx context.Context, table *schema.Table, c *schema.Constraint) {
	ctx, cancel := context.WithTimeout(ctx, min(oneCheckTime, allChecksTime-d.checkTime))
	defer cancel()

	// In WHERE, SQLite would evaluate a constant check even if the table is empty.
	sql := "SELECT max(NOT (" + c.Expr + "\n)) FROM " + syntax.QuoteName(table.Name)

	begun := time.Now()
	fails, err := d.findsRow(ctx, "SELECT 1 WHERE ("+sql+")")
	d.checkTime += time.Since(begun)

	subject := fmt.Sprintf("database %s: table %s", d.name, namespace.Labels(table.Name))
	check := "a check"
	if c.Name != "" && !strings.HasPrefix(c.Name, partition.Mark) {
		check = "the check " + namespace.Labels(c.Name)
	}

	switch state := string(database.StateOf(err)); {
	case fails && readsSession(c):
		d.report(subject, fmt.Errorf("for some users or settings, rows fail %s, and cannot be updated", check))
	case fails, err != nil && refusesRow.MatchString(state):
		d.report(subject, fmt.Errorf("rows fail %s today, so an UPDATE of them can fail; correct them, or change the check", check))
	case err != nil && ctx.Err() != nil:
		d.report(subject, fmt.Errorf("%s was not tested within the time limit", check))
	case err != nil:
		d.report(subject, fmt.Errorf("%s could not be tested: SQLSTATE %s", check, state))
	}
}

// refusesRow matches the SQLSTATEs of bad data, of a domain's constraints, and of RAISE.
var refusesRow = lazyregexp.New(`^(22|23|P0)`)

// readsSession reports whether a check reads a setting, which is also how it learns the user.
func readsSession(c *schema.Constraint) bool {
	return strings.Contains(c.Expr, builtin.Prefix+"current_setting(")
}

func (d definitions) findsRow(ctx context.Context, sql string) (bool, error) {
	var rows storage.SQLRows
	_, _, err := d.session.Run(ctx, storage.SQLStatement{SQL: sql}, &rows)
	return len(rows.Data) > 0, err
}
