package engine_test

import (
	"bytes"
	"context"
	"path/filepath"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

func TestBodyRoundTrip(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	sizes := []int{0, 1, 200, engine.ChunkSize - 1, engine.ChunkSize, engine.ChunkSize + 1,
		3*engine.ChunkSize + 17, engine.SpoolMemory - 1, engine.SpoolMemory + 1, 5 << 20}
	for i, size := range sizes {
		raw := storagetest.RawMessage(i, size+200)[:size]
		if size > 100 { // bytes that a careless server changes
			copy(raw[size-8:], "\x00\r\n.\n\r\xff\n")
		}
		d := f.MustDeliver(raw, a)
		if got := f.Body(d.MessageID); !bytes.Equal(got, raw) {
			t.Fatalf("size %d: the body of %d bytes differs", size, len(got))
		}
	}

	if files, _ := filepath.Glob(filepath.Join(f.Dir, "local", "spool", "*")); len(files) > 0 {
		t.Fatalf("left in the spool: %v, want none", files)
	}
	if sum := f.Sound(); sum.Sum != f.Replayed(7).Sum {
		t.Fatal("replaying the log gives another state")
	}
}

func TestBodyPartial(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	raw := storagetest.RawMessage(1, 3*engine.ChunkSize+100)
	b, err := f.OpenBody(context.Background(), f.MustDeliver(raw, a).MessageID)
	f.Must(err)
	defer b.Close()

	for _, off := range []int64{0, 1, engine.ChunkSize - 1, engine.ChunkSize, engine.ChunkSize + 1,
		int64(len(raw)) - 1, int64(len(raw)), int64(len(raw)) + 5} {
		for _, n := range []int64{0, 1, 2, engine.ChunkSize, 2*engine.ChunkSize + 1,
			int64(len(raw)) + 9} {
			lo := min(off, int64(len(raw)))
			hi := min(off+n, int64(len(raw)))
			var got bytes.Buffer
			f.Must(b.WriteRange(&got, off, n))

			if !bytes.Equal(got.Bytes(), raw[lo:hi]) {
				t.Fatalf("WriteRange(%d, %d) gave %d bytes, or others", off, n, got.Len())
			}

			p := make([]byte, n)
			m, err := b.ReadAt(p, off)
			if !bytes.Equal(p[:m], raw[lo:hi]) || (err != nil) != (int64(m) < n) {
				t.Fatalf("ReadAt(%d, %d) = %d, %v, want the bytes of that range, and an error only if they are too few", n, off, m, err)
			}
		}
	}
}

func TestOneBodyForAllRecipientsAndCopies(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	a := f.AddAccount("alice@example.org")
	b := f.AddAccount("bob@example.org")
	raw := storagetest.RawMessage(1, 400_000)
	d := f.MustDeliver(raw, a, b, a)
	archive, err := f.Mailbox(ctx, a.ID, "Archive")
	f.Must(err)
	_, err = f.Copy(ctx, f.Inbox(a).ID, []storage.Range{{First: 1, Last: 9}}, archive.ID)
	f.Must(err)
	f.MustAppend(f.Inbox(b), raw, 0)

	if n := f.Count("SELECT count(*) FROM message"); n != 1 {
		t.Fatalf("%d messages are stored, want 1", n)
	}
	if n := f.Count("SELECT refs FROM message"); n != 4 {
		t.Fatalf("refs is %d, want 4", n)
	}
	if got := f.Inbox(b); got.Messages != 2 || got.UIDNext != 3 {
		t.Fatalf("an APPEND of known content made %+v, want 2 messages and UIDNEXT 3", got)
	}

	// Once all copies are expunged the body is collected, but not before CollectAfter.
	for _, box := range []storage.Mailbox{f.Inbox(a), archive, f.Inbox(b)} {
		_, err := f.StoreFlags(ctx, box.ID,
			storage.FlagChange{UIDs: []storage.Range{{First: 1, Last: 100}}, Op: storage.FlagsAdd,
				Flags: storage.FlagDeleted})
		f.Must(err)
		_, err = f.Expunge(ctx, box.ID, nil)
		f.Must(err)
	}

	f.Must(f.Housekeep(ctx))
	if !bytes.Equal(f.Body(d.MessageID), raw) {
		t.Fatal("collected too early")
	}

	f.Clock.Advance(engine.CollectAfter + time.Second)
	f.Must(f.Housekeep(ctx))
	if _, err := f.OpenBody(ctx, d.MessageID); err == nil ||
		engine.KindOf(err) != engine.KindNotFound {
		t.Fatalf("after collection OpenBody = %v, want KindNotFound", err)
	}
	if n := len(chunks(f)); n != 0 {
		t.Fatalf("%d chunks are left in the pack, want 0", n)
	}
	if f.Sound().Sum != f.Replayed(3).Sum {
		t.Fatal("replaying the log gives another state")
	}
}
