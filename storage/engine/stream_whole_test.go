package engine_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// wholeStream returns the parts of a whole state, by name, in order.
func wholeStream(
	f *storagetest.Fixture, without ...int64,
) (names []string, parts map[string][]byte) {
	f.T.Helper()
	s, err := f.Machine().StreamWhole(context.Background(), without)
	f.Must(err)
	defer s.Close()

	var stream bytes.Buffer
	n, err := s.WriteTo(&stream)
	f.Must(err)

	if n != s.Size() {
		f.T.Fatalf("%d bytes were announced, %d sent", s.Size(), n)
	}

	parts = map[string][]byte{}
	for r := engine.NewStreamParts(bytes.NewReader(stream.Bytes())); ; {
		p, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}

		f.Must(err)
		octets, err := io.ReadAll(p)
		f.Must(err)
		names = append(names, p.Name)
		parts[p.Name] = octets
	}

	var together []byte
	for _, name := range names {
		together = append(together, parts[name]...)
	}

	if !bytes.Equal(together, stream.Bytes()) {
		f.T.Fatal("the parts are not the stream")
	}
	return names, parts
}

// TestWholeStream restores a state into which sealed packs of an earlier stream are put.
func TestWholeStream(t *testing.T) {
	f := storagetest.NewFixture(t, func(c *storage.Config) { c.PackBytes = 300_000 })
	exercise(f)
	sealed, err := f.Machine().SealedPacks()
	f.Must(err)

	if len(sealed) == 0 {
		t.Fatal("no pack was sealed")
	}

	_, before := wholeStream(f)
	a := f.AddAccount("later@example.org")
	f.MustDeliver(storagetest.RawMessage(700, 3000), a)
	want := f.Sound()

	names, parts := wholeStream(f, sealed[0].ID)
	if slices.Contains(names, sealed[0].Name) || names[0] != engine.StreamBegin ||
		names[1] != "mail.db" || names[len(names)-1] != engine.StreamEnd {
		t.Fatalf("parts: %q, want the beginning, mail.db, other files without the first pack, and the end", names)
	}

	names = slices.Insert(names, len(names)-1, sealed[0].Name)
	parts[sealed[0].Name] = before[sealed[0].Name]

	var stream bytes.Buffer
	for _, name := range names {
		stream.Write(parts[name])
	}

	g := storagetest.NewFixture(t)
	f.Must(g.Machine().Restore(&stream))
	if got := g.Sound(); got.Sum != want.Sum || got.Index != want.Index {
		t.Fatal("the restored state differs")
	}
}
