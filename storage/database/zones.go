package database

import (
	"maps"

	"trivet/internal/pgsql/zoned"
	"trivet/internal/storage/sqliteos"
)

// zoneGuard keeps a connection's planner from the indexes that may have been built under other time zone
// rules; see [zoned.Stamp]. It works in the authorizer, because SQLite may reload the schema and plan a
// statement again within a step. No SQL can run there, so it avoids each computed index that it does not yet
// know to be harmless, and [conn.reviewIndexes] finds out before the next statement runs.
type zoneGuard struct {
	harmless map[string]bool // the computed indexes that use no zone
	reviewed int64           // the schema version of harmless
	due      bool            // an index was met under another version
	inserted map[string]bool // the tables that the statement inserts into
}

// check is called when a statement reads a table or inserts into it, before it is planned.
func (g *zoneGuard) check(db uintptr, table string, inserts bool) {
	t := sqliteos.FindTable(db, table)
	if t == nil {
		return
	}

	for x := range sqliteos.ComputedIndexes(t) {
		if inserts {
			if g.inserted == nil {
				g.inserted = map[string]bool{}
			}
			g.inserted[table] = true
		}

		stamped := sqliteos.FindTable(db, zoned.Stamp()) != nil
		g.due = g.due || !stamped && g.reviewed != sqliteos.SchemaVersion(db)

		usable := stamped || g.harmless[x.Name()]
		x.SetSearchable(usable)
		x.SetMatchable(usable || g.inserted[table])
	}
}

// reviewIndexes updates the guard if that is due, and then has statements planned again.
func (c *conn) reviewIndexes() {
	if c.authorizer == nil {
		return
	}

	g := &c.authorizer.zones
	g.inserted = nil
	if !g.due {
		return
	}

	was, seen := c.authorizer.internal, c.authorizer.seen
	c.authorizer.internal = true
	usesZone, err := c.computedIndexes()
	c.authorizer.internal, c.authorizer.seen = was, seen
	if err != nil { // they stay unused
		return
	}

	harmless := map[string]bool{}
	for name, uses := range usesZone {
		harmless[name] = !uses
	}
	if !maps.Equal(harmless, g.harmless) {
		c.expireStatements()
	}
	*g = zoneGuard{harmless: harmless, reviewed: c.schemaVersion()}
}

// computedIndexes reports for each index that computes something whether it may use a time zone.
func (c *conn) computedIndexes() (map[string]bool, error) {
	st, _, err := c.prepare(zoned.IndexQuery, 0) // the cache might evict the statement that is about to run
	if err != nil {
		return nil, err
	}
	defer st.finalize()

	usesZone := map[string]bool{}
	for {
		row, err := st.step()
		if err != nil || !row {
			return usesZone, err
		}
		usesZone[st.text(0)] = zoned.MayUse(st.text(1))
	}
}
