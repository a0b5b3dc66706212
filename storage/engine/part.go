package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"
)

// Part declares one package's share of the state to the engine. All fields are optional.
type Part struct {
	Schema   []Step
	Tables   []Table
	Commands Commands
	// Triggers handle events from lower parts, within the command that emits them.
	Triggers []Trigger
	// Functions are SQL functions for apply, by name.
	Functions map[string]*sqlite.FunctionImpl
	// Sites are the names that apply functions pass to [Tx.Failpoint].
	Sites []string

	// Recounts are queries that return a description of each row whose counters are wrong.
	Recounts []string
	// Verify runs checks that a query cannot express.
	Verify func(context.Context, *Verification) error
	// Housekeep proposes the deletion of expired data. It must delete nothing because of its age
	// unless clockTrusted is set; see [Engine.Housekeep].
	Housekeep func(ctx context.Context, clockTrusted bool) error
	// Run works in the background until the engine is closed.
	Run func(context.Context)

	Cache    Cache
	Sessions Sessions
	Remote   Remote // of at most one part
}

// Step is a migration of mail.db to a user_version. Never edit a released step, not even its white
// space, which SQLite stores. Add a step with the next version across all parts.
type Step struct {
	Version int
	Piece   int // orders the steps of several parts that share a version
	SQL     []string
}

// Table describes a table of mail.db, for checksums, exports and removal of accounts.
type Table struct {
	Rank int // order in the checksum; a new table takes the next rank across all parts
	Name string
	Key  string // the columns that order its rows

	OfAccount     bool // rows are deleted with the account in their account_id
	HoldsMessages bool // each row counts as a reference to the message in its message_id

	// Transient excludes the table from [Tx.Track], so its rows do not return when a removed account,
	// domain or site is restored. Use it for sessions and their tokens.
	Transient bool
	// Bulk marks rows that are too many to copy. They stay in place while their removal can be undone,
	// so readers must reach them only through a row that is deleted, such as the account.
	Bulk bool
	// KeptSince is the feature level below which the table counts as Transient, and not as Bulk.
	KeptSince int
	// Refers maps columns to the tables, separated by spaces, whose IDs they hold. A column TABLE_id
	// needs no entry. A removed row is restored only if the rows that it referred to exist.
	Refers map[string]string

	// Names are the columns that hold addresses or domains, which are updated on a rename.
	Names []string
	// Mentions finds the addresses that give mail or rights, which a removal clears or lists.
	Mentions Mentions
	// Export is the query for an account's rows, given its ID. If it is empty, rows are selected by
	// account_id, if the table has that column.
	Export string
	// Files is the query for an account's files. It returns a path, and the content or a message
	// ID.
	Files string
	// Unpack decompresses that content, given its size from a third column. It is nil for
	// uncompressed content.
	Unpack func(stored []byte, size int64) ([]byte, error)
}

// Cache is an in-memory copy of some of the state, which a part updates incrementally.
type Cache interface {
	// Follow receives the values that a batch passed to [Tx.Note]. It is called after the commit
	// and before any client is notified.
	Follow(notes []any)
	// Clear empties the cache after the state was replaced.
	Clear()
}

// Sessions are the readers of the users' databases, which run concurrently with the machine.
type Sessions interface {
	// Hold pauses statements on the given databases until release is called, so that their WAL can
	// be reset.
	Hold(ids []int64) (release func())
	// Replaced is called when database files have been replaced.
	Replaced()
}

// registry combines the declarations of all parts. It is immutable once the engine is open.
type registry struct {
	parts     []Part
	kinds     map[uint16]*Command
	steps     []Step  // in the order in which they run
	tables    []Table // by rank
	triggers  []Trigger
	caches    []Cache
	sessions  []Sessions
	followers []*Generation
	remote    Remote
}

// Register adds a part. It must be called before [Engine.Open], and panics on a duplicate command
// number, schema step or table rank.
func (e *Engine) Register(p Part) {
	r := &e.machine.registry
	r.parts = append(r.parts, p)
	for _, c := range p.Commands {
		if other := r.kinds[c.kind]; other != nil {
			panic(fmt.Sprintf("storage: kind %d is both %s and %s", c.kind, other, c))
		}
		r.kinds[c.kind] = c
	}

	r.steps = merge(r.steps, p.Schema, func(a, b Step) int {
		return cmp.Or(a.Version-b.Version, a.Piece-b.Piece)
	})

	r.tables = merge(r.tables, p.Tables, func(a, b Table) int { return a.Rank - b.Rank })
	r.triggers = append(r.triggers, p.Triggers...)
	if p.Cache != nil {
		r.caches = append(r.caches, p.Cache)
	}
	if p.Remote != nil {
		r.remote = p.Remote
	}
	if p.Sessions != nil {
		r.sessions = append(r.sessions, p.Sessions)
	}
}

// merge inserts more into a sorted list. It panics if two elements compare equal.
func merge[T any](sorted, more []T, compare func(a, b T) int) []T {
	for _, one := range more {
		at, taken := slices.BinarySearchFunc(sorted, one, compare)
		if taken {
			panic(fmt.Sprintf("storage: %+v has the same position as %+v", one, sorted[at]))
		}
		sorted = slices.Insert(sorted, at, one)
	}
	return sorted
}

// Sites returns the names of all failpoints.
func (e *Engine) Sites() (all []string) {
	for _, p := range e.machine.parts {
		all = append(all, p.Sites...)
	}
	return all
}

// initWriter registers the parts' SQL functions on the writer of mail.db, and migrates the schema.
func (r *registry) initWriter(c *Conn) error {
	for _, p := range r.parts {
		for name, f := range p.Functions {
			if err := c.db.CreateFunction(name, f); err != nil {
				return err
			}
		}
	}
	return migrate(c, r.steps)
}

func (r *registry) databasesReplaced() {
	for _, s := range r.sessions {
		s.Replaced()
	}
}

// Tables returns the tables of all parts.
func (e *Engine) Tables() []Table { return e.machine.tables }
