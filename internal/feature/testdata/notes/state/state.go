// Package state holds the table and the log commands of notes.
package state

import (
	"context"

	"trivet/storage/engine"
)

// Store changes notes.
type Store struct{ engine *engine.Engine }

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{
		Schema: []engine.Step{{Version: 999, SQL: []string{
			"CREATE TABLE note (id INTEGER PRIMARY KEY, account_id INTEGER, text TEXT, status TEXT) STRICT"}}},
		Tables:   []engine.Table{{Rank: 9999, Name: "note", Key: "id", OfAccount: true}},
		Commands: commands,
	})
	return &Store{e}
}

type add struct {
	Account int64  `cbor:"1,keyasint"`
	Text    string `cbor:"2,keyasint"`
}

var (
	commands engine.Commands

	kindAdd = engine.Declare(&commands, 60000, func(t *engine.Tx, b add) (any, error) {
		return t.DB.Exec("INSERT INTO note VALUES (?, ?, ?, 'new')", t.NewID(), b.Account, b.Text)
	}).Since(11)
	kindFile = engine.Declare(&commands, 60001, func(t *engine.Tx, _ struct{}) (any, error) {
		return t.DB.Exec("UPDATE note SET status = 'filed'")
	}).Since(11)
)

// Add stores a note.
func (s *Store) Add(ctx context.Context, account int64, text string) error {
	return s.engine.Decide(ctx, kindAdd, add{account, text})
}

// File marks all notes as filed.
func (s *Store) File(ctx context.Context) error { return s.engine.Decide(ctx, kindFile, struct{}{}) }
