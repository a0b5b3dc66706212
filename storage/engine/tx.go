package engine

import (
	"bytes"
	"fmt"

	"zombiezen.com/go/sqlite"
)

// Tx is the context in which one command is applied.
type Tx struct {
	DB    *Conn  // mail.db, within the batch's transaction
	Index uint64 // the command's index in the Raft log
	At    int64  // Unix milliseconds, by the proposer's clock
	Level int    // the state's feature level, which gates behaviour that older releases lack

	machine *Machine
	ids     int64 // IDs allocated by this command
	touched map[int64]int64
	spared  *[]Span // set during Track

	// These changes take effect only if the command is not refused.
	notes     []any
	changed   []Topic
	chunks    []chunk
	dropped   []int64
	rollTo    int64 // the pack to start, or 0
	databases []DatabaseChange
}

type chunk struct {
	id   int64
	data []byte
}

// IDsPerCommand is the number of IDs that one command may allocate.
const IDsPerCommand = 1 << 16

// NewID returns a unique ID. IDs are derived from the log index, so they increase.
func (t *Tx) NewID() int64 {
	t.ids++
	return FirstID(t.Index) + t.ids - 1
}

// FirstID returns the first ID that the command at index can allocate.
func FirstID(index uint64) int64 { return int64(index) * IDsPerCommand }

// Touch wakes the watchers of a mailbox once the batch is committed.
func (t *Tx) Touch(mailbox, account int64) { t.touched[mailbox] = account }

// Note passes a change to the caches after the commit; see [Cache].
func (t *Tx) Note(change any) { t.notes = append(t.notes, change) }

// CacheOf returns the registered cache of type C. Its content differs between nodes, so it may
// influence only what a command passes to [Tx.Note].
func CacheOf[C Cache](t *Tx) (found C) {
	for _, c := range t.machine.caches {
		if found, ok := c.(C); ok {
			return found
		}
	}
	return found
}

// Changes marks a topic as changed, in addition to those declared for the command's kind.
func (t *Tx) Changes(topic Topic) { t.changed = append(t.changed, topic) }

// ChangeDatabase schedules a change to the file of a user's database.
func (t *Tx) ChangeDatabase(c DatabaseChange) { t.databases = append(t.databases, c) }

// Failpoint returns the fault injected at one of [Part.Sites], if any.
func (t *Tx) Failpoint(site string) error { return t.machine.fail(site) }

// Clear deletes all rows of the given tables.
func (t *Tx) Clear(tables ...string) error {
	for _, table := range tables {
		if _, err := t.DB.Exec("DELETE FROM " + table); err != nil {
			return err
		}
	}
	return nil
}

// Tables returns the tables of all parts.
func (t *Tx) Tables() []Table { return t.machine.tables }

// Table returns the declaration of a table, or the zero Table.
func (t *Tx) Table(name string) Table {
	for i := range t.machine.tables {
		if t.machine.tables[i].Name == name {
			return t.machine.tables[i]
		}
	}
	return Table{}
}

// ExecAll runs statements that share numbered parameters. Each may use only the first few.
func (t *Tx) ExecAll(statements []string, args ...any) error {
	for _, sql := range statements {
		st, err := t.DB.prepare(sql, nil)
		if err != nil {
			return err
		}
		if _, err := t.DB.Exec(sql, args[:st.BindParamCount()]...); err != nil {
			return err
		}
	}
	return nil
}

// ExecOr runs a statement, and returns refusal if it changes no row.
func (t *Tx) ExecOr(refusal error, sql string, args ...any) error {
	if n, err := t.DB.Exec(sql, args...); err != nil || n > 0 {
		return err
	}
	return refusal
}

// RefuseIf runs a query, and returns refusal if it finds a row.
func (t *Tx) RefuseIf(refusal error, sql string, args ...any) error {
	if found, err := t.DB.Row(sql, nil, args...); err != nil || !found {
		return err
	}
	return refusal
}

