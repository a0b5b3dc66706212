package engine

import (
	"slices"

	"zombiezen.com/go/sqlite"
)

// Replayer is implemented by command bodies that change files other than mail.db. If a power cut
// leaves those files behind mail.db, Replay repeats only their part of the command. It must look up
// in mail.db what the command did: it may have been refused, and later commands may have superseded
// it.
type Replayer interface{ Replay(Replay) error }

// Replay gives a [Replayer] access to the state while a command is repeated after a power cut.
type Replay struct {
	DB    *Conn // mail.db, for reading only
	Index uint64
	batch *batch
}

// Answer decodes the command's stored answer into value. If the command was refused, value is
// unchanged.
func (r Replay) Answer(value any) error {
	var answer []byte
	kept, err := r.DB.Row(`SELECT result FROM request WHERE "index" = ?`,
		func(st *sqlite.Stmt) { answer = ColumnBytes(st, 0) }, r.Index)
	if err != nil || !kept {
		return err
	}
	return decodeAnswer(answer, value)
}

// Lacks reports whether the file of a user's database is still at version base, without the change
// that is being replayed.
func (r Replay) Lacks(id int64, base uint64) (bool, error) {
	fits, err := r.batch.m.files.databases.Fits(id, r.Index, base)
	return fits, r.batch.isolate(r.Index, err)
}

// ChangeDatabase changes the file of a user's database.
func (r Replay) ChangeDatabase(c DatabaseChange) error {
	_, err := r.batch.changeDatabases(r.Index, []DatabaseChange{c})
	return err
}

// replay applies an entry that mail.db already contains to the packs and the users' databases.
func (b *batch) replay(e Entry) error {
	h, err := decodeCommand(e.Data)
	c := b.m.command(h)
	if err != nil || c == nil {
		return nil // the command was refused when first applied, too
	}

	body := c.newBody()
	if commandDecoding.Unmarshal(h.body, body) != nil {
		return nil
	}

	if carrier, ok := body.(Carrier); ok {
		if err := b.restoreBodies(e.Index, carrier.Carries()); err != nil {
			return err
		}
	}

	if r, ok := body.(Replayer); ok {
		return r.Replay(Replay{b.m.files.mail, e.Index, b})
	}
	return nil
}

// restoreBodies rewrites the inline bodies of a command, for the messages that still exist.
func (b *batch) restoreBodies(index uint64, contents []Record) error {
	for _, c := range contents {
		if c.Parts > 0 {
			continue // each chunk has its own command
		}

		id := int64(0)
		_, err := b.m.files.mail.Row("SELECT id, chunks FROM message WHERE hash = ?",
			func(st *sqlite.Stmt) { id = decodeChunks(st.ColumnInt64(0), ColumnBytes(st, 1))[0] }, c.Hash)
		if err != nil {
			return err
		}
		if id/IDsPerCommand != int64(index) {
			continue // another command stored it
		}
		if err := b.m.files.packs.put(index, id, c.Inline); err != nil {
			return err
		}
	}
	return nil
}

// Replay implements [Replayer].
func (b putPart) Replay(r Replay) error {
	used, err := referenced(r.DB, FirstID(r.Index), b.Hash)
	if err != nil || !used {
		return err
	}
	return r.batch.m.files.packs.put(r.Index, FirstID(r.Index), b.Data)
}

// Replay implements [Replayer].
func (b collect) Replay(r Replay) error {
	for _, g := range b.Garbage {
		for _, id := range g.Chunks {
			used, err := referenced(r.DB, id, g.Hash)
			if err == nil && !used {
				err = r.batch.m.files.packs.drop(r.Index, []int64{id})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// referenced reports whether mail.db uses a chunk for the content with a hash.
func referenced(mail *Conn, id int64, hash []byte) (bool, error) {
	used := false
	_, err := mail.Row("SELECT id, chunks FROM message WHERE hash = ?", func(st *sqlite.Stmt) {
		used = slices.Contains(decodeChunks(st.ColumnInt64(0), ColumnBytes(st, 1)), id)
	}, hash)
	if err != nil || used {
		return used, err
	}
	return mail.Row("SELECT 1 FROM part WHERE hash = ? AND chunk = ?", nil, hash, id)
}
