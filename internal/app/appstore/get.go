package appstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"trivet/storage"
)

const (
	// maxBuffered is the size up to which a get reads its bytes at once, so that no later write can
	// disturb it.
	maxBuffered = 1 << 20
	getAttempts = 10
)

// byteRange is an R2Range.
type byteRange struct{ Offset, Length, Suffix *int64 }

var errRange = errors.New("the requested range is not satisfiable")

func (r byteRange) within(size int64) (offset, length int64, _ error) {
	offset, length = *cmp.Or(r.Offset, new(int64)), *cmp.Or(r.Length, &size)
	if r.Suffix != nil {
		offset = size - min(max(*r.Suffix, 0), size)
	}
	if length = min(length, size-offset); offset < 0 || length < 0 || length == 0 && size > 0 {
		return 0, 0, errRange
	}
	return offset, length, nil
}

// download is the result of a get.
type download struct {
	*object
	Range   map[string]int64 `json:"range"`
	content *io.LimitedReader
}

// onlyChunk selects the bytes of a small object along with its row.
var onlyChunk = fmt.Sprintf(`(SELECT data FROM _cf_chunk c WHERE o.size <= %d AND c.version = o.version
	AND part = 0 AND number = 0)`, chunkSize)

func (c *call) get() (result any, err error) {
	for range getAttempts {
		if result, err = c.tryGet(); !errors.Is(err, errChanged) {
			break
		}
	}
	return result, err
}

func (c *call) tryGet() (any, error) {
	o, first, err := c.find(c.store, c.Key, onlyChunk)
	if o == nil {
		return nil, err
	}
	offset, length, err := c.Range.within(o.Size)
	if err != nil {
		return nil, err
	}
	r := &chunkReader{db: c.db, ctx: c.ctx, object: o, next: offset}
	if data := as[[]byte](first); int64(len(data)) == o.Size {
		r.unread = data[offset:]
	}
	d := download{o, map[string]int64{"offset": offset, "length": length}, &io.LimitedReader{R: r, N: length}}
	if length > maxBuffered {
		r.ctx = context.WithoutCancel(c.ctx)
		return d, nil
	}
	data := make([]byte, length)
	_, err = io.ReadFull(r, data)
	d.content.R = bytes.NewReader(data)
	return d, err
}

// chunkReader reads an object with one query for each chunk, so a slow client holds no snapshot.
type chunkReader struct {
	db     *Database
	ctx    context.Context
	object *object
	next   int64 // the offset after unread
	unread []byte
}

func (r *chunkReader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if err := r.load(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *chunkReader) load() error {
	o, part, offset := r.object, int64(0), r.next
	if len(o.Parts) > 0 && o.PartSize > 0 {
		index := min(offset/o.PartSize, int64(len(o.Parts)-1))
		part, offset = o.Parts[index], offset-index*o.PartSize
	}
	rows, err := r.db.query(r.ctx, storage.ConsistencySession, sql(`SELECT data FROM _cf_chunk
		WHERE version = $1 AND part = $2 AND number = $3 LIMIT 1`, o.Version, part, offset/chunkSize))
	if len(rows) == 0 {
		return cmp.Or(err, errChanged)
	}
	data := as[[]byte](rows[0][0])
	if len(data) > chunkSize || int64(len(data)) <= offset%chunkSize {
		return errDamaged
	}
	r.unread = data[offset%chunkSize:]
	r.next += int64(len(r.unread))
	return nil
}
