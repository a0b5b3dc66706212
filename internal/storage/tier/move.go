package tier

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	// An object ends after objectBytes or objectBodies. They bound the leader's memory and the time
	// that its commands take.
	objectBytes  = 16 << 20
	objectBodies = 2000
	// A command that brings bodies back ends after returnBytes.
	returnBytes = 1 << 20
)

// move writes the first of some bodies into a new object, wherever they are now. It returns how many
// it has dealt with. A damaged body is reported, and does not hold up the others.
func (s *Store) move(ctx context.Context, to place, messages []int64) (n int, err error) {
	if _, err := s.reach(ctx, to); err != nil {
		return 0, err
	}
	// Reserve before reading, so that an erasure knows every object that may contain its mail.
	name := randomName()
	b := builder{object: object{place: to, name: name[:2] + "/" + name[2:]}}
	rand.Read(b.key[:])
	if _, err := s.engine.Propose(ctx, s.reserve, nil, reserve{to.folder, b.name}, &b.id); err != nil {
		return 0, err
	}
	var damaged error
	for ; n < min(len(messages), objectBodies) && len(b.data) < objectBytes; n++ {
		err := cmp.Or(ctx.Err(), b.add(ctx, s.engine, messages[n]))
		switch kind := engine.KindOf(err); {
		case err == nil, kind == engine.KindNotFound:
		case kind == engine.KindUnavailable, ctx.Err() != nil:
			return 0, explain(err)
		default:
			damaged = fmt.Errorf("message %d: %w; run 'trivet verify'", messages[n], explain(err))
		}
	}
	if len(b.records) == 0 {
		return n, damaged
	}
	b.size, b.sum = int64(len(b.data)), sha256.Sum256(b.data)
	if err := s.upload(ctx, b.object, b.data); err != nil {
		return 0, err
	}
	if err := s.engine.Decide(ctx, s.fill, fill{b.id, b.key[:], b.sum[:], b.size, b.records}); err != nil {
		return 0, err
	}
	return n, errors.Join(damaged, s.releaseChunks(ctx, b.id))
}

// builder collects the records of a new object.
type builder struct {
	object
	data    []byte
	records []record
}

// add appends a body, and checks that its record decodes to the hash in the state.
func (b *builder) add(ctx context.Context, e *engine.Engine, message int64) error {
	l := location{object: b.object, record: record{Message: message, Start: int64(len(b.data))}}
	err := e.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT size, hash FROM message WHERE id = ?", func(st *sqlite.Stmt) {
			l.plainSize, l.hash = st.ColumnInt64(0), engine.ColumnBytes(st, 1)
		}, message)
		return err
	})
	if err != nil || l.plainSize == 0 {
		return err
	}
	body, err := e.OpenBody(ctx, message)
	if err != nil {
		return err
	}
	defer body.Close()
	data, err := appendRecord(b.data, l, body)
	if err != nil {
		return err
	}
	l.Length = int64(len(data)) - l.Start
	if err := checkRecord(bytes.NewReader(data), l.Start, l); err != nil {
		return err
	}
	b.data, b.records = data, append(b.records, l.record)
	return nil
}

const selectBodies = "SELECT message_id FROM tier_body WHERE object_id = ? ORDER BY 1"

func scanID(st *sqlite.Stmt) int64 { return st.ColumnInt64(0) }

// releaseChunks deletes the bodies of an object from the packs. It reads them in one snapshot,
// because a body that has returned has new chunks, which must stay.
func (s *Store) releaseChunks(ctx context.Context, object int64) error {
	b := release{Object: object}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		var failed error
		err := c.Rows(selectBodies, func(st *sqlite.Stmt) bool {
			var chunks []int64
			chunks, failed = engine.ChunksOf(c, scanID(st))
			b.Chunks = append(b.Chunks, chunks...)
			return failed == nil
		}, object)
		return cmp.Or(err, failed)
	})
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, s.release, b)
}

// moveBack stores the first of some bodies in the packs again, and returns how many.
func (s *Store) moveBack(ctx context.Context, messages []int64) (n int, err error) {
	var b bringBack
	for size := int64(0); n < len(messages) && size < returnBytes; n++ {
		content, err := s.content(ctx, messages[n])
		if engine.KindOf(err) == engine.KindNotFound {
			continue
		}
		if err != nil {
			return 0, explain(err)
		}
		defer content.Close()
		r := s.engine.Record(content)
		b.Returned, size = append(b.Returned, r), size+r.Size+int64(r.HeadSize())
	}
	if err := s.engine.Decide(ctx, s.bringBack, b); err != nil {
		return 0, err
	}
	return n, engine.SealFullPack(ctx, s.engine)
}

func (s *Store) content(ctx context.Context, message int64) (*engine.Content, error) {
	body, err := s.engine.OpenBody(ctx, message)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return s.engine.Prepare(ctx, io.NewSectionReader(body, 0, body.Size()))
}

// moveTo is like move, or like moveBack for the zero place.
func (s *Store) moveTo(ctx context.Context, to place, messages []int64) (int, error) {
	if to.current {
		return s.move(ctx, to, messages)
	}
	if s.short() {
		return 0, errors.New("the disk has too little free space to bring more mail back; enlarge it, or set a destination")
	}
	return s.moveBack(ctx, messages)
}

// moveAll repeats moveTo until it has dealt with all bodies.
func (s *Store) moveAll(ctx context.Context, to place, messages []int64) error {
	for len(messages) > 0 {
		n, err := s.moveTo(ctx, to, messages)
		if err != nil {
			return err
		}
		messages = messages[n:]
	}
	return nil
}
