package schema

import (
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

func describe(sql string) *Table {
	return (&Schema{}).Describe(Object{Kind: "table", Name: "t", Table: "t", SQL: sql})
}

// A rebuild writes a table from its description, so nothing may be lost on the way.
func TestDescriptionKeepsTheDefinition(t *testing.T) {
	table := describe(`CREATE TABLE t ( ` + StrictMark + ` id INTEGER PRIMARY KEY,
		"Name" varchar(9) NOT NULL DEFAULT 'x' COLLATE NOCASE, parent int REFERENCES t (id),
		twice int GENERATED ALWAYS AS (id * 2) STORED, CONSTRAINT named UNIQUE (parent, "Name"))`)
	for _, table := range []*Table{table, describe(table.Create())} {
		name := table.Column("name")
		switch {
		case !table.Strict || table.Key() != table.Column("id"):
			t.Errorf("the mark or the key is lost: %s", table.Create())
		case name.Type != types.Named("varchar(9)") || !table.Required(name):
			t.Errorf("the column is %s", table.ColumnSQL(name))
		case table.Required(table.Column("parent")) || len(table.Stored()) != 3:
			t.Errorf("the other columns are wrong: %s", table.Create())
		case !table.Constraint("named").Covers("Name") || table.Constraint("named").Covers("id"):
			t.Errorf("the constraint is wrong: %s", table.Create())
		}
	}
}

func TestWidthOfAnIntColumn(t *testing.T) {
	wide, reads := int64(0), 0
	w := &Width{table: describe("CREATE TABLE t (n INT)"), column: "n",
		read: func(string, ...any) ([][]any, error) {
			reads++
			return [][]any{{wide}}, nil
		}}
	if w.Wide(false) {
		t.Error("a narrow column is wide")
	}
	wide = 1
	if w.Wide(false) || reads != 1 {
		t.Errorf("the column was measured %d times", reads)
	}
	if !w.Wide(true) {
		t.Error("measuring afresh misses a wide value")
	}
	wide = 0
	if !w.Wide(true) {
		t.Error("a wide column became narrow again")
	}
}

func TestUnreadableColumnCountsAsWide(t *testing.T) {
	w := &Width{table: describe("CREATE TABLE t (n INT)"), column: "n",
		read: func(string, ...any) ([][]any, error) { return nil, pgsql.ErrCanceled }}
	if !w.Wide(false) {
		t.Error("the column is narrow")
	}
}
