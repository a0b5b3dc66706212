package pgwire

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/partition"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// Programs parse the messages and fields of constraint errors, so those of a postgresql database are
// PostgreSQL's.

// reword gives an error PostgreSQL's message. kind is the first word of SQLite's.
func (v *constraintError) reword(kind string, stmt *statement) {
	if v.table == "" && v.constraint != "" && stmt.translation != nil {
		for _, t := range stmt.Tables {
			named := func(o schema.Object) bool { return o.Name == v.constraint }
			if v.table == "" && (t.Constraint(v.constraint) != nil || slices.ContainsFunc(t.Dependents, named)) {
				v.table = t.Name
			}
		}
	}

	v.namespace, _ = namespace.Split(v.table)
	v.table = schema.Visible(v.table)
	v.constraint = schema.Visible(partition.OwnName(v.constraint))
	switch {
	case kind == "UNIQUE" && (stmt.Verb == "CREATE" || stmt.Verb == "ALTER"):
		v.message = fmt.Sprintf(`could not create unique index: table "%s" has duplicate keys`, v.table)
		v.detail = ""
	case kind == "UNIQUE":
		v.message = fmt.Sprintf(`duplicate key value violates unique constraint "%s"`, v.constraint)
	case kind == "NOT NULL":
		v.message = fmt.Sprintf(`null value in column "%s" of relation "%s" violates not-null constraint`,
			v.column, v.table)
	case kind == "CHECK" && v.table != "":
		v.message = fmt.Sprintf(`new row for relation "%s" violates check constraint "%s"`, v.table, v.constraint)
	case kind == "CHECK":
		v.message = fmt.Sprintf(`new row violates check constraint "%s"`, v.constraint)
	}
}

var quotedName = regexp.MustCompile(`(constraint|column|relation|table) "([^"]*)"`)

// withNames adds the fields that the message of an error names, which is already PostgreSQL's.
func withNames(err error, message string) error {
	names := map[string]string{}
	for _, found := range quotedName.FindAllStringSubmatch(message, -1) {
		names[found[1]] = found[2]
	}
	return &constraintError{error: err, table: cmp.Or(names["relation"], names["table"]), column: names["column"],
		constraint: names["constraint"]}
}

// foreignKeyFailed is all that SQLite says about a violated foreign key.
const foreignKeyFailed = "FOREIGN KEY constraint failed"

// reference is a foreign key that a statement may have violated.
type reference struct {
	*schema.Constraint
	child, parent *schema.Table
	incoming      bool // the statement changes the parent
}

// brokenReference finds the foreign key that a statement has violated, by computing its keys again.
func (e *executor) brokenReference(err error, stmt *statement, args []storage.SQLValue) error {
	suspects, _ := referencesOf(stmt) // on failure, still report the original error
	var found []error
	for _, r := range suspects {
		if key, _ := r.findKey(e, stmt, args); key != nil {
			found = append(found, r.violation(err, key))
		}
	}

	// A failed transaction has lost its own rows, so keys that refer to those seem to be violated too.
	if len(found) == 1 || len(found) > 1 && e.session.sql.Status() != database.TxFailed {
		return found[0]
	}
	if len(suspects) == 1 && routine.Triggers(stmt.Tables[0]) == nil && !suspects[0].cascades(stmt) {
		return suspects[0].violation(err, nil)
	}
	return &constraintError{error: err, message: "a changed row violates foreign key constraints"}
}

// referencesOf returns the foreign keys from and to the table that a statement changes.
func referencesOf(stmt *statement) (all []reference, err error) {
	defer pgsql.Recover(&err)

	if stmt.translation == nil || stmt.Keys == nil && stmt.OldKeys == nil {
		return nil, nil
	}

	t := stmt.Tables[0]
	tables := stmt.Tables[:1:1]
	if stmt.OldKeys != nil {
		for _, o := range pgsql.Must(stmt.schema.Objects(referring, t.Name)) {
			tables = append(tables, pgsql.Must(stmt.schema.Table(o.Name)))
		}
	}

	for i, child := range tables {
		if child == nil || child.PartitionOf != "" {
			continue // it has just been dropped, or its root has its keys
		}

		for _, c := range child.Constraints {
			if c.Kind != syntax.ForeignKey || i == 0 && stmt.Verb == "DELETE" || i > 0 && c.Parent != t.Name {
				continue
			}
			if parent := pgsql.Must(stmt.schema.Table(c.Parent)); parent != nil {
				all = append(all, reference{c, child, parent, i > 0})
			}
		}
	}
	return all, nil
}

// referring selects the tables that have a foreign key to a table.
const referring = `type = 'table' AND
	EXISTS (SELECT 1 FROM pragma_foreign_key_list(sqlite_schema.name) WHERE "table" = ?)`

// cascades reports whether the foreign key changes the child's rows, instead of refusing the statement.
func (r reference) cascades(stmt *statement) bool {
	action := r.OnUpdate
	if stmt.Verb == "DELETE" {
		action = r.OnDelete
	}
	return r.incoming && action != "" && action != "RESTRICT"
}

func (r reference) parentColumns() []string {
	if key := r.parent.PrimaryKey(); r.ParentColumns == nil && key != nil {
		return key.Columns
	}
	return r.ParentColumns
}

// findKey returns the values of the first key that violates the foreign key, or nil.
func (r reference) findKey(e *executor, stmt *statement, args []storage.SQLValue) (key []string, err error) {
	defer pgsql.Recover(&err)

	keys := stmt.Keys
	own := r.Columns
	test := "NOT IN"
	table, other, otherColumns := r.child, r.parent, r.parentColumns()

	if r.incoming {
		keys = stmt.OldKeys
		own = otherColumns
		test = "IN"
		table = r.parent
		other = r.child
		otherColumns = r.Columns
	}

	if keys == nil || keys(own) == "" || r.cascades(stmt) {
		return nil, nil
	}

	args = append(pgsql.Must(stmt.fit(args, e.Zone())), int64(1))
	rows := pgsql.Must(stmt.schema.Read(fmt.Sprintf("WITH pg_keys(%[1]s) AS (%[2]s) SELECT * FROM pg_keys "+
		"WHERE (%[1]s) = (%[1]s) AND (%[1]s) %[3]s (SELECT %[4]s FROM %[5]s) LIMIT $%[6]d",
		syntax.Identifiers(own), keys(own), test, syntax.Identifiers(otherColumns),
		syntax.QuoteName(other.Name), len(args)), args...))
	for _, row := range rows {
		for i, v := range row {
			key = append(key, table.Column(own[i]).Type.In(e.Zone()).Format(v))
		}
	}
	return key, nil
}

// violation describes the violation of the foreign key by the given values, which may be unknown.
func (r reference) violation(err error, key []string) error {
	child := schema.Visible(r.child.Name)
	parent := schema.Visible(r.parent.Name)
	name := partition.OwnName(r.Name)
	v := &constraintError{error: err, table: child, constraint: name,
		message: fmt.Sprintf(`insert or update on table "%s" violates foreign key constraint "%s"`, child, name)}
	v.namespace, _ = namespace.Split(r.child.Name)

	columns := r.Columns
	problem := `is not present in table "` + parent + `".`
	if r.incoming {
		v.message = fmt.Sprintf(`update or delete on table "%s" violates foreign key constraint "%s" `+
			`on table "%s"`, parent, name, child)
		columns = r.parentColumns()
		problem = `is still referenced from table "` + child + `".`
	}

	if key != nil {
		v.detail = fmt.Sprintf("Key (%s)=(%s) %s", strings.Join(columns, ", "), strings.Join(key, ", "), problem)
	}
	return v
}
