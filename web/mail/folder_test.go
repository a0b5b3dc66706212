package mail

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func TestFoldersStandUnderTheirParents(t *testing.T) {
	h := newHouse(t)
	for _, name := range []string{"INBOX/Invoices", "Archive/2025", "Clients", "Clients old", "Clients/Berg"} {
		h.post("/mail/settings/folders", url.Values{"do": {"create"}, "name": {name}})
	}

	var outline strings.Builder
	for _, m := range regexp.MustCompile(`(</?ul>)|<bdi class="name">([^<]*)`).FindAllStringSubmatch(h.page(h.box("INBOX")), -1) {
		outline.WriteString(m[1] + m[2])
	}
	h.has(outline.String(), "Inbox<ul>Invoices</ul>", "Archive<ul>2025</ul>", "Clients<ul>Berg</ul>Clients old")
}
