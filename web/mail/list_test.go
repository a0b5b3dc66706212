package mail

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
)

var (
	rowSubject   = regexp.MustCompile(`<span class="subject" dir="auto">(.*?)</span>`)
	rowSelection = regexp.MustCompile(`type="checkbox" name="sel" value="([^"]*)"`)
	unmarked     = strings.NewReplacer("<mark>", "", "</mark>", "").Replace
)

func matches(pattern *regexp.Regexp, page string) (found []string) {
	for _, match := range pattern.FindAllStringSubmatch(unmarked(page), -1) {
		found = append(found, match[1])
	}
	return found
}

// lists checks the subjects of a list's rows, and returns its page.
func (h *house) lists(path, want string) string {
	h.t.Helper()
	page := h.page(path)
	if got := strings.Join(matches(rowSubject, page), ", "); got != want {
		h.t.Errorf("%s lists %q, want %q", path, got, want)
	}
	return page
}

// actOnRow presses a button for one row of a list.
func (h *house) actOnRow(path string, row int, do string) string {
	h.t.Helper()
	page := h.page(path)
	return h.submit(200, "/mail/act?row="+url.QueryEscape(matches(rowSelection, page)[row]),
		"do", do, "in", h.value(page, "in"), "back", path)
}

// putLater lets an hour pass before it adds a message.
func (h *house) putLater(mailbox, text string) string {
	h.advance(time.Hour)
	return messageName(h.boxes[mailbox].ID, h.put(mailbox, text))
}

func searchPath(q string) string { return "/mail/search?q=" + url.QueryEscape(q) }

func TestListsAreByDateReceived(t *testing.T) {
	h := newHouse(t)
	inbox := h.box("INBOX")
	for _, subject := range []string{"a", "b", "c"} {
		h.putLater("INBOX", note1(subject, subject, ""))
	}
	h.advance(-7 * 365 * 24 * time.Hour)
	h.incoming(note1("imported", "old", ""))
	h.advance(7 * 365 * 24 * time.Hour)
	h.lists(inbox, "c, b, a, imported")
	h.submit(200, "/mail/act", "do", "undo", "undo", h.value(h.actOnRow(inbox, 1, "archive"), "undo"))
	h.lists(inbox, "c, b, a, imported")

	// The end of a snooze counts as an arrival.
	h.actOnRow(inbox, 3, "snooze:later")
	h.later(4 * time.Hour)
	h.putLater("INBOX", note1("d", "d", ""))
	h.has(h.lists(inbox, "d, imported, c, b, a"), "Reminder", "1–5 of 5")
}

func TestOrders(t *testing.T) {
	h := newHouse(t)
	inbox := h.box("INBOX")
	h.putLater("INBOX", "From: =?utf-8?q?=C3=89va?= <z@x>\nSubject: Re: apples\n\n")
	h.putLater("INBOX", "From: fred@x\nSubject: cherries\n\n"+strings.Repeat("long ", 99))
	h.act(200, "read", h.putLater("INBOX", "From: dora <y@x>\nSubject: Bananas\n\nshort\n"))
	for order, want := range map[string]string{
		"oldest": "Re: apples, cherries, Bananas", "unread": "cherries, Re: apples, Bananas",
		"sender": "Bananas, Re: apples, cherries", "subject": "Re: apples, Bananas, cherries",
		"size": "cherries, Re: apples, Bananas", "newest": "Bananas, cherries, Re: apples",
		"nonsense": "Bananas, cherries, Re: apples",
	} {
		h.submit(200, "/mail/order", "in", idText(h.boxes["INBOX"].ID), "order", order)
		h.lists(inbox, want)
		h.lists("/mail/all", "Bananas, cherries, Re: apples")
	}
	h.submit(404, "/mail/order", "in", "999999", "order", "oldest")
}

// putPlan adds a conversation that spans three folders, and a reply to it that is spam.
func (h *house) putPlan() {
	h.putLater("Archive", note1("plan", "first", ""))
	h.putLater("INBOX", note1("Re: plan", "second", "<first>"))
	h.putLater("Sent", strings.Replace(note1("Re: plan", "third", "<first>"), "Bob <bob", "<ann", 1))
	h.putLater("Junk", note1("Re: plan", "spam", "<first>"))
}

