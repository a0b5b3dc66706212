package site

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"strings"

	"trivet/storage/engine"
)

// Approximate limits on one command of a draft, so that mail is not delayed behind it.
const (
	batchFiles = 200
	batchBytes = 256 << 10
)

// Draft is a deployment whose files are being added. A draft that is never committed is
// garbage-collected. It is not safe for concurrent use.
type Draft struct {
	store *Store
	batch putSiteFiles
	size  int // of the batch, in bytes
	files int
	bytes int64
}

type (
	putSiteFiles struct {
		Draft  int64        `cbor:"1,keyasint"`
		New    []newFile    `cbor:"2,keyasint"`
		Stored []storedFile `cbor:"3,keyasint"`
	}
	newFile struct {
		Path    string        `cbor:"1,keyasint"`
		Content engine.Record `cbor:"2,keyasint"`
	}
	storedFile struct {
		Path string `cbor:"1,keyasint"`
		Body int64  `cbor:"2,keyasint"`
	}
)

// Carries implements [engine.Carrier].
func (b putSiteFiles) Carries() (all []engine.Record) {
	for _, f := range b.New {
		all = append(all, f.Content)
	}
	return all
}

// NewDraft begins a deployment.
func (s *Store) NewDraft() *Draft {
	return &Draft{store: s, batch: putSiteFiles{Draft: 1 + rand.Int64N(math.MaxInt64)}}
}

// Add adds a file. Its content goes through the Raft log only if it is not already stored.
func (d *Draft) Add(ctx context.Context, path string, r io.Reader) error {
	e := d.store.engine
	content, err := e.Prepare(ctx, io.MultiReader(strings.NewReader(fileHeader), r))
	if err != nil {
		return err
	}
	defer content.Close()
	body, err := d.store.storedBody(ctx, content)
	if err != nil {
		return err
	}
	d.files++
	d.bytes += content.Size() - int64(len(fileHeader))
	if body != 0 {
		d.batch.Stored = append(d.batch.Stored, storedFile{path, body})
	} else {
		record := e.Record(content)
		d.batch.New = append(d.batch.New, newFile{path, record})
		d.size += len(record.Inline)
		if record.Parts > 0 { // parts are read from content, which must still be open
			return d.flush(ctx)
		}
	}
	if d.size < batchBytes && len(d.batch.New)+len(d.batch.Stored) < batchFiles {
		return nil
	}
	return d.flush(ctx)
}

// storedBody returns the ID of a stored body with this content, or 0. It ignores unreferenced
// bodies, which may be collected.
func (s *Store) storedBody(ctx context.Context, content *engine.Content) (id int64, err error) {
	hash := content.Hash()
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		id, err = integer(c, "SELECT id FROM message WHERE hash = ? AND refs > 0", hash[:])
		return err
	})
	return id, engine.ReadError("find a file", err)
}

func (d *Draft) flush(ctx context.Context) error {
	batch := d.batch
	d.batch, d.size = putSiteFiles{Draft: batch.Draft}, 0
	return d.store.engine.Decide(ctx, kindPutFiles, batch)
}

// Commit turns the draft into a site's next deployment and returns its number. It does not switch
// any environment.
func (d *Draft) Commit(ctx context.Context, site int64, by string, trusted bool) (int, error) {
	if err := d.flush(ctx); err != nil {
		return 0, err
	}
	var number int
	_, err := d.store.engine.Propose(ctx, kindCommit, nil,
		commitDraft{d.batch.Draft, site, by, trusted, d.files, d.bytes}, &number)
	return number, err
}

func applyPutFiles(t *engine.Tx, b putSiteFiles) (any, error) {
	if _, err := t.DB.Exec("INSERT OR IGNORE INTO site_deployment (id, created) VALUES (?, ?)",
		b.Draft, t.At); err != nil {
		return nil, err
	}
	for _, f := range b.New {
		body, err := t.AddContent(f.Content, 0)
		if err != nil {
			return nil, err
		}
		b.Stored = append(b.Stored, storedFile{f.Path, body})
	}
	for _, f := range b.Stored {
		// A duplicate path or a missing body adds no row, which the commit detects by counting.
		n, err := t.DB.Exec(`INSERT OR IGNORE INTO site_file
			SELECT ?, ?, id FROM message WHERE id = ?`, b.Draft, f.Path, f.Body)
		if err == nil {
			_, err = t.DB.Exec("UPDATE message SET refs = refs + ? WHERE id = ?", n, f.Body)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
