package imap

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"trivet/storage"
)

// vanishingStore is a store in which the message with one UID is gone by the time it is opened.
type vanishingStore struct {
	Store
	uid uint32
}

func (vanishingStore) OpenItems(context.Context, []storage.Item) ([]*storage.Body, error) {
	return []*storage.Body{nil}, nil
}

func (s vanishingStore) OpenItem(ctx context.Context, it *storage.Item) (*storage.Body, error) {
	if it.UID == s.uid {
		return nil, &storage.Error{Kind: storage.KindNotFound}
	}
	return s.Store.OpenItem(ctx, it)
}

// Whole messages arrive intact and in order, however they fall into the blocks that are read ahead.
func TestFetchWholeMessages(t *testing.T) {
	const block = 128 << 10
	f := newFixture(t, nil)

	c := f.login()
	random := rand.New(rand.NewPCG(1, 2))
	var texts []string
	for _, size := range []int{100, block - 100, 1, block, 4*block + 1, 70_000, 70_000, 2 * block, 9} {
		texts = append(texts, proseMessage(random, size, true)[:size])
		c.append("INBOX", "", texts[len(texts)-1])
	}

	for _, gone := range []int{0, 1, 5} {
		g := &fixture{t: t, store: f.store, ann: f.ann}
		g.serve(func(c *Config) {
			if gone != 0 {
				c.Store = vanishingStore{f.store, uint32(gone)}
			}
		})

		c := g.login()
		c.ok("EXAMINE INBOX")
		c.send("x FETCH 1:* (BODY.PEEK[] UID)\r\n")

		for i, want := range texts {
			if i+1 == gone {
				continue
			}

			c.expect(fmt.Sprintf("* %d FETCH (BODY[] {%d}", i+1, len(want)))
			got := make([]byte, len(want))
			if _, err := io.ReadFull(c.r, got); err != nil || string(got) != want {
				t.Fatalf("message %d differs: %v", i+1, err)
			}
			c.expect(fmt.Sprintf(" UID %d)", i+1))
		}

		c.expect("x OK …")
	}
}
