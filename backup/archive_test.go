package backup

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// TestArchiveReadsParts reads parts whose pieces two backups have stored.
func TestArchiveReadsParts(t *testing.T) {
	w := newWorld(t)
	s := state{"a": random(1, 5*testPiece+77), "b": bytes.Repeat([]byte("text "), testPiece), "c": nil}
	w.backUp(s)
	copy(s["a"][2*testPiece:], "changed")
	parts := must[*Archive](t)(w.repository().Browse(t.Context(), w.backUp(s))).Parts()
	for name, want := range s {
		part := parts[name]
		if err := iotest.TestReader(io.NewSectionReader(part, 0, part.Size()), want); err != nil {
			t.Errorf("%s: %.200v", name, err)
		}
		got := make([]byte, part.Size())
		err := part.Each(func(data []byte, offset int64) error { copy(got[offset:], data); return nil })
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: its pieces differ, %v", name, err)
		}
	}
}

// TestDamagedBackupIsNotPassedOver: whoever asks for the newest must not get an older one unawares.
func TestDamagedBackupIsNotPassedOver(t *testing.T) {
	w := newWorld(t)
	older, newest := w.backUp(state{"a": {1}}), w.backUp(state{"a": {2}})
	if err := w.store.Put(t.Context(), backupPrefix+newest.ID, []byte("{")); err != nil {
		t.Fatal(err)
	}
	for _, which := range []string{"", newest.Time.Format(time.RFC3339)} {
		if b, err := w.repository().Find(t.Context(), which); err == nil || !strings.Contains(err.Error(), older.ID) {
			t.Errorf("%q: %s, %v", which, b.ID, err)
		}
	}
	for _, which := range []string{older.ID, older.Time.Format(time.RFC3339)} {
		if b, err := w.repository().Find(t.Context(), which); err != nil || b.ID != older.ID {
			t.Errorf("%q: %s, %v", which, b.ID, err)
		}
	}
}
