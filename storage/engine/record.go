package engine

import (
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/msgid"
)

// Record is the form in which a command carries a message.
type Record struct {
	Hash          []byte `cbor:"1,keyasint"`
	Size          int64  `cbor:"2,keyasint"`
	Inline        []byte `cbor:"3,keyasint,omitempty"` // the compressed body, if it is a single chunk
	Parts         int    `cbor:"4,keyasint,omitempty"` // otherwise, the number of chunks sent ahead
	Sent          int64  `cbor:"5,keyasint,omitempty"` // Date field, Unix seconds; 0: none
	Preview       string `cbor:"6,keyasint,omitempty"`
	Envelope      []byte `cbor:"7,keyasint"`
	BodyStructure []byte `cbor:"8,keyasint"`
	Structure     []byte `cbor:"9,keyasint"`
	Thread        string `cbor:"10,keyasint,omitempty"` // the message ids of the References field
	IDs           string `cbor:"11,keyasint,omitempty"` // message IDs from Message-ID and In-Reply-To

	source *Content // set only on the proposing node
}

// Carrier is implemented by command bodies that carry messages. The engine uploads large messages
// ahead of the command, and restores bodies to the pack when it replays the command after a power
// cut.
type Carrier interface{ Carries() []Record }

// Record returns the record of c for a command. A small body is inline; Propose uploads a large
// one.
func (e *Engine) Record(c *Content) Record {
	m := c.message
	r := Record{source: c, Hash: c.hash[:], Size: m.Size, Preview: m.Preview,
		Envelope:      m.Envelope.AppendIMAP(nil),
		BodyStructure: m.Root.AppendBodyStructure(nil, true),
		Structure:     m.AppendStructure(nil), Thread: references(c.header),
		IDs: validIDs(msgid.Join(m.Envelope.MessageID, m.Envelope.InReplyTo))}
	if !m.Date.IsZero() {
		r.Sent = m.Date.Unix()
	}

	if m.Size <= ChunkSize {
		r.Inline = c.spool.first()
	} else {
		r.Parts = int((m.Size + ChunkSize - 1) / ChunkSize)
	}
	return r
}

// From threadLevel on, a message records its thread.
const threadLevel = 2

// AddContent stores a message unless its hash is known, adds refs references, and returns its ID.
func (t *Tx) AddContent(c Record, refs int) (int64, error) {
	var sent any
	if c.Sent != 0 {
		sent = c.Sent
	}

	var thread any // NULL below level 2
	if t.Level >= threadLevel {
		thread = c.Thread
	}

	chunkID := t.NewLogID()
	id := chunkID + t.idGap
	added, err := t.DB.Exec(`INSERT INTO message (id, hash, size, refs, unreferenced, sent, chunks,
		preview, envelope, bodystructure, structure, thread, ids)
		VALUES (?, ?, ?, ?, 0, ?, x'', ?, ?, ?, ?, ?, ?) ON CONFLICT (hash) DO NOTHING`,
		id, c.Hash, c.Size, refs, sent, c.Preview, c.Envelope, c.BodyStructure, c.Structure, thread,
		c.IDs)
	if err != nil {
		return 0, err
	}
	if added > 0 {
		return id, t.storeBody(c, id, chunkID)
	}

	var known int64
	_, err = t.DB.Row("UPDATE message SET refs = refs + ? WHERE hash = ? RETURNING id",
		func(st *sqlite.Stmt) { known = st.ColumnInt64(0) }, refs, c.Hash)
	if err != nil {
		return 0, err
	}
	return known, t.returnBody(c, known, chunkID)
}

// storeBody gives a message the chunks of c. An inline body becomes the chunk inlineID.
func (t *Tx) storeBody(c Record, message, inlineID int64) (err error) {
	chunks := []int64{inlineID}
	if c.Parts == 0 {
		t.chunks = append(t.chunks, chunk{inlineID, c.Inline})
	} else if chunks, err = t.takeParts(c); err != nil {
		return err
	}

	if encoded := encodeChunks(message, chunks); encoded != nil {
		_, err = t.DB.Exec("UPDATE message SET chunks = ? WHERE id = ?", encoded, message)
	}
	return err
}

// StoredAt returns when a message's body was stored, or the zero time if that command is forgotten. It asks
// the chunks, because their IDs tell their command also after [Engine.Leap].
func StoredAt(c *Conn, message int64) (at time.Time, err error) {
	var chunks []int64
	_, err = c.Row("SELECT chunks FROM message WHERE id = ?",
		func(st *sqlite.Stmt) { chunks = decodeChunks(message, ColumnBytes(st, 0)) }, message)
	if err != nil || len(chunks) == 0 {
		return at, err
	}

	_, err = c.Row(`SELECT at FROM request WHERE "index" = ?`,
		func(st *sqlite.Stmt) { at = Millis(st.ColumnInt64(0)) }, slices.Max(chunks)/IDsPerCommand)
	return at, err
}

// takeParts claims the uploaded chunks of a message, and returns their IDs.
func (t *Tx) takeParts(c Record) ([]int64, error) {
	var chunks []int64
	whole := true
	err := t.DB.Rows("SELECT n, chunk FROM part WHERE hash = ? ORDER BY n",
		func(st *sqlite.Stmt) bool {
			whole = whole && st.ColumnInt(0) == len(chunks)
			chunks = append(chunks, st.ColumnInt64(1))
			return true
		}, c.Hash)
	if err != nil {
		return nil, err
	}
	if !whole || len(chunks) != c.Parts {
		return nil, Fail(opMissingParts, KindUnavailable, "send the message again")
	}

	_, err = t.DB.Exec("DELETE FROM part WHERE hash = ?", c.Hash)
	return chunks, err
}

// HeadSize returns the approximate size in bytes of the record without its body.
func (c *Record) HeadSize() int {
	return len(c.Envelope) + len(c.BodyStructure) + len(c.Structure) + len(c.Preview) +
		len(c.Thread) + len(c.IDs) + 128
}
