package engine_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// damage changes a byte of every chunk in the open pack.
func damage(f *storagetest.Fixture) {
	f.T.Helper()
	f.Must(f.Machine().ExecInPack("UPDATE chunk SET data = CAST(substr(data, 1, " +
		"length(data) / 2) || x'00' || substr(data, length(data) / 2 + 2) AS BLOB)"))
}

func TestDamagedBodyIsRepaired(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	a := f.AddAccount("alice@example.org")
	small := storagetest.RawMessage(1, 3000)
	large := storagetest.RawMessage(2, 3*engine.ChunkSize+5)
	first, second := f.MustDeliver(small, a).MessageID, f.MustDeliver(large, a).MessageID
	damage(f)

	read := func(id int64) ([]byte, error) {
		b, err := f.OpenBody(ctx, id)
		f.Must(err)
		defer b.Close()
		return io.ReadAll(io.NewSectionReader(b, 0, b.Size()))
	}

	if _, err := read(first); err == nil {
		t.Fatal("a damaged body was served")
	}

	wrong := true
	f.SetPeer(func(_ context.Context, id int64) (io.ReadCloser, error) {
		raw := map[int64][]byte{first: small, second: large}[id]
		if raw == nil {
			return nil, errors.New("no such message")
		}
		if wrong {
			raw = append(bytes.Clone(raw), 'x')
		}
		return io.NopCloser(bytes.NewReader(raw)), nil
	})

	if _, err := read(first); err == nil {
		t.Fatal("a peer's wrong copy was served")
	}

	wrong = false
	if got, err := read(first); err != nil || !bytes.Equal(got, small) {
		t.Fatalf("%d bytes, %v, want the small message", len(got), err)
	}

	v, err := f.Verify(ctx, nil)
	f.Must(err)
	if len(v.Problems) != 0 {
		t.Fatalf("verify did not repair: %v", v.Problems)
	}

	f.SetPeer(func(context.Context, int64) (io.ReadCloser, error) {
		return nil, errors.New("not needed any more")
	})

	if got, err := read(second); err != nil || !bytes.Equal(got, large) {
		t.Fatalf("%d bytes, %v, want the large message", len(got), err)
	}
	f.Sound()
}

// A collection takes the body out of its pack before the message leaves mail.db.
func TestBodyBeingCollectedIsNotDamaged(t *testing.T) {
	const page = 500 // Verify reports its progress after this many messages
	var collecting atomic.Bool
	between, resume := make(chan struct{}), make(chan struct{})
	f := storagetest.NewFixture(t, func(c *storage.Config) {
		c.Failpoint = func(site string) error {
			if site == "storage.pack.commit.after" && collecting.Swap(false) {
				close(between)
				<-resume
			}
			return nil
		}
	})
	ctx := t.Context()
	inbox := f.Inbox(f.AddAccount("ann@example.org"))
	for i := range page {
		f.MustAppend(inbox, storagetest.RawMessage(i, 300), 0)
	}
	f.MustAppend(inbox, storagetest.RawMessage(page, 300), storage.FlagDeleted)
	f.Must(storagetest.ErrorOf(f.Expunge(ctx, inbox.ID, nil)))
	f.Clock.Advance(engine.CollectAfter + time.Second)

	collected := make(chan error, 1)
	verified := make(chan error, 1)
	go func() {
		v, err := f.Verify(ctx, func(done, _ int64) {
			if done == page {
				collecting.Store(true)
				go func() { collected <- f.Engine().CollectGarbage(ctx, 0) }()
				<-between
			}
		})
		if len(v.Problems) > 0 {
			t.Errorf("got %v, want none", v.Problems)
		}
		verified <- err
	}()
	await.True(t, "Verify ends or waits for the collection", func() bool {
		return len(verified) > 0 || someGoroutineIsIn("(*Machine).awaitBatch")
	})
	close(resume)
	f.Must(<-verified)
	select {
	case <-between:
		f.Must(<-collected)
	default:
		t.Fatalf("no progress was reported after %d messages", page)
	}
}

// someGoroutineIsIn finds a goroutine that waits for a mutex, which synctest.Wait cannot.
func someGoroutineIsIn(function string) bool {
	stacks := make([]byte, 1<<20)
	return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), function)
}
