package engine

import (
	"context"
	"crypto/sha256"
)

// putPart uploads chunk N of the body with the given hash.
type putPart struct {
	Hash []byte     `cbor:"1,keyasint"`
	N    int        `cbor:"2,keyasint"`
	Data entryBytes `cbor:"3,keyasint"`
}

// sendAhead uploads those large messages of a command that the state lacks.
func (e *Engine) sendAhead(ctx context.Context, body any) error {
	carrier, ok := body.(Carrier)
	if !ok {
		return nil
	}

	parts, err := e.missingParts(ctx, carrier.Carries())
	if err != nil || len(parts) == 0 {
		return err
	}

	return e.SendParts(ctx, len(parts), func(ctx context.Context, i int) error {
		c, n := parts[i].content, parts[i].n
		return c.spool.with(n, func(chunk []byte) error {
			return e.Decide(ctx, kindPutPart, putPart{Hash: c.hash[:], N: n, Data: chunk})
		})
	})
}

// contentPart is chunk n of a message.
type contentPart struct {
	content *Content
	n       int
}

func (e *Engine) missingParts(ctx context.Context, records []Record) (parts []contentPart, _ error) {
	seen := map[string]bool{}
	for _, r := range records {
		if r.Parts == 0 || seen[string(r.Hash)] {
			continue
		}
		seen[string(r.Hash)] = true

		known, err := e.hasMessage(ctx, r.Hash)
		if err != nil {
			return nil, err
		}
		for n := 0; n < r.Parts && !known; n++ {
			parts = append(parts, contentPart{r.source, n})
		}
	}
	return parts, nil
}

// SendParts calls send to propose each of count parts, as fast as the cluster takes them
// without delaying other writes. It stops at the first error, and returns after all calls.
func (e *Engine) SendParts(ctx context.Context, count int, send func(ctx context.Context, n int) error) error {
	return e.flow.Send(ctx, count, e.machine.smallEntries.Load, send)
}

// opMissingParts marks the refusal of a command whose body is incomplete. Nodes of different
// releases compare this text, so it must not change.
const opMissingParts = "find the parts of the body"

// applyPutPart stores a chunk that is sent ahead of its message, unless the packs already have that
// chunk or the whole body.
func applyPutPart(t *Tx, b putPart) (any, error) {
	if len(b.Hash) != sha256.Size || b.N < 0 || len(b.Data) == 0 {
		return nil, Fail("put part", KindInvalid, "")
	}

	known, err := t.machine.inPacks(t.DB, b.Hash)
	if err != nil || known {
		return nil, err
	}

	id := t.NewLogID()
	n, err := t.DB.Exec("INSERT OR IGNORE INTO part (hash, n, chunk, at) VALUES (?, ?, ?, ?)",
		b.Hash, b.N, id, t.At)
	if err == nil && n > 0 {
		t.chunks = append(t.chunks, chunk{id, b.Data})
	}
	return nil, err
}

// hasMessage reports whether content with a hash is in the packs already.
func (e *Engine) hasMessage(ctx context.Context, hash []byte) (known bool, err error) {
	err = e.Read(ctx, func(c *Conn) (err error) {
		known, err = e.machine.inPacks(c, hash)
		return err
	})
	return known, ReadError("find message", err)
}
