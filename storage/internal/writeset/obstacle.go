package writeset

import (
	"errors"
	"slices"
	"sort"
)

// maxObstacle is the most claims that a holder may have for [Locks.Obstacle] to try without its rows.
const maxObstacle = 5000

// changers returns the holders that have updated or deleted rows.
func (l *Locks[Holder]) changers() (holders []Holder) {
	for h, claims := range l.claims {
		if len(claims) <= maxObstacle && slices.ContainsFunc(claims, func(c Claim) bool { return c.changed }) {
			holders = append(holders, h)
		}
	}
	return holders
}

// MayObstruct reports whether [Locks.Obstacle] could find a holder.
func (l *Locks[Holder]) MayObstruct() bool { return l.changers() != nil }

// Obstacle explains why a statement has violated a unique or foreign key. It returns a holder that
// is updating or deleting an offending row, so that the statement may succeed once it has ended.
// SQLite does not say which row offends, so try runs the statement without the holders' rows, and
// reports whether it succeeds then.
func (l *Locks[Holder]) Obstacle(c *Conn, try func() bool) (holder Holder, found bool, err error) {
	holders := l.changers()
	succeedsWithout := func(last int) (succeeds bool) {
		if err == nil {
			succeeds, err = l.tryWithout(c, holders[:last+1], try)
		}
		return succeeds
	}
	if holders == nil || !succeedsWithout(len(holders)-1) {
		return holder, false, err
	}
	holder = holders[sort.Search(len(holders)-1, succeedsWithout)]
	return holder, err == nil, err
}

// tryWithout deletes the rows that the holders have changed, calls try, and undoes both.
func (l *Locks[Holder]) tryWithout(c *Conn, holders []Holder, try func() bool) (_ bool, err error) {
	if err := c.db.Query("SAVEPOINT trial", nil); err != nil {
		return false, err
	}
	defer func() {
		err = errors.Join(err, c.db.Query("ROLLBACK TO trial", nil), c.db.Query("RELEASE trial", nil))
		c.Forget()
	}()
	for _, h := range holders {
		for _, claim := range l.claims[h] {
			if err := c.deleteChanged(claim); err != nil {
				return false, err
			}
		}
	}
	return try(), nil
}

// deleteChanged deletes the row of a claim if its holder has changed that row.
func (c *Conn) deleteChanged(claim Claim) error {
	if !claim.changed {
		return nil
	}
	t, err := c.table(claim.table)
	if err != nil || t.opaque { // also if only the holder has the table
		return err
	}
	return c.db.Query(t.deleteRow, nil, claim.id)
}
