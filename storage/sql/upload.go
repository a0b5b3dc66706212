package sql

import (
	"context"
	"crypto/rand"
	"time"

	"golang.org/x/sync/errgroup"
	"zombiezen.com/go/sqlite"

	dbpages "trivet/internal/storage/pages"
	"trivet/internal/storage/precondition"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// A large effect goes through the log as parts that are effects themselves, and one changeDatabase
// that commits them. See ../database/DESIGN.md.
//
// For each stagePart, every node stores the part in mail.db, and writes it
// into an open transaction of the database's file. changeDatabase checks the version and that all parts
// are stored, writes the first page and commits. dropUpload then deletes the parts, whose pages mail.db
// keeps for other data.
//
// The open transaction only spreads the work. A node that lacks it, after a restart or a snapshot, reads
// the stored parts, so snapshots, backups and replays need nothing more. The proposer checks its free
// space before the upload and before each part, and a node whose disk is nearly full gives up the open
// transaction.

const (
	// uploadKeyBytes is the length of an upload's key, which tells its rows of database_part from those
	// of putEffectPart.
	uploadKeyBytes = 20
	// partsDropped is the most parts that one command deletes.
	partsDropped = 16
	// uploadIdleTime is the time without a new part after which an upload counts as abandoned.
	uploadIdleTime = time.Minute
)

type (
	stagePart struct {
		ID   int64  `cbor:"1,keyasint"`
		Base uint64 `cbor:"2,keyasint"`
		Key  []byte `cbor:"3,keyasint"`
		N    int    `cbor:"4,keyasint"` // from 0
		Data []byte `cbor:"5,keyasint"`
	}
	dropUpload struct {
		Key []byte `cbor:"1,keyasint"`
	}
)

var errPartsExpired = engine.Fail("change a database", engine.KindUnavailable,
	"this large transaction took too long to replicate; run it again")

// applyStagePart stores a part and has it written ahead. It returns false on a conflict.
func applyStagePart(t *engine.Tx, b stagePart) (any, error) {
	if version, err := writableVersion(t, b.ID); err != nil || version != b.Base {
		return false, err
	}

	part, err := database.DecodeEffect(b.Data)
	if err != nil || part.Check() != nil || len(b.Key) != uploadKeyBytes {
		return nil, engine.Fail("change a database", engine.KindInvalid, "the data sent to replicate this large transaction is malformed")
	}

	earlier, err := storedParts(t.DB, b.Key, b.N)
	if err != nil {
		return nil, err
	}

	load := func(n int) (*database.Effect, error) {
		if n == b.N {
			return part, nil
		}
		return earlier.Load(n)
	}

	t.ChangeDatabase(engine.DatabaseChange{ID: b.ID, Base: b.Base,
		Parts: dbpages.Parts{Key: string(b.Key), Count: b.N + 1, Load: load, Pages: part.Pages}})
	_, err = applyPutEffectPart(t, putEffectPart{Key: b.Key, N: b.N, Data: b.Data})
	return true, err
}

// storedParts returns the parts of an upload, or errPartsExpired unless count are stored.
func storedParts(mail *engine.Conn, key []byte, count int) (dbpages.Parts, error) {
	if count == 0 {
		return dbpages.Parts{}, nil
	}

	// Parts are added and deleted in ascending order, so there is no gap.
	ends, err := mail.Integers("SELECT n FROM database_part WHERE effect = ? AND n IN (0, ?)", key, count-1)
	if err == nil && len(ends) != min(count, 2) {
		err = errPartsExpired
	}

	load := func(n int) (*database.Effect, error) {
		var data []byte
		_, err := mail.Row("SELECT data FROM database_part WHERE effect = ? AND n = ?",
			func(st *sqlite.Stmt) { data = engine.ColumnBytes(st, 0) }, key, n)
		if err != nil {
			return nil, err
		}
		return database.DecodeEffect(data)
	}

	return dbpages.Parts{Key: string(key), Count: count, Load: load}, err
}

// applyDropUpload deletes some parts of an upload, and reports whether more may be left. It syncs
// the database files, because the effect cannot be replayed afterwards.
func applyDropUpload(t *engine.Tx, b dropUpload) (any, error) {
	t.ChangeDatabase(engine.DatabaseChange{Synced: true, Parts: dbpages.Parts{Key: string(b.Key)}})
	n, err := t.DB.Exec(`DELETE FROM database_part WHERE rowid IN
		(SELECT rowid FROM database_part WHERE effect = ? ORDER BY n LIMIT ?)`, b.Key, partsDropped)
	return n == partsDropped, err
}

// upload implements [dbpages.Upload]. One part is replicated while the next is computed.
// Its methods must not be called concurrently.
type upload struct {
	host    *host
	next    stagePart       // without its data
	kind    *engine.Command // of the parts
	frees   bool
	size    int64 // of the changed pages
	bytes   int   // encoded so far
	sending errgroup.Group
}

// Upload begins a large effect that was computed on version base.
func (h *host) Upload(base uint64, size int64, frees bool) dbpages.Upload {
	key := make([]byte, uploadKeyBytes)
	rand.Read(key)

	kind := kindStagePart
	if frees {
		kind = kindStageFreeingPart
	}
	return &upload{host: h, kind: kind, frees: frees, size: size, next: stagePart{ID: h.id, Base: base, Key: key}}
}

// encode encodes a part, and waits for the one before.
func (u *upload) encode(part *database.Effect) ([]byte, error) {
	data, err := part.Encode()
	if err != nil {
		return nil, err
	}
	u.bytes += len(data)
	return data, u.sending.Wait()
}

// Send implements [dbpages.Upload].
func (u *upload) Send(ctx context.Context, part *database.Effect) (err error) {
	if u.next.N%partsPerCheck == 0 {
		if err := u.checkDisks(ctx); err != nil {
			return err
		}
	}

	command := u.next
	if command.Data, err = u.encode(part); err != nil {
		return err
	}

	u.next.N++
	u.sending.Go(func() error {
		var stored bool
		_, err := u.host.store.engine.Propose(ctx, u.kind, nil, command, &stored)
		switch {
		case err == nil && !stored:
			return database.ErrVersion
		case err != nil && engine.KindOf(err) == engine.KindUnknown: // only the part is in doubt
			return &SQLError{State: database.StateUnavailable, Hint: "try again", Err: err,
				Message: "the transaction was rolled back, because its changes could not be replicated"}
		}
		return SQLErrorOf(err)
	})
	return nil
}

// Commit implements [dbpages.Upload].
func (u *upload) Commit(ctx context.Context, rest *database.Effect, changes []byte) error {
	data, err := u.encode(rest)
	if err != nil {
		return err
	}
	if err := u.checkDisks(ctx); err != nil {
		return err
	}

	return u.host.commit(ctx, changeDatabase{ID: u.next.ID, Base: u.next.Base, Pages: rest.Pages, Effect: data,
		Key: u.next.Key, Staged: u.next.N, Changes: changes, frees: u.frees}, u.bytes)
}

// Close implements [dbpages.Upload].
func (u *upload) Close(ctx context.Context) {
	_ = u.sending.Wait() // Send or Commit has reported any error that matters
	if u.next.N > 0 {
		u.host.store.discardParts(ctx, u.next.Key)
	}
}

// discardParts deletes the parts of a transaction that has ended, under whichever leader.
func (s *Store) discardParts(ctx context.Context, key []byte) {
	if err := s.dropUpload(precondition.InTerm(ctx, 0), key); err != nil {
		s.engine.Logger().Info("the parts of a transaction will be deleted later", "error", err)
	}
}

// dropUpload deletes all parts of an upload.
func (s *Store) dropUpload(ctx context.Context, key []byte) error {
	for more := true; more; {
		if _, err := s.engine.Propose(ctx, kindDropUpload, nil, dropUpload{key}, &more); err != nil {
			return err
		}
	}
	return nil
}

// uploadProgress identifies an upload with its last part.
type uploadProgress struct {
	key  string
	last int
}

// dropAbandoned deletes the uploads that have made no progress for uploadIdleTime.
func (s *Store) dropAbandoned(ctx context.Context) error {
	now := s.engine.Uptime()
	seen := map[uploadProgress]time.Duration{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT effect, max(n) FROM database_part WHERE length(effect) = ? GROUP BY 1",
			func(st *sqlite.Stmt) bool {
				seen[uploadProgress{string(engine.ColumnBytes(st, 0)), st.ColumnInt(1)}] = now
				return true
			}, uploadKeyBytes)
	})

	var abandoned []string
	s.mu.Lock()
	for u, since := range s.uploads {
		if _, same := seen[u]; same {
			seen[u] = since
			if now-since >= uploadIdleTime {
				abandoned = append(abandoned, u.key)
			}
		}
	}

	s.uploads = seen
	s.mu.Unlock()

	if err != nil {
		return err
	}

	for _, key := range abandoned {
		if err := s.dropUpload(ctx, []byte(key)); err != nil {
			return err
		}
	}
	return nil
}
