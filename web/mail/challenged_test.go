package mail

import (
	"strings"
	"testing"
	"time"

	"trivet/internal/feature/challenge"
	"trivet/storage"
)

func TestChallengedMailAppearsAndCanBeHidden(t *testing.T) {
	h := newHouse(t)
	h.room.challenged = &challenge.Service{Store: h.store}
	before := h.state()
	content, err := h.store.Prepare(t.Context(), strings.NewReader("From: eve@far.example\r\nSubject: Cheap\r\n\r\nBuy\r\n"))
	h.must(err)
	defer content.Close()
	id, _, err := h.store.KeepCopy(t.Context(), storage.Keeping{Content: content, Sender: "eve@far.example",
		Accounts: []int64{h.ann.ID}, Expires: time.Now().Add(time.Hour)})
	h.must(err)
	if h.state() == before {
		t.Error("an open page does not learn of challenged mail")
	}

	dismiss := "/mail/challenged/" + idText(id) + "/dismiss"
	h.has(h.page("/mail/challenged"), "Cheap", dismiss)
	page := h.submit(200, dismiss)
	h.hasNot(page, "Cheap")
	h.has(page, `action="`+dismiss+`"`)
	h.hasNot(h.page("/mail"), "Unconfirmed")
	h.has(h.submit(200, dismiss, "do", "undo"), "Cheap")
}
