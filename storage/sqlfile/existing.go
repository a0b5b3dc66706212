package sqlfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql"
	pgschema "trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// Before an import into a table that has rows, the file's rows are compared with them. That happens before the
// import's transaction, which would otherwise conflict with every other writer of the table.

// presence says how a row of the file relates to the table's rows.
type presence uint8

const (
	absent   presence = iota
	sameKey           // a row has its key and its values
	otherKey          // a row has its key, and other values
	equal             // it has no key, and a row has its values
)

// comparison finds the rows of a file in its table.
type comparison struct {
	*Import
	holder  string         // the table that stores the rows; see [Import.holderOf]
	columns []storedColumn // of in.target
	key     []int          // positions in columns; empty if the file lacks a column of each key
	found   []presence     // by position in the file
	lines   []int32        // likewise
}

// compare decides which rows of the file are left out or replace others. It fails if that is the user's decision.
func (in *Import) compare() error {
	r, how := cmp.Or(in.refusals, &refusals{}), in.file.Existing
	tableDecides := how == "" && (r.ignores || r.replaces)
	if !in.append || in.file.Replace || tableDecides || how == importtrial.Add && in.trial == nil {
		return nil
	}

	undo, err := in.widenForNow()
	if err != nil {
		return err
	}
	defer undo()

	c := &comparison{Import: in}
	if err := c.run(); err != nil {
		return fmt.Errorf("compare the file with the rows of %s: %w; --existing add imports it without that", in.file.Table, err)
	}

	question := cmp.Or(c.rowsThatAre(otherKey), c.rowsThatAre(equal))
	if in.trial != nil {
		in.trial.Existing = question
	}

	switch {
	case how == importtrial.Add:
		return nil
	case how == "" && question != nil && in.trial == nil:
		return question
	case how == importtrial.Replace && c.found != nil && len(c.key) == 0:
		return errNotReplaced("the file has no key of %s, by which its rows could replace others", in.file.Table)
	}

	in.present = c.found
	if how == importtrial.Replace && slices.Contains(c.found, otherKey) {
		in.upsert = c.upsertClause()
		return c.refuseRepeatedKeys()
	}
	return nil
}

// omits reports whether the row at a position in the file is left out, because the table has it.
func (in *Import) omits(position int64) bool {
	return in.present != nil && in.present[position] != absent && (in.present[position] != otherKey || in.upsert == "")
}

func (c *comparison) run() (err error) {
	if c.columns, err = c.storedColumns(); err != nil || c.columns == nil {
		return err
	}

	if c.holder, err = c.holderOf(c.target.name); err != nil {
		return err
	}

	rows, err := c.askNumber("SELECT count(*) FROM (SELECT 1 FROM " + syntax.QuoteName(c.holder) + " LIMIT 1)")
	if err != nil || rows == 0 {
		return err
	}
	if c.key, err = c.findKey(); err != nil {
		return err
	}

	if err := c.peer.send(c.ctx, c.switchTo(stored)); err != nil {
		return err
	}
	if err := c.findRows(); err != nil {
		return err
	}
	return c.peer.send(c.ctx, c.switchTo(translated))
}

// holderOf returns the table that stores the rows of one, which for a partition is the topmost.
func (in *Import) holderOf(table string) (string, error) {
	if !in.translates() {
		return table, nil
	}

	noRows := func(string, ...any) ([][]any, error) { return nil, nil } // the definition tells enough
	parent, schema := "", pgschema.Schema{Dialect: pgsql.PostgreSQL, Read: noRows}
	err := in.peer.ask(in.ctx, "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = "+quoteText(table)+" COLLATE NOCASE",
		func(row []string) {
			parent = schema.Describe(pgschema.Object{Kind: "table", Name: table, SQL: row[0]}).PartitionOf
		})
	if err != nil || parent == "" {
		return table, err
	}
	return in.holderOf(parent)
}

