package mail

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func submatch(pattern, page string) string {
	if found := regexp.MustCompile(pattern).FindStringSubmatch(page); found != nil {
		return html.UnescapeString(found[1])
	}
	return ""
}

func inputValue(name, page string) string {
	return submatch(`name="`+name+`"[^>]* value="([^"]*)"`, page)
}

func TestReplyReachesTheOtherParticipants(t *testing.T) {
	h := newHouse(t)
	full := strings.NewReplacer("@", "@example.org", "carl", "carl@far.example", "; ", "\n").Replace
	for _, alias := range []string{"team@ ann@ bob@", "pair@ ann@ carl", "all@ team@"} {
		addresses := strings.Fields(full(alias))
		h.must(storagetest.ErrorOf(h.store.CreateAlias(t.Context(), addresses[0], addresses[1:])))
	}
	h.must(h.store.SetForward(t.Context(), storage.Forward{Address: h.ann.Address, Keep: true,
		Targets: []string{"ann@home.example"}}))
	for header, want := range map[string]string{ // From | To | Cc
		"From: carl; To: team@":                       "team@|carl|team@",
		"From: carl; To: team+7@":                     "team+7@|carl|team+7@",
		"From: carl; To: all@":                        "all@|carl|all@",
		"From: carl; To: team@; Cc: ann@":             "ann@|carl|team@",
		"From: bob@; To: pair@":                       "pair@|bob@|pair@",
		"From: team@; To: ann@":                       "ann@|team@|",
		"From: team@; To: carl":                       "team@|carl|team@",
		"From: team@; To: carl; Cc: ann@":             "ann@|team@|carl",
		"From: carl; To: bob@; Cc: Ann+shop@, bob@":   "ann+shop@|carl|bob@",
		"From: carl; To: sales+x@":                    "sales+x@|carl|",
		"From: carl; Reply-To: ann@, bob@; To: ann@":  "ann@|bob@|",
		"From: carl; Reply-To: ann@; To: ann@":        "ann@|carl|",
		"From: sales@; Reply-To: carl; To: sales@":    "sales@|carl|",
		"From: sales@; To: carl, ann@; Cc: bob@":      "sales@|carl|bob@",
		"From: ann@; To: ann@":                        "ann@|ann@|",
		"X-Original-To: sales@; From: carl; To: bob@": "sales@|carl|bob@",
	} {
		uid := h.put("INBOX", full(header)+"\n\nText\n")
		page := h.page(fmt.Sprintf("/mail/compose?all=1&reply=%d.%d", h.boxes["INBOX"].ID, uid))
		got := submatch(`<option selected[^>]*>([^<]*@[^<]*)`, page) + "|" +
			inputValue("to", page) + "|" + inputValue("cc", page)
		if got != full(want) {
			t.Errorf("%s: got %s, want %s", header, got, want)
		}
	}
}

func TestUnfinishedReplyContinues(t *testing.T) {
	const mark, words = ">Draft</span>", "Half a thought"
	h := newHouse(t)
	uid := h.put("INBOX", "Cc: carl@far.example\n"+note1("Plans", "1@x", ""))
	conversation := fmt.Sprint(h.box("INBOX"), "/", uid)
	reply := fmt.Sprintf("/mail/compose?reply=%d.%d", h.boxes["INBOX"].ID, uid)
	h.hasNot(h.page(conversation), mark)

	h.put("Drafts", "From: ann@example.org\nTo: bob@example.org\nMessage-ID: <2@x>\nIn-Reply-To: <1@x>\n\n"+words+"\n")
	h.has(h.page(h.box("INBOX")), mark)
	h.has(h.page(conversation), words)
	h.has(h.page(submatch(`class="folded draft" href="([^"]*)"`, h.page(conversation))), words, "Text of 1@x")
	form := h.page(reply + "&all=1")
	h.has(form, words)
	h.has(inputValue("cc", form), "carl@far.example")

	fields := url.Values{"do": {"send"}, "from": {h.ann.Address}, "to": {"bob@example.org"}, "subject": {"Re: Plans"}, "text": {words}}
	for _, hidden := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
		fields.Set(hidden[1], html.UnescapeString(hidden[2]))
	}
	h.write(fields, nil)
	h.hasNot(h.page(h.box("INBOX"))+composeFields(h.page(reply), "").Get("text"), mark, words) // it waits to be sent
}

func TestForwardSeparatesTextParts(t *testing.T) {
	h := newHouse(t)
	uid := h.put("INBOX", "Content-Type: multipart/mixed; boundary=b\n\n--b\n\nBEFORE\n--b\n\nAFTER\n--b--\n")
	h.has(h.page("/mail/compose?forward="+messageName(h.boxes["INBOX"].ID, uid)), "BEFORE\nAFTER")
}

func TestReplyToAllAddsToTheCopiesOfItsDraft(t *testing.T) {
	for stored, want := range map[string]string{
		"cy@x.example": `cy@x.example, "Roe, Jö" <jo@x.example>, al@x.example`,
		"AL@x.example": "AL@x.example", // Jö was removed
	} {
		h := newHouse(t)
		uid := h.put("INBOX", "Cc: \"Roe, Jö\" <jo@x.example>, al@x.example\n"+note1("Plans", "1@x", ""))
		h.put("Drafts", "From: ann@example.org\nCc: "+stored+"\nMessage-ID: <2@x>\nIn-Reply-To: <1@x>\n\nText\n")

		if got := inputValue("cc", h.page("/mail/compose?all=1&reply="+messageName(h.boxes["INBOX"].ID, uid))); got != want {
			t.Errorf("got Cc %s, want %s", got, want)
		}
	}
}
