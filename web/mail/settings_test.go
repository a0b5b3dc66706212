package mail

import (
	"strings"
	"testing"
)

const vacationPath = "/mail/settings/vacation"

func TestSwitchedOffReplyKeepsItsText(t *testing.T) {
	h := newHouse(t)
	h.submit(200, vacationPath, "do", "on", "subject", "Away", "text", "Back soon", "days", "3")
	h.has(h.submit(200, vacationPath, "do", "off"), `value="Away"`, "Back soon", `value="3"`, "Switch on", ">Off<")
	h.hasNot(h.page("/mail"), "automatic reply is on")

	h.hasNot(h.submit(200, vacationPath, "do", "on", "text", "Back soon", "days", "3"), ">Off<")
	h.has(h.page("/mail"), "automatic reply is on")
	h.has(h.submit(200, vacationPath, "do", "off", "text", "Edited", "days", "3"), "Edited", "Switch on")
}

func TestReplyThatWouldNeverBeSentIsRefused(t *testing.T) {
	h := newHouse(t)
	for _, c := range []struct{ from, until, want string }{
		{"2999-02-01", "2999-01-01", "must end after it begins"},
		{"", "2001-01-01", "That day has passed"},
	} {
		h.has(h.submit(422, vacationPath, "do", "on", "text", "Typed", "days", "3", "from", c.from, "until", c.until), c.want, "Typed", c.until)
	}
	h.hasNot(h.page(vacationPath), "Typed")
}

func TestRemovalsAskFirst(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/settings/folders", "do", "create", "name", "Lists")
	h.items("Lists", 0)
	lists := idText(h.boxes["Lists"].ID)
	h.submit(200, rulesPath, "do", "add", "from", "list@", "where", lists, "label", "Bulk")
	h.submit(200, "/mail/compose", "do", "keep", "template", "Offer", "text", "Cheap")
	h.share("read", "")

	remove := func(path, shown, says string, pairs ...string) {
		t.Helper()
		asked := h.submit(409, path, pairs...)
		h.has(asked, says)
		h.has(h.page(path), shown)
		h.hasNot(h.answerQuestion(asked), shown)
	}
	remove("/mail/settings/folders", `value="Lists"`, "A rule moves mail into “Lists”", "do", "delete:"+lists)
	remove(rulesPath, "list@", "Remove this rule?", "do", "remove:"+h.ruleKey(0))
	remove("/mail/settings/labels", "Bulk", "Bulk: ", "remove", "Bulk")
	remove("/mail/settings/templates", "Offer", "Offer: ", "remove", "Offer")
	remove("/mail/settings/sharing", "bob@", "loses all access", "level", "none", "address", "bob@example.org")
}

func TestRefusedSettingsKeepTheirText(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/settings/folders", "do", "create", "name", "One")
	h.submit(200, "/mail/settings/folders", "do", "create", "name", "Two")
	h.items("One", 0)
	page := h.submit(422, "/mail/settings/folders", "do", "rename:"+idText(h.boxes["One"].ID), "name", "Two")
	h.has(page, "There is already a folder “Two”")
	h.hasNot(page, "rename mailbox")

	h.has(h.submit(422, "/mail/settings/folders", "do", "create", "name", "a*b"), `value="a*b"`)
	h.has(h.submit(422, "/mail/settings/labels", "label", "a(b"), `value="a(b"`)
	h.has(h.submit(422, "/mail/settings/sharing", "address", "eve@far.example", "level", "edit", "mailbox", ""), `value="eve@far.example"`)
}

func TestRuleThatChangedElsewhereCanStillBeSaved(t *testing.T) {
	h := newHouse(t)
	h.submit(200, rulesPath, "do", "add", "from", "boss", "flag", "1")
	key := h.ruleKey(0)
	h.submit(200, rulesPath, "do", "switch:"+key)
	h.submit(422, rulesPath, "do", "remove:0")

	page := h.submit(422, rulesPath, "do", "save:"+key, "edit", key, "match", "all", "group", "0", "field", "from",
		"header", "", "operator", "contains", "value", "chief", "flag", "1")
	h.has(page, "Save again to add yours", `value="chief"`, `name="do" value="add"`)
	if strings.Contains(page, `value="save:`) {
		t.Error("saving again would be refused again")
	}
}

func TestImportPageNamesNoFlag(t *testing.T) {
	h := newHouse(t)
	page := h.page("/mail/settings/moving")
	h.has(page, "3 of Work")
	h.hasNot(page, "--exclude")
}
