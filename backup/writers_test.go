package backup

import (
	"testing"

	"trivet/internal/base/claim"
)

func TestTwoHistories(t *testing.T) {
	w := newLogWorld(t)
	original := w.add(lineageA, Backup{Origin: "a", Applied: 20, Claimed: true})
	copied := w.add(Plan{Lineage: "b"}, Backup{Origin: "a", Applied: 11, Claimed: true})
	place := w.repository().Claims("a")
	token := func(lineage string) claim.Token {
		return claim.Token{Writer: claim.Writer{History: lineage}, Series: "n"}
	}
	must[any](t)(nil, place.Put(t.Context(), token("a")))
	must[any](t)(nil, place.Put(t.Context(), token("b")))
	for _, at := range []string{"", "9999-01-01"} {
		w.selects(at, "--at "+original.ID)
		w.selects(at, "--at "+copied.ID)
	}
	w.selects(copied.ID, "[11]")
	if _, err := w.repository().Remove(t.Context(), []string{original.ID}); err == nil {
		t.Error("a backup was removed before anybody chose")
	}
	must[any](t)(nil, place.Delete(t.Context(), token("b")))
	w.selects("", "[20]")
	w.time = w.time.AddDate(1, 0, 0)
	w.add(Plan{Lineage: "b"}, Backup{Origin: "a", Applied: 12, Claimed: true})
	w.prunes(copied.ID)
}

func TestTwoHistoriesOfAnEarlierRelease(t *testing.T) {
	w := newLogWorld(t)
	original := w.base(10)
	w.ship(9, 30)
	w.lineage = "b"
	copied := w.base(12)
	w.ship(11, 13)
	w.selects("", "--at "+original+"@30")
	w.selects("", "--at "+copied+"@13")
}

func TestMixedLogIsNotReplayed(t *testing.T) {
	w := newLogWorld(t)
	id := w.base(10)
	w.ship(9, 12, 14, 16)
	must[Segment](t)(w.repository().PutSegment(t.Context(), Segment{Lineage: "a", After: 12, Last: 13, Until: w.at(13)},
		[]Entry{{Index: 13, Data: []byte("of a clone")}}))
	w.selects("", "last common state as "+id+"@12")
	w.selects(id+"@12", "[10 11 12]")
}
