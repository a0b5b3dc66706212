package mail

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"trivet/storage"
)

func TestCrowdedConversationStaysCollapsed(t *testing.T) {
	h := newHouse(t)
	text := strings.Repeat(strings.Repeat("&", 998)+"\r\n", 450) // as HTML, over half of maxPageText
	for i := range 4 {
		h.put("INBOX", note1("plan", fmt.Sprint("m", i), "<first>")+text+fmt.Sprint("end-of-", i))
	}
	shown := func(query string) string {
		page := h.page(h.box("INBOX") + "/1?show=all" + query)
		return fmt.Sprint(regexp.MustCompile(`end-of-\d`).FindAllString(page, -1))
	}
	if got := shown(""); got != "[end-of-0 end-of-1 end-of-3]" || h.items("INBOX", 4)[2].Flags&storage.FlagSeen != 0 {
		t.Errorf("the page shows %s; the third message must stay collapsed and unread", got)
	}
	if got := shown("&show=" + messageName(h.boxes["INBOX"].ID, 3)); !strings.Contains(got, "end-of-2") {
		t.Errorf("after a click on the third message, the page shows %s", got)
	}
}