// Span selects the rows of a table whose column lies between two values, or equals First if Last is
// nil.
type Span struct {
	Table, Column string
	First, Last   any
}

// DeleteSpan deletes up to limit rows of a span, or all if limit is 0, and returns their number. It
// releases the messages that they hold.
func (t *Tx) DeleteSpan(s Span, limit int) (int, error) {
	table := t.Table(s.Table)
	if table.Bulk && t.Level >= table.KeptSince && t.spared != nil {
		*t.spared = append(*t.spared, s)
		return 0, nil
	}

	rows := " FROM " + s.Table + " WHERE " + s.Column + " = ?2"
	args := []any{t.At, s.First}
	if s.Last != nil {
		rows = " FROM " + s.Table + " WHERE " + s.Column + " BETWEEN ?2 AND ?3"
		args = append(args, s.Last)
	}
	if limit > 0 {
		rows = fmt.Sprintf(" FROM %s WHERE (%s) IN (SELECT %[2]s%s ORDER BY %[2]s LIMIT ?)",
			s.Table, table.Key, rows)
		args = append(args, limit)
	}

	if table.HoldsMessages {
		_, err := t.DB.Exec(`UPDATE message SET refs = refs - gone.n,
			unreferenced = iif(refs = gone.n, ?1, unreferenced) FROM (SELECT message_id, count(*) AS n`+
			rows+" GROUP BY message_id) AS gone WHERE message.id = gone.message_id", args...)
		if err != nil {
			return 0, err
		}
	}
	return t.DB.Exec("DELETE"+rows, args...)
}

// DeleteRows calls [Tx.DeleteSpan] for the rows of each table that have an ID in a column.
func (t *Tx) DeleteRows(column string, id int64, tables ...string) error {
	for _, table := range tables {
		if _, err := t.DeleteSpan(Span{Table: table, Column: column, First: id}, 0); err != nil {
			return err
		}
	}
	return nil
}

// DeleteRowsOf deletes an account's rows from all tables with [Table.OfAccount].
func (t *Tx) DeleteRowsOf(account int64) error {
	for _, table := range t.machine.tables {
		if !table.OfAccount {
			continue
		}
		if err := t.DeleteRows("account_id", account, table.Name); err != nil {
			return err
		}
	}
	return nil
}

// Track calls do, and returns its changes as a SQLite changeset. Meanwhile [Tx.DeleteSpan] deletes
// nothing from tables with [Table.Bulk]; Track returns those spans.
func (t *Tx) Track(do func() error) (changeset []byte, spared []Span, err error) {
	session, err := t.DB.db.CreateSession("")
	if err != nil {
		return nil, nil, err
	}
	defer session.Delete()

	for _, table := range t.machine.tables {
		if table.Transient || t.Level < table.KeptSince {
			continue
		}
		if err := session.Attach(table.Name); err != nil {
			return nil, nil, err
		}
	}

	t.spared = &spared
	err = do()
	t.spared = nil
	if err != nil {
		return nil, spared, err
	}

	var out bytes.Buffer
	err = session.WriteChangeset(&out)
	return out.Bytes(), spared, err
}

// Scratch calls do with a Tx on an empty database in memory that has the schema of mail.db. Nothing
// that do changes there reaches the state.
func (t *Tx) Scratch(do func(*Tx) error) error {
	c, err := openConn(":memory:", sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		return err
	}
	defer c.close()

	schema, err := t.DB.Texts("SELECT sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY type <> 'table'")
	if err != nil {
		return err
	}
	schema = append(schema, fmt.Sprint("PRAGMA user_version=", versionOf(t.machine.steps)))

	for _, sql := range schema {
		if err := c.script(sql); err != nil {
			return err
		}
	}
	if err := t.machine.initWriter(c); err != nil {
		return err
	}

	return do(&Tx{DB: c, Index: t.Index, At: t.At, Level: t.Level, machine: t.machine,
		touched: map[int64]int64{}})
}
