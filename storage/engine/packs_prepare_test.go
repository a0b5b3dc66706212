package engine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// traffic counts the queries to a node, and injects faults into its responses.
type traffic struct {
	octets  int
	asked   map[string]int // by the first word
	cut     int            // the answers end here, counted over all; 0: never
	flip    int            // this byte is changed on the way; 0: none
	refused error
}

// queriesTo returns a function that sends queries to f through w, which may be nil.
func queriesTo(f *storagetest.Fixture, w *traffic) engine.Get {
	if w == nil {
		w = &traffic{}
	}

	return func(ctx context.Context, query string) (io.ReadCloser, error) {
		var b bytes.Buffer
		if err := errors.Join(w.refused, f.Machine().Provide(ctx, query, &b)); err != nil {
			return nil, err
		}

		if w.asked == nil {
			w.asked = map[string]int{}
		}

		var word string
		fmt.Sscan(query, &word)
		w.asked[word]++

		answer := b.Bytes()
		if at := w.flip - w.octets; w.flip > 0 && at >= 0 && at < len(answer) {
			answer[at] ^= 0x40
		}

		before := w.octets
		w.octets += len(answer)
		if w.cut > 0 && w.octets > w.cut {
			return io.NopCloser(io.MultiReader(bytes.NewReader(answer[:max(0, w.cut-before)]),
				broken{})), nil
		}
		return io.NopCloser(bytes.NewReader(answer)), nil
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("connection reset") }

// manyPacks is a state with some sealed packs.
func manyPacks(t *testing.T) *storagetest.Fixture {
	f := storagetest.NewFixture(t, func(c *storage.Config) { c.PackBytes = 300_000 })
	exercise(f)
	a, err := f.AccountByAddress(context.Background(), "alice@example.org")
	f.Must(err)

	for i := range 12 {
		f.MustDeliver(storagetest.RawMessage(7000+i, 100_000), a)
		f.Must(f.Housekeep(context.Background()))
	}

	if n := len(f.Machine().Sealed()); n < 3 {
		t.Fatalf("%d sealed packs, want at least 3", n)
	}
	return f
}

func packOctets(f *storagetest.Fixture) (n int) {
	f.T.Helper()
	for _, id := range f.Machine().Sealed() {
		info, err := os.Stat(f.Machine().PackPath(id))
		f.Must(err)
		n += int(info.Size())
	}
	return n
}

// transferState replaces the state of g by that of f.
func transferState(g *storagetest.Fixture, f *storagetest.Fixture, w *traffic) {
	g.T.Helper()
	g.Must(g.Machine().Prepare(context.Background(), queriesTo(f, w)))
	g.Must(g.Machine().Restore(stream(f)))
	g.Sound()
}

// TestPacksAreSentOnce checks that a new node fetches all sealed packs, and that a node which
// already has them fetches no chunks.
func TestPacksAreSentOnce(t *testing.T) {
	ctx := context.Background()
	f := manyPacks(t)
	g := storagetest.NewFixture(t)
	var all traffic
	g.Must(g.Machine().Prepare(ctx, queriesTo(f, &all)))
	g.Must(g.Machine().Restore(stream(f)))
	g.Sound()

	if all.octets < packOctets(f)/2 {
		t.Fatalf("%d bytes for packs of %d", all.octets, packOctets(f))
	}

	// Messages come and go meanwhile, and some of those that went were in sealed packs.
	a, err := f.AccountByAddress(ctx, "alice@example.org")
	f.Must(err)
	f.MustDeliver(storagetest.RawMessage(9000, 4000), a)
	box := f.Inbox(a)
	items := f.AllItems(box, 0)
	_, err = f.Expunge(ctx, box.ID,
		[]storage.Range{{First: items[0].UID, Last: items[len(items)/2].UID}})
	f.Must(err)
	f.Clock.Advance(2 * engine.CollectAfter)
	f.Must(f.Housekeep(ctx))
	var rest traffic
	g.Must(g.Machine().Prepare(ctx, queriesTo(f, &rest)))

	if rest.asked["chunks"] != 0 || rest.octets > all.octets/20 {
		t.Errorf("%d bytes for what was there already, %v; all of it was %d", rest.octets,
			rest.asked, all.octets)
	}

	want := len(chunks(f))
	g.Must(g.Machine().Restore(stream(f)))
	g.Sound()

	if got := len(chunks(g)); got != want {
		t.Errorf("%d chunks, the other node has %d", got, want)
	}
	if left, _ := filepath.Glob(filepath.Join(g.Dir, "state*")); len(left) != 1 {
		t.Errorf("left behind: %v, want length 1", left)
	}
}

// TestPreparingIsResumed cuts the transfer at random, restarts the node that receives, and counts
// the bytes: what came is not sent again.
func TestPreparingIsResumed(t *testing.T) {
	ctx := context.Background()
	f := manyPacks(t)
	var whole traffic
	h := storagetest.NewFixture(t)
	h.Must(h.Machine().Prepare(ctx, queriesTo(f, &whole)))

	g := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer func() { g.Store.Close() }()
	random := rand.New(rand.NewPCG(5, 6))
	total, attempts := 0, 0
	for ; ; attempts++ {
		if attempts > 100 {
			t.Fatal("Prepare is incomplete after 100 attempts")
		}

		w := traffic{cut: whole.octets/5 + random.IntN(whole.octets/3)}
		err := g.Machine().Prepare(ctx, queriesTo(f, &w))
		total += min(w.octets, w.cut)

		if err == nil {
			break
		}

		if attempts%2 == 0 { // the process ends
			g.Must(g.Store.Close())
			g = storagetest.OpenFixture(t, g.Dir)
		}
	}
	if attempts < 3 {
		t.Fatalf("only %d attempts, want at least 3", attempts)
	}
	// One answer is lost with each cut, and the lists come again.
	if most := whole.octets + attempts*(whole.octets/10+400_000); total > most {
		t.Errorf("%d bytes in %d attempts, %d in one, want at most %v", total, attempts, whole.octets, most)
	}
	g.Must(g.Machine().Restore(stream(f)))
	g.Sound()
}

// TestDamageInTransit changes a byte anywhere: it is noticed, and the next attempt ends well.
func TestDamageInTransit(t *testing.T) {
	need.FullRun(t)
	ctx := context.Background()
	f := manyPacks(t)
	var whole traffic
	h := storagetest.NewFixture(t)
	h.Must(h.Machine().Prepare(ctx, queriesTo(f, &whole)))

	random := rand.New(rand.NewPCG(7, 8))
	for range 12 {
		g := storagetest.OpenFixture(t, storagetest.EmptyState(t))
		at := 1 + random.IntN(whole.octets-1)
		if err := g.Machine().Prepare(ctx, queriesTo(f, &traffic{flip: at})); err == nil {
			t.Errorf("byte %d of %d was changed, and nobody noticed", at, whole.octets)
		}
		transferState(g, f, nil)
		g.Must(g.Store.Close())
	}
}

// TestPrepareRepairsOwnPacks damages the receiver's packs. It must reuse the intact chunks,
// and fetch the others.
func TestPrepareRepairsOwnPacks(t *testing.T) {
	ctx := context.Background()
	f := manyPacks(t)
	g := storagetest.NewFixture(t)
	g.Must(g.Machine().Prepare(ctx, queriesTo(f, nil)))
	g.Must(g.Machine().Restore(stream(f)))
	sealed := g.Machine().Sealed()
	g.Must(g.Store.Close())
	damaged := storagetest.OpenFixture(t, g.Dir)
	c, err := engine.OpenWriter(damaged.Machine().PackPath(sealed[0]))
	g.Must(err)
	_, err = c.Exec("UPDATE chunk SET data = x'00' WHERE id = (SELECT max(id) FROM chunk)")
	g.Must(err)
	g.Must(c.Close())
	g.Store = damaged.Store
	g.Must(os.WriteFile(g.Machine().PackPath(sealed[1]), bytes.Repeat([]byte("no database "), 5000),
		0o600))
	var w traffic
	g.Must(g.Machine().Prepare(ctx, queriesTo(f, &w)))
	g.Must(g.Machine().Restore(stream(f)))
	g.Sound()

	if w.asked["chunks"] < 2 || w.octets > packOctets(f) {
		t.Errorf("%d bytes, %v, want at least 2 queries for chunks, and no more bytes than the packs have", w.octets, w.asked)
	}
}

func TestProvideRefusesInvalidQueries(t *testing.T) {
	f := manyPacks(t)
	for _, query := range []string{"", "list", "list 0", "list 99", "chunks 1 2", "chunks -1 0 0",
		"everything"} {
		var b bytes.Buffer
		if err := f.Machine().Provide(context.Background(), query, &b); err == nil || b.Len() > 0 {
			t.Errorf("%q: %v, %d bytes, want an error and no bytes", query, err, b.Len())
		}
	}
}