func TestRowsAreWholeConversations(t *testing.T) {
	h := newHouse(t)
	h.putPlan()
	h.putLater("Trash", note1("gone", "gone", ""))
	h.act(200, "flag", messageName(h.boxes["Archive"].ID, 1))
	h.act(200, "label", messageName(h.boxes["Sent"].ID, 1), "label", "Work")
	for path, subject := range map[string]string{
		h.box("INBOX"): "Re: plan", "/mail/all": "Re: plan", "/mail/starred": "plan",
		searchPath("plan"): "Re: plan", searchPath("label:work"): "Re: plan",
	} {
		page := h.lists(path, subject)
		h.has(page, "Bob, me", `title="3 messages"`, "1–1 of 1", `value="unflag" aria-pressed="true"`,
			"Work</bdi>")
		link := regexp.MustCompile(`<a href="([^"]*)" data-focus="row`).FindStringSubmatch(page)[1]
		if got := h.conversationAt(strings.ReplaceAll(link, "&amp;", "&")); got != "first second third" {
			t.Errorf("the row of %s opens %q", path, got)
		}
	}
	h.has(h.actOnRow(h.box("INBOX"), 0, "unflag"), "1 star removed")
	h.actOnRow(h.box("INBOX"), 0, "unlabel:Work")
	h.lists("/mail/starred", "")
	h.lists(searchPath("label:work"), "")
}

func TestWhatAnActionMoves(t *testing.T) {
	for _, test := range []struct{ list, do, want string }{ // inbox, archive, sent, junk, trash
		{"INBOX", "trash", "0 1 1 1 1"},
		{"/mail/all", "archive", "0 2 1 1 0"},
		{"/mail/all", "junk", "0 0 1 3 0"},
		{"/mail/all", "trash", "0 0 0 1 3"},
		{searchPath("in:all plan"), "delete", "1 1 1 1 0"},
		{searchPath("in:all plan"), "notjunk", "2 1 1 0 0"},
	} {
		h := newHouse(t)
		h.putPlan()
		if test.list == "INBOX" {
			test.list = h.box("INBOX")
		}
		page := h.actOnRow(test.list, 0, test.do)
		got := fmt.Sprint(h.count("INBOX"), h.count("Archive"), h.count("Sent"), h.count("Junk"),
			h.count("Trash"))
		if got != test.want || test.do != "delete" && !strings.Contains(page, "<span>1 ") {
			t.Errorf("%s in %s leaves %s, want %s", test.do, test.list, got, test.want)
		}
	}
}

func TestActionOnAMessageThatIsGone(t *testing.T) {
	h := newHouse(t)
	name := h.incoming(note1("a", "a", ""))
	h.has(h.act(200, "move:"+idText(h.boxes["Archive"].ID), name), "1 moved · Archive")
	for _, do := range []string{"flag", "trash"} {
		h.has(h.act(200, do, name), "Nothing was changed")
	}
}

// Without JavaScript too, the next conversation opens, on whatever page it is by then.
func TestNextConversationOpens(t *testing.T) {
	h := newHouse(t)
	h.fill(PageSize+2, func(i int) string { return note1(fmt.Sprint("n", i), fmt.Sprint(i), "") })
	page := h.page(h.box("INBOX") + "/2") // a permalink
	h.has(page, "51–52 of 52")
	_, toolbar, _ := strings.Cut(strings.ReplaceAll(page, "&amp;", "&"), `class="head reader"`)
	h.act(200, "archive", messageName(h.boxes["INBOX"].ID, 40))
	page = h.submit(200, "/mail/act", "do", "archive", "sel", h.value(toolbar, "sel"),
		"next", h.value(toolbar, "next"))
	h.has(page, "1–50 of 50", `tabindex="-1">n0</h1>`, `class="mail open"`)
	h.has(h.page(h.box("INBOX")+"?page=2"), "1–50 of 50")
}

func TestSearchCountsAllConversations(t *testing.T) {
	need.FullRun(t)
	h := newHouse(t)
	h.fill(2*735, func(i int) string {
		return note1("report", fmt.Sprint(i), fmt.Sprintf("<root%d>", i/2))
	})
	h.has(h.page(searchPath("report")), "1–50 of 735", "Page 1 of 15")
	h.has(h.page(searchPath("report")+"&page=15"), "701–735 of 735")
}

