package mail

import (
	"fmt"
	"net/http"
	"testing"
)

func TestOnlyPeopleMarkMailAsRead(t *testing.T) {
	h := newHouse(t)
	path := fmt.Sprint(h.box("INBOX"), "/", h.put("INBOX", "Subject: Later\n\nText\n"))
	for _, test := range []struct {
		method, field, value string
		unread               uint32
	}{
		{"GET", "Purpose", "prefetch", 1}, {"GET", "Purpose", "refresh", 1}, {"GET", "Sec-Purpose", "prefetch;prerender", 1},
		{"HEAD", "Accept", "text/html", 1}, {"GET", "Accept", "text/html", 0},
	} {
		request, err := http.NewRequest(test.method, h.url+path, nil)
		h.must(err)
		request.Header.Set(test.field, test.value)
		r, err := h.client.Do(request)
		h.must(err)
		r.Body.Close()
		inbox, err := h.store.MailboxByID(t.Context(), h.boxes["INBOX"].ID)
		if err != nil || r.StatusCode != http.StatusOK || inbox.Unseen != test.unread {
			t.Errorf("%v: status %d, %d unread, %v", test, r.StatusCode, inbox.Unseen, err)
		}
	}
}
