package upload

import (
	"context"
	"fmt"

	"trivet/storage/engine"
)

type keep struct {
	Place   Place `cbor:"1,keyasint"`
	Content int64 `cbor:"2,keyasint"`
}

// keptName returns the text that takes the place of a digest for a kept message.
func keptName(content int64) string { return fmt.Sprint("message ", content) }

// Keep treats a stored message as an upload, so that its parts can be attached after it has been
// deleted. The caller checks that the user may read the message.
func (s *Store) Keep(ctx context.Context, p Place, content int64) error {
	return s.engine.Decide(ctx, kindKeep, keep{p, content})
}

func applyKeep(t *engine.Tx, b keep) (any, error) {
	err := t.ExecOr(engine.Fail("keep a message", engine.KindNotFound, "it has been deleted"),
		"UPDATE message SET refs = refs + 1 WHERE id = ?", b.Content)
	if err != nil {
		return nil, err
	}
	return nil, add(t, b.Place, keptName(b.Content), b.Content)
}

// OpenKept returns a message that [Store.Keep] has kept, or fails with KindNotFound.
func (s *Store) OpenKept(ctx context.Context, p Place, content int64) (*engine.Body, error) {
	return s.open(ctx, p, keptName(content))
}
