package mail

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"regexp"
	"testing"
	"time"

	"trivet/storage"
)

// colleague is a browser of bob's in the same house.
func (h *house) colleague() *house {
	bob, err := h.store.AccountByAddress(h.t.Context(), "bob@example.org")
	h.must(err)
	secret := bytes.Repeat([]byte{8}, 32)
	h.must(h.store.CreateWebSession(h.t.Context(), sha256.Sum256(secret),
		storage.WebSession{Account: bob.ID}, time.Hour))
	cookie := "trivet-session=" + base64.RawURLEncoding.EncodeToString(secret)
	return &house{t: h.t, store: h.store, url: h.url, ann: bob, boxes: h.boxes,
		client: &http.Client{Transport: withCookie{cookie, &http.Transport{}}}}
}

func (h *house) share(level, mailbox string) string {
	return h.submit(200, "/mail/settings/sharing", "sure", "1", "address", "bob@example.org", "level", level,
		"mailbox", mailbox)
}

func TestSharedRights(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming(note1("order", "1", ""))
	inbox := idText(h.boxes["INBOX"].ID)
	h.put("Sent", note1("Re: order", "private", "<1>"))
	link := permalink(parseRef(name), h.items("INBOX", 1)[0].MessageID)
	hidden := func(paths ...string) {
		t.Helper()
		for _, path := range paths {
			if r, _ := bob.get(path); r.StatusCode != http.StatusNotFound {
				t.Errorf("%s: %d", path, r.StatusCode)
			}
		}
	}
	hidden(link, "/mail/compose?reply="+name, "/mail/m/"+inbox+"/1/preview/1")
	h.hasNot(bob.submit(200, "/mail/compose", "source", name+":Answered"), "Text of 1")
	bob.submit(404, "/mail/settings/sharing", "address", h.ann.Address, "level", "read",
		"mailbox", inbox)

	h.share("read", inbox)
	h.has(bob.page("/mail/search?q=in:shared+order"), "<h2>ann@example.org</h2>", "Text of 1")
	h.hasNot(bob.page(link), "private")
	hidden(h.box("Sent"), "/mail/export/"+inbox, "/mail/compose?draft="+name)
	for do := range actions {
		bob.act(403, do, name, "sure", "1", "label", "Tax", "when", "2999-01-01T08:00", "to", inbox,
			"undo", name+"~"+inbox)
	}
	bob.submit(403, "/mail/act", "do", "delete", "sure", "1", "every", "q:in:shared")
	bob.submit(403, "/mail/team", "do", "take", "sel", name)
	bob.submit(200, "/mail/compose", "do", "send", "to", "a@x.example", "source", name+":Answered")
	h.has(h.later(UndoTime), "a@x.example")
	if it := h.items("INBOX", 1)[0]; it.Flags != 0 {
		t.Errorf("a reader has set %v", it.Flags)
	}

	h.share("edit", inbox)
	bob.act(403, "archive", name)
	h.act(200, "move:new", name, "folder", "Mine")
	h.has(h.page(link), "Text of 1")
	hidden(link)
	h.share("none", "")
	hidden(h.box("INBOX"))
}

func TestSharedAddress(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming("From: c@x.example\nTo: sales@example.org\n\nHelp\n")
	team := func(who *house, do, note string) string {
		return who.submit(200, "/mail/team", "do", do, "sel", name, "note", note,
			"back", h.box("INBOX")+"/1")
	}
	h.has(h.share("send", ""), "may send as you")
	h.has(team(bob, "take:0", ""), "You have taken this")
	h.has(team(h, "take:0", ""), "has just taken", "Taken by bob@example.org")
	h.has(team(h, "take:"+idText(bob.ann.ID), ""), "You have taken this")
	remove := regexp.MustCompile(`remove:\d+`).FindString(team(h, "note", "Refund <now>"))
	bob.submit(404, "/mail/team", "do", remove, "sure", "1", "sel", name)

	h.has(bob.page("/mail/compose?reply="+name), `selected data-signature="">sales@example.org`)
	bob.submit(200, "/mail/compose", "do", "send", "from", "sales@example.org", "to", "c@x.example")
	h.has(h.later(UndoTime), `"Ann Bauer" <sales@`)
	h.items("Sent", 1)
	bob.act(200, "archive", name)
	h.has(bob.page(h.box("Archive")+"/1"), "Refund &lt;now&gt;", "Taken by Ann Bauer")

	h.share("edit", "")
	h.hasNot(bob.page("/mail/compose"), "sales@example.org")
}

func TestTeamworkWakesOpenPages(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming(kimsOrder)
	h.share("edit", "")
	for _, do := range []string{"take:0", "note", "release"} {
		before, changed := h.state(), h.room.mail.For(h.ann).Watch(t.Context())
		bob.submit(200, "/mail/team", "do", do, "sel", name, "note", "Mine")
		select {
		case <-changed:
		case <-time.After(time.Minute):
			t.Fatalf("%s wakes no stream", do)
		}
		if h.state() == before {
			t.Errorf("%s leaves the state at %s", do, before)
		}
	}
}

func TestRefusedNoteIsKept(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming(kimsOrder)
	h.share("edit", "")
	back := permalink(parseRef(name), h.items("INBOX", 1)[0].MessageID)
	h.act(200, "archive", name)

	page := bob.submit(422, "/mail/team", "do", "note", "sel", name, "note", "Call her", "back", back)
	h.has(page, "has been moved", ">Call her</textarea>", messageName(h.boxes["Archive"].ID, 1))
	h.share("none", "")
	h.has(bob.submit(404, "/mail/team", "do", "note", "sel", name, "note", "Call her", "back", back), "Call her")
}

func TestListsCoverTheOpenSharedMailbox(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming(kimsOrder)
	h.put("Trash", note1("Order of old", "2", ""))
	h.act(200, "flag", name)
	h.act(200, "label", name, "label", "Urgent")
	h.share("read", "")

	page := bob.page(h.box("INBOX"))
	search := "/mail/search?of=" + h.value(page, "of") + "&q="
	found := bob.lists(search+"order", "Order")
	bob.hasNot(found, `value="archive"`, `value="trash"`)
	bob.has(bob.page(submatch(`<a href="([^"]*)" data-focus="row`, found)), "My IBAN", `name="of"`)
	bob.lists(search+"in:trash", "Order of old")
	bob.lists(submatch(`href="([^"]*)" data-focus="starred"`, page), "Order")
	bob.lists(submatch(`href="([^"]*)" data-focus="all"`, page), "Order")
	bob.lists(submatch(`href="(/mail/search\?q=label[^"]*)"`, page), "Order")
	bob.lists("/mail/starred", "")

	h.share("none", "")
	if r, _ := bob.get(search + "order"); r.StatusCode != http.StatusNotFound {
		t.Errorf("a search after the share has ended: got %d, want 404", r.StatusCode)
	}
}

func TestMovesAreOfferedWhereTheyAreAllowed(t *testing.T) {
	h := newHouse(t)
	bob := h.colleague()
	h.incoming(kimsOrder)
	h.share("edit", idText(h.boxes["INBOX"].ID))
	bob.hasNot(bob.page(h.box("INBOX")+"/1"), `value="archive"`, `value="trash"`, `value="junk"`)
	h.share("edit", "")
	bob.has(bob.page(h.box("INBOX")+"/1"), `value="archive"`, `value="trash"`, `value="junk"`)
}
