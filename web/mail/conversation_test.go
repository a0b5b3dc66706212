package mail

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	service "trivet/internal/mail"
	"trivet/storage"
)

var textOfMessage = regexp.MustCompile(`Text of (\w+)`)

// conversationAt returns the ids of the messages in the reading pane of a page.
func (h *house) conversationAt(path string) string {
	_, pane, _ := strings.Cut(unmarked(h.page(path)), `<div class="thread"`)
	var ids []string
	for _, match := range textOfMessage.FindAllStringSubmatch(pane, -1) {
		ids = append(ids, match[1])
	}
	return strings.Join(slices.Compact(ids), " ")
}

func TestConversationSpansFolders(t *testing.T) {
	for name, wrap := range map[string]func(*storage.Store) service.Store{
		"index": func(s *storage.Store) service.Store { return s },
		"scan":  func(s *storage.Store) service.Store { return struct{ service.Store }{s} },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouseOn(t, wrap)
			h.put("Archive", note1("plan", "first", ""))
			h.put("Sent", note1("Re: plan", "second", "<first>"))
			h.put("INBOX", note1("Re: plan", "third", "<first> <second>"))
			h.put("Junk", note1("Re: plan", "spam", "<first>"))
			h.has(h.page(h.box("INBOX")), `title="3 messages"`, "1–1 of 1")
			for path, want := range map[string]string{
				h.box("INBOX") + "/1": "first second third", h.box("Archive") + "/1": "first second third",
				"/mail/search/" + idText(h.boxes["Sent"].ID) + "/1?q=second": "first second third",
				h.box("Junk") + "/1": "first second third spam",
			} {
				if got := h.conversationAt(path); got != want {
					t.Errorf("%s shows %q, want %q", path, got, want)
				}
			}
		})
	}
}

// What is shown is marked as read in every folder, and the toolbar names all of it.
func TestConversationIsWhole(t *testing.T) {
	h := newHouse(t)
	archived := messageName(h.boxes["Archive"].ID, h.put("Archive", note1("plan", "first", "")))
	name := h.incoming(note1("Re: plan", "second", "<first>"))
	h.act(200, "flag", archived)
	h.has(h.page(h.box("INBOX")+"/1"), `<bdi class="tag plain">Archive</bdi>`,
		`<input type="hidden" name="sel" value="`+name+","+archived+`">`, `value="unflag" data-key="s"`)
	if h.items("Archive", 1)[0].Flags&storage.FlagSeen == 0 {
		t.Error("the archived message was shown, but is unread")
	}
}

// The requested message is shown even if the thread has MaxThread newer ones.
func TestOldMessageOfALongConversation(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", note1("plan", "first", ""))
	for i := range MaxThread {
		h.put("Sent", note1("Re: plan", "r"+idText(int64(i)), "<first>"))
	}
	ids := strings.Fields(h.conversationAt(h.box("INBOX") + "/1"))
	if len(ids) != MaxThread || ids[0] != "first" || ids[MaxThread-1] != "r99" {
		t.Errorf("shown: %v", ids)
	}
	h.has(h.page(h.box("INBOX")+"/1"), "Messages that are not shown here: 1.")
}
