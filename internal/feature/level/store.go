package level

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Store reads and changes the levels of programs. Its callers check the user's rights.
type Store struct{ engine *engine.Engine }

var (
	commands engine.Commands
	kindSet  = engine.Declare(&commands, 900, applySet).Since(Recorded)
)

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	p := engine.Part{Commands: commands, Triggers: []engine.Trigger{engine.On(recordEarlier)}}
	for _, k := range kinds {
		p.Schema = append(p.Schema, k.Added)
	}

	e.Register(p)
	return &Store{e}
}

// Key identifies a program.
type Key struct {
	Kind    string `cbor:"1,keyasint"`
	Account int64  `cbor:"2,keyasint"` // 0 if the kind does not belong to accounts
	Label   string `cbor:"3,keyasint"`
}

// Site returns the key of a site.
func Site(name string) Key { return Key{Kind: "site", Label: name} }

// Database returns the key of a database.
func Database(name string) Key { return Key{Kind: "database", Label: name} }

// Program is something stored that is interpreted later.
type Program struct {
	Key
	Level   int
	Name    string   // the account's address and the label, joined by a slash
	Pending []Change // what a higher level would, or might, change
}

// Kinds returns the sorted names of all kinds.
func Kinds() (names []string) {
	for _, k := range kinds {
		names = append(names, k.Name)
	}

	slices.Sort(names)
	return names
}

func kindNamed(name string) *Kind {
	for _, k := range kinds {
		if k.Name == name {
			return k
		}
	}
	return nil
}

// List returns the programs of a kind, by name.
func (s *Store) List(ctx context.Context, kind string) ([]Program, error) {
	return s.listWhere(ctx, kind, "true")
}

// OfAccount is like List for one account. A kind of data that is not declared here has no programs.
func (s *Store) OfAccount(ctx context.Context, kind string, account int64) ([]Program, error) {
	return s.listWhere(ctx, kind, "owner = ?", account)
}

// Get returns a program, or KindNotFound.
func (s *Store) Get(ctx context.Context, key Key) (Program, error) {
	found, err := s.listWhere(ctx, key.Kind, "owner = ? AND label = ?", key.Account, key.Label)
	if err != nil || len(found) == 0 {
		return Program{}, cmp.Or(err, key.NotFound())
	}
	return found[0], nil
}

// NotFound returns the error for a program that does not exist.
func (k Key) NotFound() error {
	return engine.Fail("find "+k.Kind+" "+engine.Quote(k.Label), engine.KindNotFound, "see 'trivet level list'")
}

func (s *Store) listWhere(ctx context.Context, kind, condition string, args ...any) ([]Program, error) {
	k := kindNamed(kind)
	if k == nil {
		return nil, nil
	}

	query := fmt.Sprintf(`SELECT owner, label, level, concat_ws('/', address, nullif(label, ''))
		FROM (SELECT %s AS owner, %s AS label, %s AS level FROM %s WHERE %s)
		LEFT JOIN account ON id = owner WHERE %s ORDER BY 4`,
		k.Account, k.Label, k.Column, k.Table, k.Where, condition)
	state := s.engine.Level()

	return engine.List(ctx, s.engine, query, func(st *sqlite.Stmt) Program {
		level := Of(st.ColumnInt(2), state)
		pending := slices.DeleteFunc(slices.Clone(k.Changes), func(c Change) bool { return c.Level <= level })
		return Program{Key{kind, st.ColumnInt64(0), st.ColumnText(1)}, level, st.ColumnText(3), pending}
	}, args...)
}

type setLevel struct {
	Program Key `cbor:"1,keyasint"`
	Level   int `cbor:"2,keyasint"`
}

// Set gives a program the meaning of a level, at its owner's request.
func (s *Store) Set(ctx context.Context, key Key, level int) error {
	if level < 1 {
		return outOfRange(s.engine.Level())
	}
	return s.engine.Decide(ctx, kindSet, setLevel{key, level})
}

// Restore gives the copy of a program the level of its original, which may be [Unknown].
func (s *Store) Restore(ctx context.Context, key Key, level int) error {
	return s.engine.Decide(ctx, kindSet, setLevel{key, level})
}

func outOfRange(state int) error {
	return engine.Fail("set the level", engine.KindInvalid, fmt.Sprint("choose a feature level from 1 to ", state))
}

func applySet(t *engine.Tx, b setLevel) (any, error) {
	k := kindNamed(b.Program.Kind)
	if k == nil {
		return nil, b.Program.NotFound()
	}
	if b.Level < Unknown || b.Level > t.Level {
		return nil, outOfRange(t.Level)
	}

	t.Changes(k.Topic)
	update := fmt.Sprintf("UPDATE %s SET %s = ? WHERE (%s) AND %s = ? AND %s = ?",
		k.Table, k.Column, k.Where, k.Account, k.Label)
	return nil, t.ExecOr(b.Program.NotFound(), update, b.Level, b.Program.Account, b.Program.Label)
}
