package mail

import (
	"net/url"
	"testing"
)

func TestJunkSaysWhomItBlocks(t *testing.T) {
	const trace = "Received: from out ([192.0.2.1]) by mx.example.org with ESMTP id 1; 22 Nov 2026 12:00:00 +0000\n" +
		"Authentication-Results: mx.example.org; dmarc=pass\n"
	h := newHouse(t)
	for fields, want := range map[string]string{
		"From: form@one.test\n":                          "form@one.test",
		"From: form@two.test\nReply-To: max@rank.test\n": "form@two.test (Reply-To: max@rank.test)",
	} {
		name := messageName(h.boxes["INBOX"].ID, h.put("INBOX", trace+fields+"\nAn advert\n"))
		_, body := h.post("/mail/act", url.Values{"do": {"junk"}, "sel": {name}, "back": {h.box("INBOX")}})
		h.has(body, "1 marked as spam · blocked: "+want)
	}
}
