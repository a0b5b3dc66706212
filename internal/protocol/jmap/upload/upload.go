// Package upload is the part of the replicated state for files that a client uploads before it
// attaches or imports them (RFC 8620 section 6). They are stored like message bodies, but have a
// quota of their own.
package upload

import (
	"context"
	"encoding/hex"
	"io"
	"strings"
	"time"

	"trivet/storage/engine"
)

// Limits on one user's uploads. A new upload displaces the oldest ones.
const (
	MaxBytes = 256 << 20
	MaxCount = 2000
	Lifetime = 24 * time.Hour
)

// header precedes each file, so that the MIME scanner and the search index skip its content.
const header = "Content-Type: application/octet-stream\r\n\r\n"

// Store keeps uploads.
type Store struct{ engine *engine.Engine }

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	s := &Store{e}
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands, Housekeep: s.expire})
	return s
}

var schema = []engine.Step{{Version: 44, Piece: 630, SQL: []string{
	`CREATE TABLE upload (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, target INTEGER NOT NULL,
	digest TEXT NOT NULL, message_id INTEGER NOT NULL, size INTEGER NOT NULL, at INTEGER NOT NULL,
	UNIQUE (account_id, target, digest)) STRICT`,
}}}

var tables = []engine.Table{{Rank: 630, Name: "upload", Key: "id", OfAccount: true, HoldsMessages: true,
	Files: "SELECT 'uploads/' || id || '.eml', message_id FROM upload WHERE account_id = ?"}}

var (
	commands   engine.Commands
	kindPut    = engine.Declare(&commands, 630, applyPut).Since(10)
	kindExpire = engine.Declare(&commands, 631, applyExpire).Since(10).Freeing()
	kindKeep   = engine.Declare(&commands, 800, applyKeep).Since(12).Freeing()
)

// Place says who may use an upload, and in which account.
type Place struct {
	Uploader int64 `cbor:"1,keyasint"`
	Target   int64 `cbor:"2,keyasint"`
}

type put struct {
	Place   Place         `cbor:"1,keyasint"`
	Digest  string        `cbor:"2,keyasint"`
	Content engine.Record `cbor:"3,keyasint"`
}

// Carries implements [engine.Carrier].
func (b put) Carries() []engine.Record { return []engine.Record{b.Content} }

// Put stores a file, or renews an equal one. The digest depends only on the bytes, so it reveals
// nothing about other users' files.
func (s *Store) Put(ctx context.Context, p Place, r io.Reader) (digest string, size int64, _ error) {
	content, err := s.engine.Prepare(ctx, io.MultiReader(strings.NewReader(header), r))
	if err != nil {
		return "", 0, err
	}
	defer content.Close()
	hash := content.Hash()
	b := put{p, hex.EncodeToString(hash[:20]), s.engine.Record(content)}
	return b.Digest, content.Size() - int64(len(header)), s.engine.Decide(ctx, kindPut, b)
}

const theUpload = " FROM upload WHERE account_id = ? AND target = ? AND digest = ?"

func applyPut(t *engine.Tx, b put) (any, error) {
	content, err := t.AddContent(b.Content, 1)
	if err != nil {
		return nil, err
	}
	return nil, add(t, b.Place, b.Digest, content)
}

// add records an upload whose content has been given a reference.
func add(t *engine.Tx, p Place, digest string, content int64) error {
	err := deleteFound(t, "SELECT id"+theUpload, p.Uploader, p.Target, digest)
	if err == nil {
		err = t.ExecOr(engine.Fail("upload", engine.KindNotFound, "the account no longer exists"),
			"INSERT INTO upload SELECT ?, a.id, ?, ?, m.id, m.size, ? FROM account a, message m WHERE a.id = ? AND m.id = ?",
			t.NewID(), p.Target, digest, t.At, p.Uploader, content)
	}
	if err != nil {
		return err
	}
	return deleteFound(t, `SELECT id FROM (SELECT id, sum(size) OVER newest AS bytes,
		count(*) OVER newest AS n FROM upload WHERE account_id = ? WINDOW newest AS (ORDER BY id DESC))
		WHERE bytes > ? OR n > ?`, p.Uploader, MaxBytes, MaxCount)
}

// deleteFound deletes the uploads whose ids a query returns, and releases their contents.
func deleteFound(t *engine.Tx, query string, args ...any) error {
	ids, err := t.DB.Integers(query, args...)
	for i := 0; i < len(ids) && err == nil; i++ {
		err = t.DeleteRows("id", ids[i], "upload")
	}
	return err
}

// Open returns a file, or fails with KindNotFound.
func (s *Store) Open(ctx context.Context, p Place, digest string) (*io.SectionReader, io.Closer, error) {
	body, err := s.open(ctx, p, digest)
	if err != nil {
		return nil, nil, err
	}
	const start = int64(len(header))
	return io.NewSectionReader(body, start, body.Size()-start), body, nil
}

func (s *Store) open(ctx context.Context, p Place, digest string) (*engine.Body, error) {
	found, err := engine.List(ctx, s.engine, "SELECT message_id"+theUpload, engine.FirstInteger,
		p.Uploader, p.Target, digest)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, engine.Fail("open an upload", engine.KindNotFound, "upload the file again")
	}
	return s.engine.OpenBody(ctx, found[0])
}

type expire struct {
	Before int64 `cbor:"1,keyasint"` // Unix milliseconds
}

const selectExpired = "SELECT id FROM upload WHERE at < ? ORDER BY id LIMIT 1000"

func (s *Store) expire(ctx context.Context, clockTrusted bool) error {
	if !clockTrusted {
		return nil
	}
	b := expire{s.engine.Now().Add(-Lifetime).UnixMilli()}
	for {
		if found, err := engine.List(ctx, s.engine, selectExpired, engine.FirstInteger, b.Before); len(found) == 0 {
			return err
		}
		if err := s.engine.Decide(ctx, kindExpire, b); err != nil {
			return err
		}
	}
}

func applyExpire(t *engine.Tx, b expire) (any, error) {
	return nil, deleteFound(t, selectExpired, b.Before)
}
