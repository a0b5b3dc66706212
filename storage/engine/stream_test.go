package engine_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// stream returns the state as it is sent.
func stream(f *storagetest.Fixture) *bytes.Buffer {
	f.T.Helper()
	s, err := f.Machine().Stream(context.Background())
	f.Must(err)
	defer s.Close()

	f.AddAccount(fmt.Sprintf("later%d@example.org", s.Index())) // must not appear in the snapshot
	var b bytes.Buffer
	n, err := s.WriteTo(&b)
	f.Must(err)

	if n != s.Size() || int64(b.Len()) != n {
		f.T.Fatalf("%d bytes were announced, %d sent", s.Size(), n)
	}
	return &b
}

func TestStreamAndRestore(t *testing.T) {
	f := storagetest.NewFixture(t, func(c *storage.Config) { c.PackBytes = 300_000 })
	exercise(f)
	want := f.Sound()
	stream := stream(f)

	g := storagetest.NewFixture(t)
	g.AddAccount("other@example.net")
	before := g.Sound()
	if err := g.Machine().Restore(bytes.NewReader(stream.Bytes())); err == nil {
		t.Fatal("a state without its packs was taken")
	}
	f.Must(g.Machine().Prepare(context.Background(), queriesTo(f, nil)))
	for name, damaged := range map[string][]byte{
		"empty": nil,
		"cut":   stream.Bytes()[:stream.Len()-1],
		"changed": bytes.Replace(bytes.Clone(stream.Bytes()), []byte("alice@"),
			[]byte("mallo@"), 1),
		"name": bytes.Replace(bytes.Clone(stream.Bytes()), []byte("mail.db"),
			[]byte("../x.db"), 1),
		"magic": append([]byte("x"), stream.Bytes()...),
	} {
		if err := g.Machine().Restore(bytes.NewReader(damaged)); err == nil {
			t.Fatalf("%s: a damaged stream was taken", name)
		}
		if got := g.Sound(); got.Sum != before.Sum {
			t.Fatalf("%s: a damaged stream changed the state", name)
		}
	}
	w := g.Watch(1, 1)
	defer w.Close()
	f.Must(g.Machine().Restore(stream))
	if got := g.Sound(); got.Sum != want.Sum || g.Machine().Applied() != want.Index {
		t.Fatal("the restored state differs")
	}
	select {
	case <-w.C:
	default:
		t.Fatal("the restore did not signal the watch")
	}
	a, err := g.AccountByAddress(context.Background(), "alice@example.org")
	g.Must(err)
	g.MustDeliver(storagetest.RawMessage(500, 2000), a) // the restored state accepts writes
	g.Sound()
	if left, _ := filepath.Glob(filepath.Join(g.Dir, "state*")); len(left) != 1 {
		t.Fatalf("left behind: %v, want length 1", left)
	}
}

// TestStreamAfterCommandsWithoutBodies ends with commands that add no chunk to the open pack.
func TestStreamAfterCommandsWithoutBodies(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	g := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	f.MustDeliver(storagetest.RawMessage(1, 2000), a)

	for i := range 3 {
		f.Must(f.SetSetting(ctx, "later", []byte{byte(i)}))
	}

	s, err := f.Machine().Stream(ctx)
	f.Must(err)
	defer s.Close()

	var b bytes.Buffer
	_, err = s.WriteTo(&b)
	f.Must(err)
	g.Must(g.Machine().Restore(&b))

	if g.Machine().Applied() != s.Index() || s.Index() != f.Machine().Applied() {
		t.Errorf("sent up to %d of %d, received up to %d", s.Index(), f.Machine().Applied(),
			g.Machine().Applied())
	}
}

// TestRestoreCutShort has the node die between any two steps of a replacement.
func TestRestoreCutShort(t *testing.T) {
	f := storagetest.NewFixture(t)
	exercise(f)

	theirs := f.Sound()
	stream := stream(f)
	for _, step := range []string{"incoming not whole", "incoming whole", "state moved away",
		"replaced not removed"} {
		t.Run(step, func(t *testing.T) {
			g := storagetest.OpenFixture(t, storagetest.EmptyState(t))
			g.AddAccount("other@example.net")
			want := g.Sound().Sum
			f.Must(g.Store.Close())
			state := filepath.Join(g.Dir, "state")
			incoming := filepath.Join(g.Dir, engine.IncomingState)
			_, err := engine.ReceiveState(incoming, bytes.NewReader(stream.Bytes()))
			f.Must(err)
			f.Must(engine.MarkWhole(incoming))

			switch step {
			case "incoming not whole":
				f.Must(os.Remove(filepath.Join(incoming, engine.WholeMark)))
			case "state moved away":
				f.Must(os.Rename(state, filepath.Join(g.Dir, engine.ReplacedState)))
				want = theirs.Sum
			case "replaced not removed":
				f.Must(os.Rename(state, filepath.Join(g.Dir, engine.ReplacedState)))
				f.Must(os.Rename(incoming, state))
				want = theirs.Sum
			}

			h := storagetest.OpenFixture(t, g.Dir)
			defer h.Store.Close()

			if got := h.Sound().Sum; got != want {
				t.Fatal("the wrong state was opened")
			}

			entries, err := os.ReadDir(g.Dir)
			f.Must(err)

			var names []string
			for _, e := range entries {
				names = append(names, e.Name())
			}

			if s := strings.Join(names, " "); s != "local state" {
				t.Fatalf("left behind: %s, want local state", s)
			}
		})
	}
}

// TestRestoreOfANewerRelease is refused before anything is replaced.
func TestRestoreOfANewerRelease(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.AddAccount("alice@example.org")
	good := stream(f)
	f.Exec("PRAGMA user_version=9999")
	newer := stream(f)
	g := storagetest.NewFixture(t)
	g.AddAccount("other@example.net")
	want := g.Sound().Sum

	if err := g.Machine().Restore(newer); err == nil ||
		!strings.Contains(err.Error(), "upgrade this node") {
		t.Fatalf("a newer state was taken: %v", err)
	}
	if g.Sound().Sum != want {
		t.Fatal("the state has changed")
	}

	f.Must(g.Machine().Restore(good))
	if _, err := g.AccountByAddress(context.Background(), "alice@example.org"); err != nil {
		t.Fatal(err)
	}
	g.Sound()
}

// TestRestoreThatFailsHalfWay loses a pack when the old files are closed already: reads fail and do
// not hang, and the old state is opened again.
func TestRestoreThatFailsHalfWay(t *testing.T) {
	f := storagetest.NewFixture(t, func(c *storage.Config) { c.PackBytes = 300_000 })
	exercise(f)
	stream := stream(f)
	g := storagetest.NewFixture(t)
	g.AddAccount("other@example.net")
	want := g.Sound().Sum
	f.Must(g.Machine().Prepare(context.Background(), queriesTo(f, nil)))
	f.Must(os.RemoveAll(filepath.Join(g.Dir, engine.PreparedPacks)))

	if err := g.Machine().Restore(stream); err == nil {
		t.Fatal("a state without its packs was taken")
	}
	if _, err := g.Accounts(context.Background()); engine.KindOf(err) != engine.KindUnavailable {
		t.Fatalf("a read says %v, want kind %v", err, engine.KindUnavailable)
	}
	if _, err := g.Machine().Persist(context.Background()); err != nil { // opens it again
		t.Fatal(err)
	}
	if g.Sound().Sum != want {
		t.Fatal("the state has changed")
	}
}
