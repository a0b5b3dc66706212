package queue

import (
	"cmp"
	"context"
	"encoding/json"

	"trivet/storage/engine"
)

type noteRepeat struct {
	Trace  string `cbor:"1,keyasint"`
	Node   string `cbor:"2,keyasint,omitempty"`
	Remote string `cbor:"3,keyasint,omitempty"`
}

// NoteRepeat adds to the trace t.ID that its message was handed over again, and was not stored again.
func (s *Store) NoteRepeat(ctx context.Context, t Trail) error {
	return s.engine.Decide(ctx, kindNoteRepeat, noteRepeat{t.ID, clip(t.Node), clip(t.Remote)})
}

func applyNoteRepeat(t *engine.Tx, b noteRepeat) (any, error) {
	trails, err := t.DB.Integers("SELECT id FROM trail WHERE name = ? ORDER BY id LIMIT 1", b.Trace)
	if err != nil || len(trails) == 0 {
		return nil, err
	}

	return nil, addEvent(t, trails[0], Event{At: engine.Millis(t.At), Node: b.Node, Kind: eventRepeated,
		Remote: b.Remote, Text: "the same message came again, and was dropped as a retry"})
}

// traceRepeat notes duplicate deliveries in the trace of the transaction that they repeat, and returns
// its ID. It returns "" if only the proposal was repeated.
func (s *Store) traceRepeat(ctx context.Context, all []Delivery) (string, error) {
	if all[0].Trail == nil || all[0].Trail.ID == "" {
		return "", nil
	}
	repeat := *all[0].Trail

	var first string
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) (err error) {
		first, err = firstTrace(c, all)
		return err
	})
	if err != nil || first == "" || first == repeat.ID {
		return "", engine.ReadError("find the repeated message", err)
	}

	repeat.ID = first
	return first, s.NoteRepeat(ctx, repeat)
}

// firstTrace returns the ID of the trace that the command with the request ID of some deliveries has begun, or "".
func firstTrace(c *engine.Conn, all []Delivery) (string, error) {
	together := requestID(all)
	indexes, err := c.Integers(`SELECT "index" FROM request WHERE id IN (?, ?) ORDER BY 1`, together[:], all[0].Transaction[:])
	for _, index := range indexes {
		id, err := engine.FirstIDOf(c, uint64(index))
		if err != nil {
			return "", err
		}

		names, err := c.Texts("SELECT name FROM trail WHERE id >= ? AND id < ? ORDER BY id LIMIT 1", id, id+engine.IDsPerCommand)
		if err != nil || len(names) > 0 {
			return cmp.Or(names...), err
		}
	}
	return "", err
}

type endRetries struct {
	Trace string `cbor:"1,keyasint"`
}

// EndRetries records that the client of a trace knows that its message was accepted. An equal
// transaction is then a new message.
func (s *Store) EndRetries(ctx context.Context, trace string) error {
	return s.engine.Decide(ctx, kindEndRetries, endRetries{trace})
}

// applyEndRetries frees the request IDs of a transaction. Their rows stay, because a replay reads them.
func applyEndRetries(t *engine.Tx, b endRetries) (any, error) {
	ids, err := t.DB.Integers("SELECT id FROM trail WHERE name = ? AND via <> ?", b.Trace, ViaQueue)
	if err != nil {
		return nil, err
	}

	indexes := make([]int64, len(ids))
	for i, id := range ids {
		indexes[i] = id / engine.IDsPerCommand // earlier levels overlook the gap of a leap
		if t.Level >= engine.EpochLevel {
			if indexes[i], err = engine.IndexOf(t.DB, id); err != nil {
				return nil, err
			}
		}
	}

	list, _ := json.Marshal(indexes) // numbers always encode
	return t.DB.Exec(`UPDATE request SET id = unhex(hex(id) || printf('%016x', "index"))
		WHERE "index" IN (SELECT value FROM json_each(?))`, string(list))
}