func TestSearchMarksHits(t *testing.T) {
	h := newHouse(t)
	h.incoming("Subject: Lease <b>\nMessage-ID: <1>\n\n" + strings.Repeat("filler ", 99) + "the Léase ends\n")
	h.incoming("Subject: Re: flat\nReferences: <1>\nContent-Type: text/html\n\n" +
		strings.Repeat("filler ", 99) + `<p class="lease">No lease &lt;yet&gt;`)
	h.incoming("Subject: Re: flat\nReferences: <1>\n\nNothing\n")
	h.has(h.lists(searchPath("lease"), "Re: flat"), "No <mark>lease</mark> &lt;yet&gt;")
	id := h.boxes["INBOX"].ID
	h.act(200, "read", fmt.Sprint(id, ".1:3"))
	h.has(h.page(fmt.Sprintf("/mail/search/%d/1?q=lease", id)), "<mark>Lease</mark> &lt;b&gt;</h1>",
		"the <mark>Léase</mark> ends", fmt.Sprintf("/mail/m/%d/2/html/", id), "mark=lease")
	h.has(h.page(fmt.Sprintf("/mail/m/%d/2/html/1?mark=lease", id)), "No <mark>lease</mark> &lt;yet&gt;")
}

func TestSearchForMeAndByAge(t *testing.T) {
	h := newHouse(t)
	h.advance(-40 * 24 * time.Hour)
	h.put("Sent", "From: ann@example.org\nTo: meg@x\nSubject: mine\n\n")
	h.advance(37 * 24 * time.Hour)
	h.put("Sent", "From: Sales <SALES@example.org>\nTo: bob@x\nSubject: alias\n\n")
	h.advance(3 * 24 * time.Hour)
	h.incoming("From: Melanie <joann@example.org>\nTo: ann+shop@example.org\nList-Id: <go.x>\nSubject: other\n\n")
	for q, want := range map[string]string{
		"from:me": "alias, mine", "-from:me": "other", "to:me": "other", "von:mir": "alias, mine",
		"from:mel": "other", "newer_than:12h": "other", "newer_than:1w": "other, alias",
		"older_than:1m": "mine", "older_than:2d newer_than:1y": "alias, mine", "list:go.x": "other",
	} {
		h.hasNot(h.lists(searchPath(q), want), "notice warn\" role")
	}
	h.has(h.page(searchPath("newer_than:soon")), "The age in “newer_than:soon” was not understood")
}

// In a shared folder, a row leaves out the messages that the colleague may only read.
func TestSharedConversationKeepsItsRights(t *testing.T) {
	h := newHouse(t)
	bob, err := h.store.AccountByAddress(t.Context(), "bob@example.org")
	h.must(err)
	for name, rights := range map[string]storage.Rights{"INBOX": "lrswite", "Sent": "lr"} {
		h.boxes["bob's "+name], err = h.store.Mailbox(t.Context(), bob.ID, name)
		h.must(err)
		h.must(h.store.SetRights(t.Context(), h.boxes["bob's "+name].ID, h.ann.Address, 0, rights))
	}
	h.putLater("bob's INBOX", note1("plan", "first", ""))
	h.putLater("bob's Sent", note1("Re: plan", "second", "<first>"))
	h.has(h.actOnRow(h.box("bob's INBOX"), 0, "read"), "1 marked as read", `title="2 messages"`)
	h.lists("/mail/all", "")
}

func TestRowMarksCoverALongConversation(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", note1("plan", "first", ""))
	for i := range maxSummarized + 1 {
		h.put("INBOX", note1("Re: plan", "r"+idText(int64(i)), "<first>"))
	}
	h.actOnRow(h.box("INBOX"), 0, "read")

	oldest := messageName(h.boxes["INBOX"].ID, 1)
	h.act(200, "unread", oldest)
	h.act(200, "flag", oldest)
	h.has(h.page(h.box("INBOX")), `class="dot" role="img"`, `value="unflag" aria-pressed="true"`)
}
