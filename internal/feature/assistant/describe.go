package assistant

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/question"
	"trivet/storage"
)

type describeInput struct {
	Database string `json:"database" jsonschema:"a name from list_databases"`
	Match    string `json:"match,omitempty" jsonschema:"describe only the tables whose names contain this"`
	Offset   uint32 `json:"offset,omitempty" jsonschema:"the number of tables to skip"`
}

type description struct {
	Tables []table `json:"tables"`
	Extent
}

type table struct {
	Name        string   `json:"name"`
	View        bool     `json:"view,omitempty"`
	Comment     string   `json:"comment,omitempty"`
	Columns     []column `json:"columns"`
	Constraints []string `json:"constraints,omitempty"`
	Problem     string   `json:"problem,omitempty" jsonschema:"why it cannot be described"`

	key any // identifies it in the catalogue; nil for a mail view, which is complete already
}

type column struct {
	Name    string `json:"name"`
	Type    string `json:"type" jsonschema:"empty for an expression in the dialect sqlite"`
	NotNull bool   `json:"not_null,omitempty"`
	Comment string `json:"comment,omitempty"`
	Values  string `json:"values,omitempty" jsonschema:"the labels of an enum"`
}

// catalogue has the queries that describe the tables of a dialect.
type catalogue struct {
	tables      string // returns key, name, whether it is a view, comment
	columns     string // takes a key; returns the fields of [column]
	constraints string // takes a key
}

var postgreSQLCatalogue = catalogue{
	tables: `SELECT c.oid::bigint, quote_ident(n.nspname) || '.' || quote_ident(c.relname), (c.relkind IN ('v', 'm'))::int,
		obj_description(c.oid, 'pg_class') FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname <> 'information_schema' AND left(n.nspname, 3) <> 'pg_'
		AND c.relkind IN ('r', 'p', 'v', 'm') AND NOT c.relispartition ORDER BY 2`,
	columns: `SELECT quote_ident(attname), format_type(atttypid, atttypmod), attnotnull::int, col_description(attrelid, attnum),
		(SELECT string_agg(enumlabel, ', ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = atttypid)
		FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
	constraints: "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = $1 ORDER BY conname",
}

var sqliteCatalogue = catalogue{
	tables: `SELECT name, name, type = 'view', NULL FROM pragma_table_list WHERE schema = 'main' AND type <> 'shadow'
		AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'trivet_*' ORDER BY name`,
	columns: `SELECT name, lower(type), "notnull", NULL, NULL FROM pragma_table_xinfo(?) WHERE hidden <> 1 ORDER BY cid`,
	constraints: `SELECT 'PRIMARY KEY (' || group_concat(name, ', ' ORDER BY pk) || ')' FROM pragma_table_info(?1) WHERE pk HAVING count(*)
		UNION ALL SELECT 'FOREIGN KEY (' || group_concat("from", ', ' ORDER BY seq) || ') REFERENCES ' || "table" ||
		ifnull('(' || group_concat("to", ', ' ORDER BY seq) || ')', '') FROM pragma_foreign_key_list(?1) GROUP BY id`,
}

func catalogueOf(session storage.SQLSession) catalogue {
	if dialect.Translates(session) {
		return postgreSQLCatalogue
	}
	return sqliteCatalogue
}

// maxTables limits the tables of one result.
const maxTables = 100

func (c *caller) describeTables(ctx context.Context, in describeInput) (description, error) {
	out := description{[]table{}, Extent{URL: c.consoleURL(in.Database)}}
	session, err := c.open(ctx, in.Database)
	if err != nil {
		return out, err
	}
	defer session.Close()

	all, err := listTables(ctx, session, in.Database)
	if err != nil {
		return out, err
	}
	all = slices.DeleteFunc(all, func(t table) bool { return !strings.Contains(strings.ToLower(t.Name), strings.ToLower(in.Match)) })

	for i := int(in.Offset); i < len(all); i++ {
		t := all[i]
		if err := out.complete(ctx, session, &t); err != nil { // such as a view of a dropped table
			t.Problem = out.shorten(err.Error(), maxLabel)
		}

		fits := out.fits(t) && len(out.Tables) < maxTables
		if !fits && len(out.Tables) == 0 {
			return out, fmt.Errorf("%s is too wide to describe; query the catalogue for it, and skip it with offset %d", t.Name, i+1)
		}
		if !fits {
			out.cut("There are %d tables; go on with offset %d, or use match.", len(all), i)
			break
		}
		out.Tables = append(out.Tables, t)
	}
	return out, ctx.Err()
}

func listTables(ctx context.Context, session storage.SQLSession, database string) (all []table, _ error) {
	if question.Database(database) == storage.MailDatabase {
		return mailViews(), nil
	}

	rows, err := selectRows(ctx, session, catalogueOf(session).tables)
	for _, row := range rows {
		comment, _ := row[3].(string)
		all = append(all, table{key: row[0], Name: fmt.Sprint(row[1]), View: row[2] == int64(1), Comment: comment})
	}
	return all, err
}

func mailViews() (all []table) {
	for _, view := range storage.MailViews() {
		if !slices.Contains(mailview.OfMessages, view.Name) {
			continue
		}

		t := table{Name: mailview.Schema + "." + view.Name, View: true, Comment: view.Text}
		for _, c := range view.Columns {
			t.Columns = append(t.Columns, column{Name: c.Name, Type: c.Type, Comment: c.Text})
		}
		all = append(all, t)
	}
	return all
}

// complete adds the columns and constraints to a table.
func (d *description) complete(ctx context.Context, session storage.SQLSession, t *table) error {
	if t.key == nil {
		return nil
	}
	label := func(value any) string { return d.shorten(value, maxLabel) }
	t.Comment = label(t.Comment)

	columns, err := selectRows(ctx, session, catalogueOf(session).columns, t.key)
	if err != nil {
		return err
	}
	for _, row := range columns {
		t.Columns = append(t.Columns, column{label(row[0]), label(row[1]), row[2] == int64(1), label(row[3]), label(row[4])})
	}

	constraints, err := selectRows(ctx, session, catalogueOf(session).constraints, t.key)
	for _, row := range constraints {
		t.Constraints = append(t.Constraints, label(row[0]))
	}
	return err
}
