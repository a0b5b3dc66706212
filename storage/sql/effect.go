package sql

import (
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// The layouts that mark a database change, or one of its parts, as freeing pages.
const (
	freeingChange = 3
	freeingPart   = 2
)

// stagedChange is the layout of a change that commits an upload. Its parts have taken the disk space
// already, so it is accepted on a full disk too.
const stagedChange = 4

func (b putEffectPart) Layout() uint8 {
	if b.frees {
		return freeingPart
	}
	return 1
}

type (
	changeDatabase struct {
		ID      int64  `cbor:"1,keyasint"`
		Base    uint64 `cbor:"2,keyasint"` // the version that the effect was computed on
		Pages   uint32 `cbor:"3,keyasint"` // size of the file after the change
		Effect  []byte `cbor:"4,keyasint,omitempty"`
		Parts   int    `cbor:"5,keyasint,omitempty"` // number of parts stored under Key, instead of Effect
		Key     []byte `cbor:"6,keyasint,omitempty"`
		Changes []byte `cbor:"7,keyasint,omitempty"` // rows, for a feed
		Staged  int    `cbor:"8,keyasint,omitempty"` // number of parts of the upload Key, which precede Effect
		frees   bool   // the change frees pages; encoded in the layout
	}
	putEffectPart struct {
		Key   []byte `cbor:"1,keyasint"`
		N     int    `cbor:"2,keyasint"`
		Data  []byte `cbor:"3,keyasint"`
		frees bool   // copied from the change
	}
	dropParts struct {
		Before int64 `cbor:"1,keyasint"` // Unix milliseconds
	}
)

// Committed tells an [engine.Cache] that a database has changed.
type Committed struct{ ID int64 }

// applyChangeDatabase applies an effect if the database still has the version that it was computed
// on. It returns the new version, or 0 on a conflict.
func applyChangeDatabase(t *engine.Tx, b changeDatabase) (any, error) {
	version, err := writableVersion(t, b.ID)
	if err != nil {
		return nil, err
	}
	if version != b.Base {
		return uint64(0), nil
	}

	parts, err := storedParts(t.DB, b.Key, b.Staged)
	if err != nil {
		return nil, err
	}

	packed, err := b.assembleEffect(t.DB)
	if err != nil {
		return nil, err
	}

	effect, err := database.DecodeEffect(packed)
	// Older releases accepted some effects that Check refuses.
	if err == nil && t.Level >= quarantineLevel {
		err = effect.Check()
	}
	if err != nil { // deterministic: depends only on the command
		return uint64(0), setQuarantine(t, b.ID, err.Error())
	}

	t.ChangeDatabase(engine.DatabaseChange{ID: b.ID, Base: b.Base, Effect: effect, Parts: parts})
	t.Note(Committed{b.ID})
	if _, err = t.DB.Exec(
		"UPDATE database SET version = version + 1, pages = ?, changed = ? WHERE id = ?",
		b.Pages, t.Index, b.ID); err != nil {
		return nil, err
	}
	if err := engine.Emit(t, Committed{b.ID}); err != nil {
		return nil, err
	}

	return version + 1, recordChange(t, b.ID, version+1, b.Changes)
}

// writableVersion returns the version of a database, or why it cannot be changed.
func writableVersion(t *engine.Tx, id int64) (uint64, error) {
	const op = "change a database"
	var version uint64
	quarantine := ""
	found, err := t.DB.Row("SELECT version, quarantine FROM database WHERE id = ? AND dropped = 0",
		func(st *sqlite.Stmt) {
			version, quarantine = uint64(st.ColumnInt64(0)), st.ColumnText(1)
		}, id)
	if err != nil {
		return 0, err
	}
	if !found {
		return 0, engine.Fail(op, engine.KindNotFound, "it was dropped")
	}
	if quarantine != "" {
		return 0, engine.Fail(op, engine.KindUnavailable, "it is quarantined: "+quarantine)
	}
	return version, nil
}

// assembleEffect returns the effect, reassembling it if it was sent in parts.
func (b changeDatabase) assembleEffect(mail *engine.Conn) ([]byte, error) {
	if b.Parts == 0 {
		return b.Effect, nil
	}

	var effect []byte
	n := 0
	err := mail.Rows("SELECT data FROM database_part WHERE effect = ? ORDER BY n",
		func(st *sqlite.Stmt) bool {
			n++
			effect = append(effect, engine.ColumnBytes(st, 0)...)
			return true
		}, b.Key)
	if err == nil && n != b.Parts {
		err = errPartsExpired
	}
	return effect, err
}

// applyPutEffectPart stores a piece of an effect. An effect that is no upload but exceeds 256 KiB is sent
// ahead in pieces, which stay in mail.db until the files are durable.
func applyPutEffectPart(t *engine.Tx, b putEffectPart) (any, error) {
	_, err := t.DB.Exec(
		"INSERT OR REPLACE INTO database_part (effect, n, at, data) VALUES (?, ?, ?, ?)",
		b.Key, b.N, t.At, b.Data)
	return nil, err
}

// applyDropParts deletes old parts of effects. It first syncs the database files, because the
// effects cannot be replayed afterwards.
func applyDropParts(t *engine.Tx, b dropParts) (any, error) {
	t.ChangeDatabase(engine.DatabaseChange{Synced: true})
	_, err := t.DB.Exec("DELETE FROM database_part WHERE at < ? AND length(effect) <> ?",
		b.Before, uploadKeyBytes)
	return nil, err
}

// Replay implements [engine.Replayer]. It reapplies a change that a power cut removed from the
// database file. It checks the recorded result, because a change refused during a quarantine could
// also match the file's version.
func (b changeDatabase) Replay(r engine.Replay) error {
	if known, err := r.DB.Row("SELECT 1 FROM database WHERE id = ?", nil, b.ID); !known {
		return err
	}

	var version uint64
	if err := r.Answer(&version); err != nil || version == 0 {
		return err
	}
	if lacks, err := r.Lacks(b.ID, b.Base); !lacks {
		return err
	}

	parts, err := storedParts(r.DB, b.Key, b.Staged)
	if err != nil {
		return fmt.Errorf("replay %d into database %d: %w", r.Index, b.ID, err)
	}

	packed, err := b.assembleEffect(r.DB)
	if err != nil {
		return fmt.Errorf("replay %d into database %d: %w", r.Index, b.ID, err)
	}

	effect, err := database.DecodeEffect(packed)
	if err != nil {
		return fmt.Errorf("replay %d into database %d: %w", r.Index, b.ID, err)
	}
	return r.ChangeDatabase(engine.DatabaseChange{ID: b.ID, Base: b.Base, Effect: effect, Parts: parts})
}

// Layout implements [engine.Layered]. Layout 2 adds the changed rows for the feed.
func (b changeDatabase) Layout() uint8 {
	switch {
	case b.Staged > 0:
		return stagedChange
	case b.frees:
		return freeingChange
	case len(b.Changes) > 0:
		return 2
	}
	return 1
}
