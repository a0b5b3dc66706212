package mailbox_test

import (
	"bytes"
	"context"
	"testing"

	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

// TestAppendAllLarge appends more in one step than a command holds.
func TestAppendAllLarge(t *testing.T) {
	f := storagetest.NewFixture(t)
	box := f.Inbox(f.AddAccount("alice@example.org"))
	raws := make([][]byte, 300)
	messages := make([]mailbox.NewMessage, len(raws))
	for i := range raws {
		raws[i] = storagetest.RawMessage(i%290, 40_000) // some are the same
		if i == 7 {
			raws[i] = storagetest.RawMessage(1000, 3*storage.ChunkSize)
		}
		messages[i] = mailbox.NewMessage{Content: f.Content(raws[i]), Date: f.Clock.Now()}
	}
	done, err := f.AppendAll(context.Background(), box.ID, messages, 0, 0)
	f.Must(err)
	if len(done) != len(raws) {
		t.Fatalf("%d messages came of %d", len(done), len(raws))
	}
	items := f.AllItems(box, 0)
	for i, raw := range raws {
		if items[i].UID != done[i].UID || !bytes.Equal(f.Body(items[i].MessageID), raw) {
			t.Fatalf("message %d is another one", i)
		}
	}
	for first := 0; first < len(items); { // and as FETCH reads them
		bodies, err := f.OpenItems(context.Background(), items[first:])
		f.Must(err)
		for i, b := range bodies {
			if b == nil {
				b, err = f.OpenItem(context.Background(), &items[first+i])
				f.Must(err)
			}
			var out bytes.Buffer
			f.Must(b.WriteRange(&out, 0, b.Size()))
			if !bytes.Equal(out.Bytes(), raws[first+i]) {
				t.Fatalf("message %d is read as another one", first+i)
			}
			b.Close()
		}
		first += len(bodies)
	}
	want := f.Sound()
	if f.Replayed(7).Sum != want.Sum {
		t.Fatal("replaying the log gives another state")
	}
}

// Bodies that were opened together share a buffer, which must not be reused while one is open.
func TestBodiesOutliveEachOther(t *testing.T) {
	f := storagetest.NewFixture(t)
	box := f.Inbox(f.AddAccount("alice@example.org"))
	var raws [][]byte
	for i := range 4 {
		raws = append(raws, storagetest.RawMessage(i, 2000))
		_, err := f.Append(t.Context(), box.ID, f.Content(raws[i]), 0, nil, f.Clock.Now())
		f.Must(err)
	}
	items := f.AllItems(box, 0)
	first, err := f.OpenItems(t.Context(), items[:2])
	f.Must(err)
	first[1].Close()
	first[1].Close()
	second, err := f.OpenItems(t.Context(), items[2:])
	f.Must(err)
	for i, b := range map[int]*storage.Body{0: first[0], 2: second[0], 3: second[1]} {
		var out bytes.Buffer
		f.Must(b.WriteRange(&out, 0, b.Size()))
		f.Must(b.Close())
		if !bytes.Equal(out.Bytes(), raws[i]) {
			t.Errorf("message %d is read as another one", i)
		}
	}
}
