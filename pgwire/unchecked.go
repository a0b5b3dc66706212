package pgwire

import (
	"trivet/internal/pgsql/unchecked"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// resumeConstraints answers [unchecked.ResumeSQL]. Like any change of the schema, it needs the privilege own.
func (e *executor) resumeConstraints() (err error) {
	defer pgsql.Recover(&err)

	e.refreshSchema()
	current := pgsql.Must(e.Schema())

	var edits []schema.Edit
	for _, o := range pgsql.Must(current.Objects("type = 'table' AND instr(sql, ?)", unchecked.Mark)) {
		sql, ok := unchecked.Resume(o.SQL)
		if !ok {
			return pgsql.Errorf("42P16", "the suspended constraints of table %q are damaged: drop it, and import the file again", o.Name)
		}

		// An edit bypasses SQLite's checks of a new table, and the authorizer.
		name := syntax.Tokens(sql)[2]
		pgsql.Must(e.session.sql.Describe(e.ctx, "CREATE TABLE trivet_probe"+sql[name.End():]))
		edits = append(edits, schema.Edit{Name: o.Name, Table: o.Name, SQL: sql})
	}
	if edits == nil {
		return nil
	}

	in := database.Redefinition(edits)
	in.Schema = &current.Version
	_, err = e.exec(in, &storage.SQLRows{})
	return err
}
