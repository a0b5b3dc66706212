package pgwire

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// The expected fields are those of PostgreSQL 15, which also has a detail for checks and NOT NULL.
func TestConstraintErrorsArePostgreSQLs(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	expectValues(t, c, [][2]string{{`CREATE DOMAIN email AS text CHECK (VALUE ~ '@');
		CREATE TABLE shelf (id serial PRIMARY KEY, name text UNIQUE, owner email);
		CREATE UNIQUE INDEX folded ON shelf (lower(owner));
		CREATE TABLE book (id serial PRIMARY KEY, home int NOT NULL REFERENCES shelf ON DELETE RESTRICT,
			at int REFERENCES shelf, pages int CHECK (pages > 0));
		INSERT INTO shelf (name, owner) VALUES ('top', 'a@x'), ('low', NULL);
		INSERT INTO book (home, at) VALUES (1, 2)`, ""}})

	const missing = `23503|book||book_at_fkey|insert or update on table "book" violates foreign key ` +
		`constraint "book_at_fkey"|Key (at)=(9) is not present in table "shelf".`
	for sql, want := range map[string]string{
		"INSERT INTO shelf (name) VALUES ('new'), ('top')": `23505|shelf||shelf_name_key|duplicate key ` +
			`value violates unique constraint "shelf_name_key"|Key (name)=(top) already exists.`,
		"INSERT INTO shelf (owner) VALUES ('A@x')": `23505|shelf||folded|duplicate key value violates ` +
			`unique constraint "folded"|Key (lower(owner))=(a@x) already exists.`,
		"UPDATE book SET home = NULL": `23502|book|home||null value in column "home" of relation "book" ` +
			`violates not-null constraint|`,
		"UPDATE book SET id = NULL": `23502|book|id||null value in column "id" of relation "book" ` +
			`violates not-null constraint|`,
		"UPDATE book SET pages = 0": `23514|book||book_pages_check|new row for relation "book" violates ` +
			`check constraint "book_pages_check"|`,
		"UPDATE shelf SET owner = name": `23514|||email_check|value for domain email violates check ` +
			`constraint "email_check"|`,
		"INSERT INTO book VALUES (DEFAULT, 1, 9)":           missing,
		"INSERT INTO book (home, at) VALUES (1, 1), (1, 9)": missing,
		"UPDATE book SET at = at + 7":                       missing,
		"DELETE FROM shelf WHERE name = 'top'": `23503|book||book_home_fkey|update or delete on table ` +
			`"shelf" violates foreign key constraint "book_home_fkey" on table "book"|Key (id)=(1) is ` +
			`still referenced from table "book".`,
		// The key 7 is not to blame, although the failed transaction no longer has its row.
		"BEGIN; INSERT INTO shelf VALUES (7); INSERT INTO book VALUES (5, 7, 9)": "23503||||a changed " +
			"row violates foreign key constraints|",
	} {
		_, err := c.Exec(t.Context(), sql)
		e, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			t.Fatalf("%s: %v, want a PgError", sql, err)
		}

		got := strings.Join([]string{e.Code, e.TableName, e.ColumnName, e.ConstraintName, e.Message, e.Detail}, "|")
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", sql, got, want)
		}
		must(c.Exec(t.Context(), "ROLLBACK"))
	}
}
