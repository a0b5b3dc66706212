package sqlfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/sqlhook"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

func errNotReplaced(format string, args ...any) error {
	return &storage.SQLError{State: "2BP01", Message: fmt.Sprintf(format, args...),
		Hint: "import into a new table, and update this one with SQL"}
}

// replace deletes the table's rows and copies those of the file, within the open transaction.
func (in *Import) replace() error {
	if err := in.checkReferences(); err != nil {
		return err
	}

	effects := sqlhook.NewTally()
	in.ctx = sqlhook.WithTally(in.ctx, effects)
	if err := in.exec("DELETE FROM " + syntax.QuoteName(in.file.Table)); err != nil {
		return err
	}
	if err := in.copyAndAccount(); err != nil {
		return err
	}
	return in.checkEffects(effects)
}

// checkReferences refuses a file without the keys to which rows refer: new keys would link other rows.
func (in *Import) checkReferences() (refusal error) {
	table := quoteText(in.file.Table)
	err := in.peer.ask(in.ctx, `SELECT t.name, c.name
		FROM sqlite_schema t, pragma_foreign_key_list(t.name) k, pragma_table_info(`+table+`) c
		WHERE t.type = 'table' AND k."table" = `+table+` COLLATE NOCASE AND coalesce(k."to" = c.name COLLATE NOCASE, c.pk > 0)`,
		func(row []string) {
			if !slices.ContainsFunc(in.schema.tables[0].columns, func(name string) bool { return strings.EqualFold(name, row[1]) }) {
				refusal = errNotReplaced("table %s refers to the column %s, which the file lacks", namespace.Label(row[0]), row[1])
			}
		})
	if err != nil {
		return err
	}
	return refusal
}

// checkEffects allows changes of the table and of full-text indexes, and new rows elsewhere, as in a log.
func (in *Import) checkEffects(effects *sqlhook.Tally) error {
	err := in.peer.ask(in.ctx, "SELECT name FROM pragma_table_list WHERE type = 'shadow'",
		func(row []string) { delete(effects.Tables, row[0]) })

	switch {
	case err != nil:
		return err
	case effects.Tables["mail_outbox"].Total() > 0:
		return errNotReplaced("replacing the rows would send mail")
	}

	for _, name := range slices.Sorted(maps.Keys(effects.Tables)) {
		if rows := effects.Tables[name]; rows.Updated+rows.Deleted > 0 && !strings.EqualFold(name, in.file.Table) {
			return errNotReplaced("replacing the rows would change or delete rows of table %s", namespace.Label(name))
		}
	}
	return nil
}
