package mail

import (
	"testing"

	"trivet/storage"
)

func TestBasicStore(t *testing.T) {
	h := newHouseOn(t, func(s *storage.Store) Store { return struct{ Store }{s} })
	name := h.incoming(note1("Lunch", "1", ""))
	h.hasNot(h.page(h.box("INBOX")+"/1"), `value="snooze"`)
	h.has(h.page("/mail/search?q=lunch"), "Lunch", `href="/mail/contacts"`)
	h.page("/mail/contacts")
	for _, tab := range []string{"writing", "reading", "templates", "filters", "vacation", "folders", "labels",
		"sharing", transferTab, "keys"} {
		h.hasNot(h.page("/mail/settings/"+tab), `href="/mail/settings/sharing"`)
	}
	h.submit(200, "/mail/settings/writing", "address", h.ann.Address, "signature", "Gardener")
	h.has(h.page("/mail/compose?reply="+name), "Gardener")
	h.has(h.submit(200, rulesPath, "do", "add", "from", "list@", "flag", "1"), "list@")
	h.has(h.submit(422, rulesPath, "do", "switch:0"), "does not offer")
	h.has(h.act(400, "snooze:later", name), "does not offer")
	h.act(200, "move:new", name, "folder", "Meals")
	h.items("Meals", 1)
	h.submit(200, "/mail/compose", "do", "send", "to", "bob@example.org")
	h.has(h.later(UndoTime), "-> bob@example.org")
	h.items("Sent", 1)
}
