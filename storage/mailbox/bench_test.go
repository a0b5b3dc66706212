//go:build unix

package mailbox_test

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// measure reports the CPU time of work, which a busy machine disturbs less than the elapsed time.
// undo is not measured.
func measure(b *testing.B, work func(i int), undo func()) {
	cpu := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	var used time.Duration
	for i := 0; b.Loop(); i++ {
		start := cpu()
		work(i)
		used += cpu() - start
		if undo != nil {
			b.StopTimer()
			undo()
			b.StartTimer()
		}
	}
	b.ReportMetric(float64(used.Microseconds())/float64(b.N), "cpu-µs/op")
}

// BenchmarkArrive stores messages of 5 KB, one to a transaction. In deliver-replies four of five
// answer the one before.
func BenchmarkArrive(b *testing.B) {
	for _, how := range []string{"deliver", "deliver-replies", "append"} {
		b.Run(how, func(b *testing.B) {
			f := storagetest.NewFixture(b)
			ann := f.AddAccount("ann@example.org")
			inbox := f.Inbox(ann)
			measure(b, func(i int) {
				raw := storagetest.RawMessage(i, 5000)
				if how == "deliver-replies" && i%5 > 0 {
					raw = fmt.Appendf(nil, "References: <%d@example.org> <%d@example.org>\r\n%s",
						i-i%5, i-1, raw)
				}
				if how == "append" {
					f.MustAppend(inbox, raw, 0)
				} else {
					f.MustDeliver(raw, ann)
				}
			}, nil)
		})
	}
}

// BenchmarkChange changes a mailbox of 10,000 messages.
func BenchmarkChange(b *testing.B) {
	f, ctx := storagetest.NewFixture(b), b.Context()
	ann := f.AddAccount("ann@example.org")
	inbox := f.Inbox(ann).ID
	for i := range 10_000 {
		c, err := f.Prepare(ctx, bytes.NewReader(storagetest.RawMessage(i, 300)))
		f.Must(err)
		f.Must(storagetest.ErrorOf(f.Append(ctx, inbox, c, 0, nil, time.Unix(int64(i), 0))))
		f.Must(c.Close())
	}
	f.Must(storagetest.ErrorOf(f.Select(ctx, inbox)))
	var boxes [2]int64
	for i := range boxes {
		box, err := f.CreateMailbox(ctx, ann.ID, fmt.Sprint(i), storage.UseNone)
		f.Must(err)
		boxes[i] = box.ID
	}
	all := []storage.Range{{First: 1, Last: 1<<32 - 1}}
	store := func(box int64, op storage.FlagOp, flags storage.Flags, keywords ...string) {
		f.Must(storagetest.ErrorOf(f.StoreFlags(ctx, box,
			storage.FlagChange{UIDs: all, Op: op, Flags: flags, Keywords: keywords})))
	}
	copy1000 := func(int) {
		f.Must(storagetest.ErrorOf(f.Copy(ctx, inbox, []storage.Range{{First: 1, Last: 1000}},
			boxes[0])))
	}
	expunge := func() {
		store(boxes[0], storage.FlagsAdd, storage.FlagDeleted)
		f.Must(storagetest.ErrorOf(f.Expunge(ctx, boxes[0], nil)))
	}
	toggle := [2]storage.FlagOp{storage.FlagsAdd, storage.FlagsRemove}
	b.Run("store-flagged", func(b *testing.B) {
		measure(b, func(i int) { store(inbox, toggle[i%2], storage.FlagFlagged) }, nil)
	})
	b.Run("store-seen", func(b *testing.B) {
		measure(b, func(i int) { store(inbox, toggle[i%2], storage.FlagSeen) }, nil)
	})
	b.Run("store-keyword", func(b *testing.B) {
		measure(b, func(i int) { store(inbox, toggle[i%2], 0, "work") }, nil)
	})
	b.Run("copy-1000", func(b *testing.B) { measure(b, copy1000, expunge) })
	copy1000(0)
	b.Run("expunge-1000", func(b *testing.B) {
		measure(b, func(int) { expunge() }, func() { copy1000(0) })
	})
	b.Run("move-1000", func(b *testing.B) {
		measure(b, func(i int) {
			f.Must(storagetest.ErrorOf(f.Move(ctx, boxes[i%2], all, boxes[1-i%2])))
		}, nil)
	})
}
