package queue

import (
	"cmp"
	"context"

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

	together := requestID(all)
	names, err := engine.List(ctx, s.engine, `SELECT t.name FROM request r JOIN trail t
		ON t.id >= r."index" * ?1 AND t.id < (r."index" + 1) * ?1
		WHERE r.id IN (?2, ?3) ORDER BY t.id LIMIT 1`,
		engine.FirstText, int64(engine.IDsPerCommand), together[:], all[0].Transaction[:])
	first := cmp.Or(names...)
	if err != nil || first == "" || first == repeat.ID {
		return "", err
	}

	repeat.ID = first
	return first, s.NoteRepeat(ctx, repeat)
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
	return t.DB.Exec(`UPDATE request SET id = unhex(hex(id) || printf('%016x', "index"))
		WHERE "index" IN (SELECT id / ? FROM trail WHERE name = ? AND via <> ?)`,
		int64(engine.IDsPerCommand), b.Trace, ViaQueue)
}
