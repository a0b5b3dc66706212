package emails

import (
	"testing"

	"trivet/storage"
	"trivet/storage/message"
)

func TestSortingReadsOnlyChangedThreads(t *testing.T) {
	f := newFixture(t)
	var ids []int64
	for n := 100; n < 140; n++ {
		ids = append(ids, f.add("INBOX", n))
	}
	reads := 0
	byID := ByEnvelope("id", func(e *message.Envelope) (int64, string) {
		reads++
		return 0, e.MessageID
	})
	page := func(v *View, position int) []any {
		reads = 0
		r := must(v.Query(f.ctx, Query{Condition: v.InMailbox(f.box("INBOX").ID), Orders: []Order{byID}}))
		return []any{must(r.Window(f.ctx, position, 1))[0].ID, reads}
	}
	old := f.view(f.ann)
	f.want("the first page", page(old, 0), []any{ids[0], 40})
	f.flag("INBOX", 1, storage.FlagSeen)
	f.want("another page", page(f.view(f.ann), 30), []any{ids[30], 0})
	added := f.add("INBOX", 1000)
	f.want("after a delivery", page(f.view(f.ann), 0), []any{added, 1})
	f.want("an older view", page(old, 0)[0], ids[0])
}
