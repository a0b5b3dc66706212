package collection

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"math"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	// MaxObjectSize is the size limit in bytes of an event, task or card.
	MaxObjectSize = 2 << 20
	// compressAbove is the size above which objects are compressed.
	compressAbove = 2 << 10
	// Limits on one read, so that a slow client holds no database connection and little memory.
	pageObjects = 500
	pageBytes   = 1 << 20
)

// Summary holds the data extracted from an object before it is stored. Times are Unix seconds.
type Summary struct {
	UID       string `cbor:"1,keyasint"`
	First     int64  `cbor:"2,keyasint,omitempty"` // all instances lie between First and Last
	Last      int64  `cbor:"3,keyasint,omitempty"`
	Alarm     int64  `cbor:"4,keyasint,omitempty"` // when to look for reminders; 0: never
	Private   bool   `cbor:"5,keyasint,omitempty"`
	Title     string `cbor:"6,keyasint,omitempty"` // for a card, the name
	Addresses string `cbor:"7,keyasint,omitempty"` // a card's email addresses: lower case, space-separated; see also [GroupsPrefix]
}

// Object is an event with all its instances, a task or a card.
type Object struct {
	Summary
	ID          int64
	Collection  int64
	Name        string // the last segment of its URL
	ETag        string
	ScheduleTag string // the ETag before attendees' replies (RFC 6638, 3.2.10)
	Size        int64
	Changed     time.Time
	Data        []byte // nil unless it was asked for
}

// ETag returns the entity tag of data, without quotation marks.
func ETag(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:12])
}

// Query selects objects of a collection. The zero value selects all, without their data.
type Query struct {
	Data     bool
	UID      string
	Names    []string  // in this order; nil selects all, sorted by name
	After    string    // only names that sort after this
	From, To time.Time // if To is set, only objects that may overlap this range
}

const objectColumns = `SELECT id, name, etag, schedule_tag, size, changed, uid, first, last, alarm,
	private, title, addresses, iif(?2, data, NULL)`

const selectObject = objectColumns + " FROM collection_object WHERE collection_id = ?1 "

func scanObject(st *sqlite.Stmt, collection int64) Object {
	return Object{ID: st.ColumnInt64(0), Collection: collection, Name: st.ColumnText(1),
		ETag: st.ColumnText(2), ScheduleTag: st.ColumnText(3), Size: st.ColumnInt64(4),
		Changed: time.Unix(st.ColumnInt64(5), 0).UTC(), Data: engine.ColumnBytes(st, 13),
		Summary: Summary{st.ColumnText(6), st.ColumnInt64(7), st.ColumnInt64(8), st.ColumnInt64(9),
			st.ColumnBool(10), st.ColumnText(11), st.ColumnText(12)}}
}

// Objects yields the objects that match a query, reading a page at a time. An error ends the
// sequence.
func (s *Store) Objects(ctx context.Context, id int64, q Query) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for p := (pager{id: id, rest: q, full: true}); p.full; {
			if err := s.engine.Snapshot(ctx, p.read); err != nil {
				yield(Object{}, engine.ReadError(opRead, err))
				return
			}
			for _, o := range p.page {
				var err error
				if o.Data, err = decompress(o.Data, o.Size); !yield(o, err) || err != nil {
					return
				}
			}
		}
	}
}

type pager struct {
	id    int64
	rest  Query
	page  []Object
	bytes int
	full  bool
}

func (p *pager) add(st *sqlite.Stmt) bool {
	o := scanObject(st, p.id)
	p.page, p.bytes, p.rest.After = append(p.page, o), p.bytes+len(o.Data), o.Name
	p.full = len(p.page) == pageObjects || p.bytes >= pageBytes
	return !p.full
}

func (p *pager) read(c *engine.Conn) (err error) {
	p.page, p.bytes, p.full = p.page[:0], 0, false
	q := &p.rest
	switch {
	case q.UID != "":
		return c.Rows(selectObject+"AND uid = ? AND name > ?", p.add, p.id, q.Data, q.UID, q.After)
	case q.Names != nil:
		for ; len(q.Names) > 0 && !p.full && err == nil; q.Names = q.Names[1:] {
			err = c.Rows(selectObject+"AND name = ?", p.add, p.id, q.Data, q.Names[0])
		}
		return err
	}
	from, to := int64(math.MinInt64), int64(math.MaxInt64)
	if !q.To.IsZero() {
		from, to = q.From.Unix(), q.To.Unix()
	}
	return c.Rows(selectObject+"AND name > ? AND last >= ? AND first <= ? ORDER BY name",
		p.add, p.id, q.Data, q.After, from, to)
}

// Find returns the first object that matches a query, or the zero Object.
func (s *Store) Find(ctx context.Context, id int64, q Query) (Object, error) {
	for o, err := range s.Objects(ctx, id, q) {
		return o, err
	}
	return Object{}, nil
}

// The constructors fail for invalid options only.
var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithWindowSize(engine.ChunkSize), zstd.WithLowerEncoderMem(true))
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*MaxObjectSize))
		return d
	})
)

func compress(data []byte) []byte {
	if len(data) > compressAbove {
		if packed := encoder().EncodeAll(data, nil); len(packed) < len(data) {
			return packed
		}
	}
	return data
}

func decompress(stored []byte, size int64) ([]byte, error) {
	if stored == nil || int64(len(stored)) == size {
		return stored, nil
	}
	data, err := decoder().DecodeAll(stored, nil)
	return data, engine.ReadError(opRead, err)
}
