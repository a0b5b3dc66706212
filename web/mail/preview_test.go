package mail

import (
	"context"
	"errors"
	"testing"

	"trivet/storage/message"
)

func TestDocumentPreviewsTakeTurns(t *testing.T) {
	m := newRoom(Config{}).reader
	for range maxUnzipping + 1 { // each gives its turn back
		if _, err := m.documentText(t.Context(), nil, &message.Part{}); err != nil {
			t.Fatal(err)
		}
	}
	for range maxUnzipping {
		m.unzipping <- struct{}{}
	}
	ctx, leave := context.WithCancel(t.Context())
	leave()
	if _, err := m.documentText(ctx, nil, &message.Part{}); !errors.Is(err, context.Canceled) {
		t.Errorf("one too many: %v", err)
	}
}
