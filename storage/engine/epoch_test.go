package engine_test

import (
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

func TestIDsTellTheirCommandAcrossEpochs(t *testing.T) {
	f := storagetest.NewFixture(t)
	commands := map[int64]uint64{}
	for _, name := range []string{"ann", "bob", "cat"} {
		id := f.AddAccount(name + "@example.org").ID
		commands[id-id%engine.IDsPerCommand] = f.Machine().Applied()
		f.Clock.Advance(time.Minute)
		f.NewEpoch()
	}

	f.Must(f.Engine().Read(t.Context(), func(c *engine.Conn) error {
		for id, index := range commands {
			if got, err := engine.IndexOf(c, id+1); err != nil || got != int64(index) {
				t.Errorf("the ID %d is of the command %d, %v; want %d", id+1, got, err, index)
			}
			if got, err := engine.FirstIDOf(c, index); err != nil || got != id {
				t.Errorf("the command %d has the ID %d, %v; want %d", index, got, err, id)
			}
		}
		return nil
	}))
}

// After a skip, a later command's chunk has the ID of an earlier message.
func TestBodiesAreNotMistakenAfterASkip(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Exec("INSERT INTO setting VALUES ('cluster.id-gap', CAST(? AS BLOB))", engine.IDsPerCommand)
	f.Reload()

	var texts []string
	for i := range 3 {
		texts = append(texts, string(storagetest.RawMessage(i, 200)))
		f.MustDeliver([]byte(texts[i]), ann)
	}
	items, err := f.Items(t.Context(), f.Inbox(ann).ID, []storage.Range{{First: 1, Last: 1<<32 - 1}}, 0, 0)
	f.Must(err)
	together, err := f.OpenItems(t.Context(), items)
	f.Must(err)

	for i, want := range texts {
		alone, err := f.OpenItem(t.Context(), &items[i])
		f.Must(err)

		for _, body := range []*engine.Body{alone, together[i]} {
			var got strings.Builder
			f.Must(body.WriteRange(&got, 0, body.Size()))
			body.Close()
			if !strings.HasSuffix(got.String(), want) {
				t.Errorf("message %d is %q, want %q", i, got.String(), want)
			}
		}
	}
}
