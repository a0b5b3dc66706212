package writeset

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Set follows the changes of one transaction. The zero value has none.
//
// The changes are divided into segments, of which the first begins with BEGIN and every other with
// a savepoint. So each one's rows can be read, by rolling back the later ones.
type Set struct {
	segments []*segment
	touched  int // the total length of their lists
}

// segment holds either changed rows, or statements that must be run again.
type segment struct {
	savepoint string // the client's name for its beginning, or ""
	touched   []touch
	replays   []Replay
	tables    []string // that replays needs exclusively

	// While the set is parked:
	saved      []savedRow
	violations [2]int64
}

// Replay runs a statement again whose changes cannot be described by rows, such as DDL. It takes
// the connection that the set is restored on.
type Replay func(Database) error

// savedRow is the state of a row at the end of a segment.
type savedRow struct {
	row
	existed bool  // at the beginning of the segment
	values  []any // nil if it is deleted
}

// Open reports whether the set has begun a transaction.
func (s *Set) Open() bool { return len(s.segments) > 0 }

// Rows returns how often rows were changed or locked.
func (s *Set) Rows() int { return s.touched }

// HasSavepoint reports whether the client has a savepoint.
func (s *Set) HasSavepoint() bool {
	return slices.ContainsFunc(s.segments, func(g *segment) bool { return g.savepoint != "" })
}

func (s *Set) last() *segment { return s.segments[len(s.segments)-1] }

func begin(c *Conn, index int) error {
	if index == 0 {
		return c.db.Query("BEGIN", nil)
	}
	return c.db.Query("SAVEPOINT segment", nil)
}

func undo(c *Conn, index int) error {
	if index == 0 {
		return c.db.Query("ROLLBACK", nil)
	}
	return errors.Join(c.db.Query("ROLLBACK TO segment", nil), c.db.Query("RELEASE segment", nil))
}

// Begin starts a statement, which [Set.Keep] or [Set.Undo] must end, or a savepoint with a name.
func (s *Set) Begin(c *Conn, savepoint string) error {
	c.Forget()
	err := begin(c, len(s.segments))
	if err == nil {
		s.segments = append(s.segments, &segment{savepoint: savepoint})
	}
	return err
}

// Undo rolls back the last statement.
func (s *Set) Undo(c *Conn) error {
	s.touched -= len(s.last().touched)
	s.segments = s.segments[:len(s.segments)-1]
	return undo(c, len(s.segments))
}

// Statement describes a statement that has just run.
type Statement struct {
	// Redefined is true if it may have changed the schema. Before is then the earlier schema, or
	// zero if that is unknown.
	Redefined bool
	Before    Schema
	Reads     []string // tables that its changes depend on
	// Replay returns a function that runs it again. It is called only if that is needed.
	Replay func() Replay
}

// End records the changes of the statement that [Set.Begin] has started. It reports whether the
// statement will have to be replayed.
func (s *Set) End(c *Conn, st Statement) (replays bool, err error) {
	g := s.last()
	g.touched = c.take()
	s.touched += len(g.touched)
	if g.tables, err = c.exclusive(g.touched, st); g.tables != nil {
		s.touched -= len(g.touched)
		g.touched, g.replays = nil, []Replay{st.Replay()}
	}
	return g.replays != nil, err
}

// exclusive returns the tables that a statement needs exclusively, or nil if its changes can be
// described by rows.
func (c *Conn) exclusive(touched []touch, st Statement) (tables []string, err error) {
	tables, opaque := tablesOf(touched), st.Redefined
	for _, name := range tables {
		t, err := c.table(name)
		if err != nil {
			return nil, err
		}
		opaque = opaque || t.opaque
	}
	if !opaque {
		return nil, nil
	}
	var redefined []string
	if st.Redefined {
		redefined, err = c.changedTables(st.Before)
	}
	return slices.DeleteFunc(append(append([]string{}, tables...), slices.Concat(st.Reads, redefined)...),
		func(name string) bool { return strings.HasPrefix(name, "sqlite_") }), err
}

func tablesOf(touched []touch) (tables []string) {
	for i, x := range touched {
		if (i == 0 || x.table != touched[i-1].table) && !slices.Contains(tables, x.table) {
			tables = append(tables, x.table)
		}
	}
	return tables
}

// Claims returns the locks that the last statement needs, except in tables that matter to no other
// transaction.
func (s *Set) Claims(c *Conn, matters func(table string) bool) ([]Claim, error) {
	g := s.last()
	return c.claims(g.touched, g.tables, matters)
}

// Claims is like [Set.Claims] for all that was recorded since the last [Conn.Forget].
func (c *Conn) Claims(st Statement, matters func(table string) bool) ([]Claim, error) {
	touched := c.take()
	tables, err := c.exclusive(touched, st)
	if err != nil {
		return nil, err
	} else if tables != nil {
		touched = nil
	}
	return c.claims(touched, tables, matters)
}

func (c *Conn) claims(touched []touch, tables []string, matters func(string) bool) ([]Claim, error) {
	relevant := map[string]bool{}
	for _, name := range tablesOf(touched) {
		t, err := c.table(name)
		if err != nil {
			return nil, err
		}
		relevant[name] = matters(name) || slices.ContainsFunc(t.parents, matters)
	}
	// A new row needs no exception here, since nobody else can have locked its rowid.
	claimer := claimer{Conn: c, seen: map[Claim]bool{}}
	err := claimer.claimTables(tables)
	for _, x := range touched {
		if err == nil && relevant[x.table] {
			err = claimer.claim(x)
		}
	}
	return claimer.claims, err
}

// Inserted returns the row that the last statement has inserted, or nil if it has done anything
// else.
func (s *Set) Inserted(c *Conn) (*Inserted, error) { return c.lastInserted(s.last().touched) }

