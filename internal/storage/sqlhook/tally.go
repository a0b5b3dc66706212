package sqlhook

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// RowCounts counts the changes of one table.
type RowCounts struct {
	Inserted int64 `cbor:"1,keyasint,omitempty"`
	Updated  int64 `cbor:"2,keyasint,omitempty"`
	Deleted  int64 `cbor:"3,keyasint,omitempty"`
	// Identity is the sum of the hashes of the updated and deleted rowids.
	Identity uint64 `cbor:"4,keyasint,omitempty"`
	// Written lists the inserted and updated rowids, if a guard checks the table's rows.
	Written []int64 `cbor:"5,keyasint,omitempty"`
}

// Total returns the number of changes.
func (r RowCounts) Total() int64 { return r.Inserted + r.Updated + r.Deleted }

// Tally counts the rows that statements change in each table, including those of triggers and foreign
// keys. The console shows it before a commit.
type Tally struct {
	Tables map[string]RowCounts `cbor:"1,keyasint,omitempty"`
}

// NewTally returns an empty tally.
func NewTally() *Tally { return &Tally{Tables: map[string]RowCounts{}} }

// Add adds the tally of a statement that has written.
func (t *Tally) Add(statement *Tally) {
	for name, b := range statement.Tables {
		a := t.Tables[name]
		t.Tables[name] = RowCounts{a.Inserted + b.Inserted, a.Updated + b.Updated, a.Deleted + b.Deleted,
			a.Identity + b.Identity, append(a.Written, b.Written...)}
	}
}

// Digest returns a hash that is equal for two runs if they change the same rows. Of a table with
// new rows it covers only the counts, because a sequence gives those other keys in each run.
func (t *Tally) Digest() uint64 {
	digest := xxhash.New()
	for _, name := range slices.Sorted(maps.Keys(t.Tables)) {
		r := t.Tables[name]
		if r.Inserted > 0 {
			r.Identity = 0
		}
		fmt.Fprintln(digest, name, r.Inserted, r.Updated, r.Deleted, r.Identity)
	}
	return digest.Sum64()
}

type tallyKey struct{}

// WithTally returns a context with which a session adds the changes of its transaction to t.
func WithTally(ctx context.Context, t *Tally) context.Context {
	return context.WithValue(ctx, tallyKey{}, t)
}

// TallyFrom returns the tally of ctx, or nil.
func TallyFrom(ctx context.Context) *Tally {
	t, _ := ctx.Value(tallyKey{}).(*Tally)
	return t
}