// keysQuery lists the columns of a table's keys with their collations, the primary key first.
const keysQuery = `SELECT '', name, '' FROM pragma_table_info(%[1]s)
		WHERE pk AND NOT EXISTS (SELECT 1 FROM pragma_index_list(%[1]s) WHERE origin = 'pk')
	UNION ALL SELECT * FROM (SELECT i.name, coalesce(c.name, ''), c.coll FROM pragma_index_list(%[1]s) i, pragma_index_xinfo(i.name) c
		WHERE i."unique" AND NOT i.partial AND c.key ORDER BY i.origin <> 'pk', i.seq DESC, c.seqno)`

// findKey returns the columns of the primary key, or else of a unique index, if the file has them all. It sets their
// collations.
func (c *comparison) findKey() (key []int, _ error) {
	var names []string
	keys, collations := map[string][]int{}, map[string][]string{}
	err := c.peer.ask(c.ctx, fmt.Sprintf(keysQuery, quoteText(c.holder)), func(row []string) {
		names = append(names, row[0])
		keys[row[0]] = append(keys[row[0]], indexOfName(c.target.columns, row[1]))
		collations[row[0]] = append(collations[row[0]], row[2])
	})

	if at := slices.IndexFunc(names, func(name string) bool { return !slices.Contains(keys[name], -1) }); at >= 0 {
		key = keys[names[at]]
		for n, i := range key {
			c.columns[i].collation = cmp.Or(collations[names[at]][n], "BINARY")
		}
	}
	return key, err
}

// findRows fills found. Rows with a key are looked up by it. The others are compared in the remaining columns.
func (c *comparison) findRows() error {
	c.found, c.lines = make([]presence, c.target.rows), make([]int32, c.target.rows)
	keyed, keyless := &keyLookup{comparison: c}, newValueLookup(c)
	row := make([]storage.SQLValue, len(c.columns))

	position := -1
	err := c.eachRow(c.target, func(values []storage.SQLValue, line int) error {
		position++
		c.lines[position] = int32(line)
		for i, v := range values {
			row[i] = c.columns[i].stored(v)
		}
		if len(c.key) > 0 && !slices.ContainsFunc(c.key, func(i int) bool { return row[i] == nil }) {
			return keyed.add(position, row)
		}
		keyless.add(position, row)
		return nil
	})
	if err == nil {
		err = keyed.flush()
	}
	if err != nil {
		return err
	}
	return keyless.flush()
}

// rowsThatAre names the rows with a presence, apart from those of an interrupted import. It returns nil for none.
func (c *comparison) rowsThatAre(p presence) *importtrial.ExistingError {
	e := &importtrial.ExistingError{Table: namespace.Label(c.file.Table)}
	for position, found := range c.found {
		if found == p && !c.isResumed(1, int64(position)) {
			e.Count(int(c.lines[position]))
		}
	}
	if e.Rows == 0 {
		return nil
	}

	for _, i := range c.key {
		if p == otherKey {
			e.Key = append(e.Key, c.columns[i].name)
		}
	}
	return e
}

// upsertClause returns the end of an INSERT whose rows replace those with their key.
func (c *comparison) upsertClause() string {
	var key, changes []string
	for i, column := range c.columns {
		if name := syntax.QuoteName(column.name); slices.Contains(c.key, i) {
			key = append(key, name)
		} else {
			changes = append(changes, name+" = excluded."+name)
		}
	}
	return " ON CONFLICT (" + strings.Join(key, ", ") + ") DO UPDATE SET " + strings.Join(changes, ", ")
}

// refuseRepeatedKeys fails if two rows of the file have one key, since the second would replace the first.
func (c *comparison) refuseRepeatedKeys() error {
	lines := map[uint64]int{}
	row := make([]storage.SQLValue, len(c.columns))
	return c.eachRow(c.target, func(values []storage.SQLValue, line int) error {
		for _, i := range c.key {
			if row[i] = c.columns[i].stored(values[i]); row[i] == nil {
				return nil
			}
			if text, isText := row[i].(string); isText && c.columns[i].ignoresCase() {
				row[i] = strings.ToLower(text)
			}
		}

		hash := c.hash(row, c.key)
		if first, is := lines[hash]; is {
			return &storage.SQLError{State: "23505", Message: fmt.Sprintf("lines %d and %d have the same key", first, line),
				Hint: "remove one of them"}
		}
		lines[hash] = line
		return nil
	})
}
