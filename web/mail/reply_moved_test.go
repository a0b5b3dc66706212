package mail

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"trivet/storage"
)

// refreshed returns a page as its script loads it again.
func (h *house) refreshed(path string) string {
	h.t.Helper()
	request, err := http.NewRequest(http.MethodGet, h.url+path, nil)
	h.must(err)
	request.Header.Set("Purpose", "refresh")
	response, err := h.client.Do(request)
	h.must(err)
	defer response.Body.Close()

	page, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		h.t.Fatalf("the refresh of %s: %s, %v", path, response.Status, err)
	}
	return string(page)
}

// linkWithKey returns the target of a conversation's link with a shortcut.
func (h *house) linkWithKey(key string) string {
	return submatch(`href="([^"]*)" data-key="`+key+`"`, h.page(h.box("INBOX")+"/1"))
}

func (h *house) wantAnswered(folder string) {
	h.t.Helper()
	if flags := h.items(folder, 1)[0].Flags; flags&storage.FlagAnswered == 0 {
		h.t.Errorf("the original has the flags %v, want it answered", flags)
	}
}

func formKey(page string) string { return submatch(`id="write"[^>]* data-key="([^"]*)"`, page) }

func TestReplyFollowsItsMovedOriginal(t *testing.T) {
	for name, saved := range map[string]bool{"new": false, "saved": true} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t)
			bob, original := h.colleague(), h.incoming(kimsOrder)
			h.share("edit", "")
			path := bob.linkWithKey("r")
			page := bob.page(path)
			if saved {
				page = bob.pageAfter(composeFields(page, "autosave"), nil)
				path = submatch(`data-path="([^"]*)"`, page)
			}

			h.act(200, "archive", original)
			h.putLater("INBOX", note1("Re: Order", "more@x", "<kim@x>"))
			fresh := bob.refreshed(path)
			for _, want := range []string{"There is a newer message", "Text of more@x"} {
				if !strings.Contains(fresh, want) {
					t.Errorf("the refreshed page lacks %q", want)
				}
			}
			if formKey(fresh) != formKey(page) {
				t.Errorf("the form has the key %q, want %q, or the script replaces it", formKey(fresh), formKey(page))
			}

			bob.write(composeFields(page, "send"), nil)
			h.has(h.wantSent(1), "My IBAN")
			h.wantAnswered("Archive")
		})
	}
}

func TestForwardFollowsItsMovedOriginal(t *testing.T) {
	h := newHouse(t)
	original := h.incoming(withFile("Plan", "plan.bin", []byte("north")))
	path := h.linkWithKey("f")
	page := h.page(path)
	h.act(200, "archive", original)

	h.has(h.refreshed(path), `value="remove:2"`)
	h.has(h.sendForm(page, "See"), "bm9ydGg")
	h.has(h.items("Archive", 1)[0].Keywords, "Forwarded")
}

func TestQuotationFollowsItsMovedOriginal(t *testing.T) {
	h := newHouse(t)
	original := h.incoming(ticket)
	path := h.linkWithKey("r")
	h.act(200, "archive", original)

	frame := submatch(`src="([^"]*/quotation[^"]*)"`, h.refreshed(path))
	h.has(h.page(frame), "Gate 7")
}

func TestOriginalIsMarkedIfMovedWhileItsReplyWaits(t *testing.T) {
	for name, shared := range map[string]bool{"own": false, "shared": true} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t)
			author, original := h, h.incoming(kimsOrder)
			if shared {
				h.share("edit", "")
				author = h.colleague()
			}

			author.write(composeFields(author.page(author.linkWithKey("r")), "send"), nil)
			h.act(200, "archive", original)
			h.wantSent(1)
			h.wantAnswered("Archive")
		})
	}
}
