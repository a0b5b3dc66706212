package writeset

import (
	"cmp"
	"math"
	"reflect"
	"strings"

	"trivet/internal/pgsql/inverted"
	"trivet/pgsql/syntax"
)

// A detached set follows another's DDL by replacing the tables that it has changed. Running the DDL
// again could give other rows or rowids. The set itself has no changes in those tables, because the
// DDL has locked them.

// definitionRows is the number of rows that take about as long to copy as one definition.
const definitionRows = 8

// definition is a row of sqlite_schema.
type definition struct{ kind, name, sql string }

// copyTables replaces tables and views on own by those of newest, with their indexes, triggers and rows.
// It returns errOutdated if that would take longer than copying most rows, or would miss something.
func copyTables(own, newest *Conn, names []string, most int) error {
	if err := sameHeader(own, newest); err != nil {
		return err
	}
	old, oldCost, err := own.definitions(names, most)
	if err != nil {
		return err
	}
	current, cost, err := newest.definitions(names, most)
	if err != nil || max(oldCost, cost) > most {
		return cmp.Or(err, errOutdated)
	}
	for _, d := range old {
		if err := own.db.Query("DROP "+d.kind+" IF EXISTS "+syntax.QuoteName(d.name), nil); err != nil {
			return err
		}
	}
	for _, d := range current {
		if err := own.db.Query(d.sql, nil); err != nil {
			return err
		}
	}
	for _, d := range current {
		if d.kind == "table" {
			err = cmp.Or(err, fill(own, newest, d.name))
		}
	}
	return err
}

// sameHeader returns errOutdated if a pragma has changed the header of the file.
func sameHeader(own, newest *Conn) error {
	const header = "SELECT * FROM pragma_user_version, pragma_application_id"
	mine, err := own.one(header)
	theirs, theirErr := newest.one(header)
	if err == nil && !reflect.DeepEqual(mine, theirs) {
		err = errOutdated
	}
	return cmp.Or(theirErr, err)
}

// definitions returns the definitions that belong to some tables, in the order of their creation, and
// the cost of copying them, in rows. It stops once that exceeds most.
func (c *Conn) definitions(tables []string, most int) (all []definition, cost int, err error) {
	for _, table := range tables {
		rows, err := c.all(`SELECT type, name, sql FROM sqlite_schema
			WHERE tbl_name = ? COLLATE NOCASE AND sql NOT NULL ORDER BY type IN ('index', 'trigger'), rowid`, table)
		if err != nil {
			return nil, 0, err
		}
		for _, r := range rows {
			d := definition{r[0].(string), r[1].(string), r[2].(string)}
			count, err := c.rowsOf(d, most)
			if cost += definitionRows + count; err != nil || cost > most {
				return nil, cost, err
			}
			all = append(all, d)
		}
	}
	return all, cost, nil
}

// rowsOf counts up to most rows of a definition. It returns errOutdated if the definition has data
// that cannot be copied as rows: entries of a GIN index, a counter, or rows without rowids.
func (c *Conn) rowsOf(d definition, most int) (int, error) {
	if inverted.Owns(d.name) || strings.Contains(strings.ToUpper(d.sql), "AUTOINCREMENT") {
		return 0, errOutdated
	}
	if d.kind != "table" {
		return 0, nil
	}
	if t, err := c.table(d.name); err != nil || t.opaque {
		return 0, cmp.Or(err, errOutdated)
	}
	count, err := c.one("SELECT count(*) FROM (SELECT 1 FROM "+syntax.QuoteName(d.name)+" LIMIT ?)", int64(most))
	if err != nil {
		return 0, err
	}
	return int(count[0].(int64)), nil
}

// fill fills an empty table of own from newest.
func fill(own, newest *Conn, name string) error {
	t, err := newest.table(name)
	if err != nil {
		return err
	}
	return newest.scan(t.selectRows, span{math.MinInt64, math.MaxInt64}, func(id int64, values []any) error {
		return own.insert(t, id, values)
	})
}