// Keep makes the last statement a part of the transaction. It merges the last segments as far as
// possible, because SQLite checks every open savepoint for each page that it changes.
func (s *Set) Keep(c *Conn) error {
	for n := len(s.segments); n > 1; n-- {
		before, g := s.segments[n-2], s.segments[n-1]
		if g.savepoint != "" || (before.replays == nil) != (g.replays == nil) {
			break
		}
		if err := c.db.Query("RELEASE segment", nil); err != nil {
			return err
		}
		before.touched = append(before.touched, g.touched...)
		before.replays = append(before.replays, g.replays...)
		before.tables = append(before.tables, g.tables...)
		s.segments = s.segments[:n-1]
	}
	return nil
}

// ErrNoSavepoint means that the transaction has no savepoint of the given name.
var ErrNoSavepoint = errors.New("no such savepoint")

func (s *Set) find(savepoint string) (int, error) {
	for i, g := range slices.Backward(s.segments) {
		if g.savepoint != "" && strings.EqualFold(g.savepoint, savepoint) {
			return i, nil
		}
	}
	return 0, ErrNoSavepoint
}

// Release removes a savepoint and all later ones.
func (s *Set) Release(c *Conn, savepoint string) error {
	i, err := s.find(savepoint)
	if err != nil {
		return err
	}
	for _, g := range s.segments[i:] {
		g.savepoint = ""
	}
	return s.Keep(c)
}

// RollBackTo undoes all changes since a savepoint, which remains.
func (s *Set) RollBackTo(c *Conn, savepoint string) error {
	i, err := s.find(savepoint)
	for err == nil && len(s.segments) > i {
		err = s.Undo(c)
	}
	if err != nil {
		return err
	}
	return s.Begin(c, savepoint)
}

// Park saves the changes and rolls them back. It returns the locks that protect them, and their
// approximate size in bytes.
func (s *Set) Park(c *Conn) (claims []Claim, size int64, err error) {
	claimer := claimer{Conn: c, own: map[row]bool{}, seen: map[Claim]bool{}}
	for _, g := range s.segments {
		for _, x := range g.touched {
			if _, known := claimer.own[x.row]; !known && !x.whole {
				claimer.own[x.row] = x.inserted
			}
		}
	}
	for i, g := range slices.Backward(s.segments) {
		if err := errors.Join(g.save(&claimer), undo(c, i)); err != nil {
			return nil, 0, err
		}
		for _, r := range g.saved {
			size += sizeOf(r.values)
		}
	}
	return claimer.claims, size + claimSize*int64(len(claimer.claims)), nil
}

// claimSize approximates the memory of a claim in [Locks], in bytes.
const claimSize = 200

func sizeOf(values []any) int64 {
	size := 64 + 24*len(values)
	for _, v := range values {
		switch v := v.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return int64(size)
}

// save reads the segment's rows, and reduces touched to the explicit locks.
func (g *segment) save(c *claimer) error {
	touched, saved := g.touched, map[row]bool{}
	g.violations, g.saved, g.touched = c.db.Violations(), nil, nil
	for _, x := range touched {
		if x.lock == 0 && saved[x.row] {
			continue
		}
		if err := c.claim(x); err != nil {
			return err
		}
		if x.lock != 0 {
			if x.whole || !c.own[x.row] {
				g.touched = append(g.touched, x)
			}
			continue
		}
		values, err := c.one(c.tables[x.table].selectRow, x.id)
		if err != nil {
			return err
		}
		saved[x.row], g.saved = true, append(g.saved, savedRow{x.row, !x.inserted, values})
	}
	return c.claimTables(g.tables)
}

// Restore writes the changes of a parked set on c, and continues to follow them there.
func (s *Set) Restore(c *Conn) error {
	s.touched = 0
	return s.write(c, func(g *segment) {
		g.saved, g.touched = nil, append(g.touched, c.take()...)
		if g.replays != nil {
			g.touched = nil
		}
		s.touched += len(g.touched)
	})
}

// Copy writes the changes of a parked set on another connection. The set stays parked.
func (s *Set) Copy(c *Conn) error { return s.write(c, func(*segment) {}) }

func (s *Set) write(c *Conn, written func(*segment)) error {
	c.Forget()
	moved := map[row]int64{}
	for i, g := range s.segments {
		if err := begin(c, i); err != nil {
			return err
		}
		if err := g.write(c, moved); err != nil {
			return fmt.Errorf("restore the changes of a transaction: %w", err)
		}
		c.db.SetViolations(g.violations)
		written(g)
	}
	return nil
}

// write writes one segment. It deletes all of its rows before it inserts any, so that their order
// cannot violate a unique index. A new row whose hidden rowid another transaction has taken gets
// another one, which is recorded in moved.
func (g *segment) write(c *Conn, moved map[row]int64) error {
	for _, replay := range g.replays {
		if err := replay(c.db); err != nil {
			return err
		}
	}
	rowid := func(r savedRow) int64 {
		if id, ok := moved[r.row]; ok && r.existed {
			return id
		}
		return r.id
	}
	const deleting, adding = 0, 2 // the pass in between writes the updated rows
	for pass := range adding + 1 {
		for _, r := range g.saved {
			t, err := c.table(r.table)
			switch {
			case err != nil, r.existed != (pass != adding):
			case pass == deleting:
				err = c.db.Query(t.deleteRow, nil, rowid(r))
			case r.values == nil:
			case t.keyed:
				err = c.db.Query(t.insertValues, nil, r.values...)
			default:
				err = c.db.Query(t.insertRow, func(got []any) { moved[r.row] = got[0].(int64) },
					append(slices.Clip(r.values), rowid(r))...)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
