package writeset

import (
	"fmt"
	"slices"
	"strings"
)

// Mode is the strength of a lock. The modes are PostgreSQL's row-level ones.
type Mode uint8

// The modes, from the weakest. Two conflict if their sum exceeds Update.
const (
	KeyShare    Mode = iota + 1 // the row is referred to; on a table: some of its rows are locked
	Share                       // FOR SHARE
	NoKeyUpdate                 // the row is updated
	Update                      // the row is deleted; on a key or a table: exclusive
)

// resource is a table, a row of it, or a key in one of its unique indexes.
type resource struct {
	table string // in lower case
	isRow bool
	id    int64
	key   string // the index and the value
}

// Claim is a lock that a transaction needs.
type Claim struct {
	resource
	mode    Mode
	keys    string // the unique keys of the row, as the transaction sees it
	changed bool   // the row is updated or deleted, not only locked
}

// conflicts reports whether two claims on one resource exclude each other. An update that changes
// a key is as strong as a deletion.
func (c Claim) conflicts(other Claim) bool {
	return c.mode+other.mode > Update ||
		c.mode+other.mode == Update && c.keys != other.keys
}

func tableClaim(table string, mode Mode) Claim {
	return Claim{resource: resource{table: strings.ToLower(table)}, mode: mode}
}

func rowClaim(r row, mode Mode, keys string) Claim {
	return Claim{resource: resource{table: strings.ToLower(r.table), isRow: true, id: r.id},
		mode: mode, keys: keys}
}

// Locks holds the claims of parked transactions. The zero value is ready for use.
type Locks[Holder comparable] struct {
	held   map[resource][]grant[Holder]
	claims map[Holder][]Claim
}

type grant[Holder any] struct {
	holder Holder
	claim  *Claim
}

// Empty reports whether no lock is held.
func (l *Locks[Holder]) Empty() bool { return len(l.claims) == 0 }

// Grant records the claims of a transaction, which holds none yet.
func (l *Locks[Holder]) Grant(h Holder, claims []Claim) {
	if len(claims) == 0 {
		return
	}
	if l.held == nil {
		l.held, l.claims = map[resource][]grant[Holder]{}, map[Holder][]Claim{}
	}
	l.claims[h] = claims
	for i, c := range claims {
		l.held[c.resource] = append(l.held[c.resource], grant[Holder]{h, &claims[i]})
	}
}

// Release releases all locks of a transaction.
func (l *Locks[Holder]) Release(h Holder) {
	for _, c := range l.claims[h] {
		others := slices.DeleteFunc(l.held[c.resource],
			func(g grant[Holder]) bool { return g.holder == h })
		if l.held[c.resource] = others; len(others) == 0 {
			delete(l.held, c.resource)
		}
	}
	if delete(l.claims, h); l.Empty() {
		*l = Locks[Holder]{} // a map never shrinks
	}
}

// Conflict returns a transaction that holds a lock in conflict with one of claims.
func (l *Locks[Holder]) Conflict(claims ...Claim) (holder Holder, found bool) {
	for _, c := range claims {
		for _, g := range l.held[c.resource] {
			if g.claim.conflicts(c) {
				return g.holder, true
			}
		}
	}
	return holder, false
}

// Covers reports whether any lock is held in a table.
func (l *Locks[Holder]) Covers(table string) bool {
	return len(l.held[tableClaim(table, 0).resource]) > 0
}

// RowClaim returns the claim that an explicit lock on a row would make.
func (c *Conn) RowClaim(table string, id int64, mode Mode) (Claim, error) {
	keys, _, err := c.keysOf(row{table, id})
	return rowClaim(row{table, id}, mode, keys.String()), err
}

// keyList has a row's value in each unique index, or nil.
type keyList []any

func (k keyList) String() string { return fmt.Sprint([]any(k)...) }

// keysOf returns a row's unique keys and the rowids of its parents. Both are nil if it is missing.
func (c *Conn) keysOf(r row) (keys keyList, parents []any, err error) {
	t, err := c.table(r.table)
	if err != nil || t.opaque {
		return nil, nil, err
	}
	values, err := c.one(t.selectKeys, r.id)
	if values == nil {
		return nil, nil, err
	}
	return values[1:][:len(t.indexes)], values[1+len(t.indexes):], err
}

// claimer collects the claims for changed and locked rows.
type claimer struct {
	*Conn
	own    map[row]bool // rows that the transaction has inserted, which others cannot see
	claims []Claim
	seen   map[Claim]bool
}

func (c *claimer) add(claim Claim) {
	if !c.seen[claim] {
		c.seen[claim], c.claims = true, append(c.claims, claim)
	}
}

// claim adds the claims for one touched row, in its present state.
func (c *claimer) claim(x touch) error {
	if x.whole {
		c.add(tableClaim(x.table, x.lock))
		return nil
	}
	c.add(tableClaim(x.table, KeyShare))
	keys, parents, err := c.keysOf(x.row)
	mode := x.lock
	if mode == 0 && keys == nil {
		mode = Update
	} else if mode == 0 {
		mode = NoKeyUpdate
	}
	if !c.own[x.row] {
		claim := rowClaim(x.row, mode, keys.String())
		claim.changed = x.lock == 0
		c.add(claim)
	}
	if err != nil || x.lock != 0 || keys == nil {
		return err
	}
	t := c.tables[x.table]
	for i, key := range keys {
		if key != nil {
			name := resource{table: strings.ToLower(x.table), key: fmt.Sprint(t.indexes[i], "=", key)}
			c.add(Claim{resource: name, mode: Update})
		}
	}
	for i, id := range parents {
		if id, refers := id.(int64); refers && err == nil {
			err = c.claim(touch{row: row{t.parents[i], id}, lock: KeyShare})
		}
	}
	return err
}

// claimTables adds exclusive claims on tables and on those that they refer to.
func (c *claimer) claimTables(names []string) error {
	for _, name := range names {
		t, err := c.table(name)
		if err != nil {
			return err
		}
		for _, name := range append([]string{name}, t.parents...) {
			c.add(tableClaim(name, Update))
		}
	}
	return nil
}
