package mail

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"trivet/groupware"
	"trivet/web"
)

// invited is a message with an event in a calendar part.
func invited(method, event string) string {
	return "From: Priya <priya@studio.example>\nTo: ann@example.org\nSubject: Kitchen\nMessage-ID: <inv@x>\nContent-Type: multipart/alternative; boundary=b\n\n--b\nContent-Type: text/plain\n\nCome.\n" +
		"--b\nContent-Type: text/calendar; method=" + method + "; charset=utf-8\n\nBEGIN:VCALENDAR\nVERSION:2.0\nPRODID:x\nMETHOD:" + method + "\nBEGIN:VEVENT\nUID:1@studio\n" + event + "END:VEVENT\nEND:VCALENDAR\n--b--\n"
}

func TestInvitation(t *testing.T) {
	h := newHouse(t)
	uid := h.put("INBOX", invited("REQUEST", "DTSTART;TZID=W. Europe Standard Time:20270114T140000\nDTEND;TZID=W. Europe Standard Time:20270114T153000\nRRULE:FREQ=WEEKLY;COUNT=6\n"+
		"SUMMARY:Planning\\, the kitchen <b>\nLOCATION:Harbour\n  Street\nORGANIZER;CN=Priya:mailto:priya@studio.example\nATTENDEE;PARTSTAT=NEEDS-ACTION;CN=Sales:mailto:sales@example.org\n"+
		"ATTENDEE;PARTSTAT=DECLINED:mailto:oskar@x.example\nSEQUENCE:2\n"))
	path := fmt.Sprintf("%s/%d", h.box("INBOX"), uid)
	h.has(h.page(path), "Planning, the kitchen &lt;b&gt;", "Thu, 14 Jan 2027, 13:00–14:30", "every week", "6 times", "Harbour Street", "declined", "Invited by Priya", `value="accepted"`, "invitation.ics")
	r, body := h.post("/mail/invitation", url.Values{"do": {"accepted"}, "sel": {messageName(h.boxes["INBOX"].ID, uid)}, "back": {h.box("INBOX")}})
	h.has(body, "Sent in 10 seconds")
	if r.StatusCode != 200 {
		t.Fatal(r.Status)
	}
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	if len(h.sent) != 1 {
		t.Fatal("no answer")
	}
	_, part, _ := strings.Cut(h.sent[0], "base64\r\n\r\n")
	part, _, _ = strings.Cut(part, "--")
	reply, err := base64.StdEncoding.DecodeString(part)
	h.must(err)
	h.has(strings.ReplaceAll(h.sent[0], "\r\n ", " "), "sales@example.org -> priya@studio.example", "Subject: Accepted: Planning, the kitchen <b>", "text/calendar; charset=utf-8; method=REPLY")
	h.has(strings.ReplaceAll(string(reply), "\r\n ", ""), "METHOD:REPLY", "UID:1@studio", "SEQUENCE:2", "PARTSTAT=ACCEPTED", "mailto:sales@example.org")
	h.has(h.page(path), "You accepted.")
	h.post("/mail/invitation",
		url.Values{"do": {"declined"}, "sel": {messageName(h.boxes["INBOX"].ID, uid)}})
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	h.has(h.page(path), "You declined.")

	for name, c := range map[string]struct{ method, event, want, not string }{
		"a day":     {"REQUEST", "DTSTART;VALUE=DATE:20270114\nDTEND;VALUE=DATE:20270115\nORGANIZER:mailto:a@b.example\n", "Thu, 14 Jan 2027<", "–"},
		"days":      {"PUBLISH", "DTSTART;VALUE=DATE:20270114\nDTEND;VALUE=DATE:20270117\n", "Thu, 14 Jan 2027 – Sat, 16 Jan 2027", `value="accepted"`},
		"cancelled": {"CANCEL", "DTSTART:20270114T140000Z\nORGANIZER:mailto:a@b.example\n", "cancelled", `value="accepted"`},
		"one's own": {"REQUEST", "DTSTART:20270114T140000\nORGANIZER:mailto:ann@example.org\n", "Thu, 14 Jan 2027, 14:00", `value="accepted"`},
		"a day earlier here": {"REQUEST",
			"DTSTART;TZID=Asia/Tokyo:20270113T080000\nRRULE:FREQ=WEEKLY;BYDAY=WE,FR\n",
			"every week on Tuesday and Thursday", "Friday"},
		"unknown zone": {"REQUEST",
			"DTSTART;TZID=Mine:20270114T140000\n", "14:00 in the time zone “Mine”", "every"},
		"no time": {"REQUEST", "DTSTART:soon\nSUMMARY:Odd\n", "Odd", "leaf"},
		"broken":  {"REQUEST", "DTSTART;;;=:\nSUMMARY\nRRULE:FREQ=SOMETIMES\n", "Come.", "leaf"},
	} {
		uid := h.put("INBOX", strings.Replace(invited(c.method, c.event), "<inv@x>", "<"+url.QueryEscape(name)+">", 1))
		page := h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), uid))
		_, page, _ = strings.Cut(page, `class="letter"`)
		page, _, _ = strings.Cut(page, "</main>")
		if !strings.Contains(page, c.want) || strings.Contains(page, c.not) {
			t.Errorf("%s: %s", name, page)
		}
	}
}

func TestColleagueIsAnsweredInTheirLanguage(t *testing.T) {
	h := newHouse(t)
	bob, err := h.store.AccountByAddress(t.Context(), "bob@example.org")
	h.must(err)
	h.must(h.store.SetPreference(t.Context(), bob.ID, web.PreferenceLanguage, "de"))

	uid := h.put("INBOX", invited("REQUEST", "DTSTART:20270114T140000Z\nSUMMARY:Choir\nORGANIZER:mailto:bob@example.org\n"))
	h.post("/mail/invitation", url.Values{"do": {"accepted"}, "sel": {messageName(h.boxes["INBOX"].ID, uid)}})
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	h.has(strings.Join(h.sent, ""), "Subject: Zugesagt: Choir", "Do, 14. Jan")
}

func TestMessageSaysThatTheCalendarHasNotFollowed(t *testing.T) {
	h := newHouse(t)
	h.room.calendars = groupware.New(groupware.Config{Store: h.store, Now: h.clock,
		Logger: slog.New(slog.DiscardHandler)})
	const event = "DTSTART:20900114T140000Z\nORGANIZER:mailto:priya@studio.example\n" +
		"ATTENDEE:mailto:ann@example.org\n"
	receive := func(method, lines string) (page func() string, do func(path, what string) string) {
		uid := h.put("INBOX", strings.Replace(invited(method, event+lines), "<inv@x>",
			fmt.Sprintf("<%d@x>", h.count("INBOX")), 1))
		page = func() string { return h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), uid)) }
		return page, func(path, what string) string {
			_, body := h.post(path,
				url.Values{"do": {what}, "sel": {messageName(h.boxes["INBOX"].ID, uid)},
					"back": {h.box("INBOX")}})
			return body
		}
	}
	page, do := receive("REQUEST", "")
	h.has(page(), "Answering adds it")
	do("/mail/invitation", "accepted")
	h.hasNot(page(), "Answering adds it", "/mail/invitation/apply")

	answerOld := do
	_, do = receive("REQUEST", "SEQUENCE:1\n")
	do("/mail/invitation/apply", "apply")
	h.has(answerOld("/mail/invitation", "declined"), "reply in the calendar", `href="/calendar/event?in=`)

	page, do = receive("CANCEL", "SEQUENCE:2\n")
	h.has(page(), "invitation withdrawn", "still shows this event", "Mark as cancelled")
	h.has(do("/mail/invitation/apply", "apply"), "Calendar updated")
	h.hasNot(page(), "still shows this event")
	h.has(do("/mail/invitation/apply", "apply"), "open the message again", `href="`+h.box("INBOX"))
}

func TestReturnTicketIsAddedWhole(t *testing.T) {
	const (
		outward  = "DTSTART:20900601T080000Z\nSUMMARY:Outward\nEND:VEVENT\n"
		back     = "BEGIN:VEVENT\nUID:2\nDTSTART:20900605T160000Z\nSUMMARY:Homeward\n"
		nextFile = "END:VCALENDAR\n--b\nContent-Type: text/calendar\n\nBEGIN:VCALENDAR\n"
	)
	for _, ticket := range []string{
		invited("PUBLISH", outward+back),
		invited("REQUEST", outward+back),
		invited("PUBLISH", outward+nextFile+back),
		invited("REQUEST", outward+nextFile+"METHOD:REQUEST\n"+back),
	} {
		h := newHouse(t)
		h.room.calendars = groupware.New(groupware.Config{Store: h.store, Now: h.clock,
			Logger: slog.New(slog.DiscardHandler)})
		uid := h.put("INBOX", ticket)
		path := fmt.Sprintf("%s/%d", h.box("INBOX"), uid)
		h.has(h.page(path), "<h2>Outward", "<h2>Homeward", `value="add-all"`)
		form := url.Values{"do": {"add-all"}, "sel": {messageName(h.boxes["INBOX"].ID, uid)}, "back": {path}}
		_, page := h.post("/mail/invitation/apply", form)
		h.hasNot(page, "Add to calendar", "cannot use")
		if links := strings.Count(page, "/calendar/event?in="); links != 2 {
			t.Errorf("%d events are in the calendar", links)
		}
		_, page = h.post("/mail/invitation/apply", form)
		h.has(page, "open the message again")
	}
}

func TestFurtherEventsAreShownOrCounted(t *testing.T) {
	h := newHouse(t)
	h.room.calendars = groupware.New(groupware.Config{Store: h.store, Now: h.clock,
		Logger: slog.New(slog.DiscardHandler)})
	show := func(message string) string {
		return h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), h.put("INBOX", message)))
	}
	const meeting = "DTSTART:20900601T080000Z\nORGANIZER:mailto:priya@studio.example\nATTENDEE:mailto:ann@example.org\n"
	page := show(invited("REQUEST", meeting+"SUMMARY:First\nEND:VEVENT\nEND:VCALENDAR\n--b\nContent-Type: text/calendar\n\n"+
		"BEGIN:VCALENDAR\nMETHOD:REQUEST\nBEGIN:VEVENT\nUID:2\nSUMMARY:Second\n"+meeting))
	h.has(page, "<h2>First", `value="accepted"`, "<h2>Second", `value="add-all"`)

	season := meeting
	for i := range maxItineraryEvents + 2 {
		season += fmt.Sprintf("END:VEVENT\nBEGIN:VEVENT\nUID:match%d\n%s", i, meeting)
	}
	page = show(strings.NewReplacer("<inv@x>", "<season@x>", "Kitchen", "Season").Replace(invited("PUBLISH", season)))
	h.has(page, "and 3 more")
	h.hasNot(page, `value="add-all"`)
}

func TestUnsubscribe(t *testing.T) {
	h := newHouse(t)
	const signed = "Authentication-Results: mx.example.org; dkim=pass (2048-bit key) header.d=x.example header.b=AbCd1234; dmarc=pass\nDKIM-Signature: v=1; d=x.example;\n h=from:List-Unsubscribe:list-unsubscribe-post; b=AbCd1\n 234xyz\n"
	const list = "List-Unsubscribe: <mailto:off@x.example?subject=off>,\n <https://x.example/off?u=1>\n"
	const post = "List-Unsubscribe-Post: List-Unsubscribe=One-Click\n"
	for name, c := range map[string]struct{ header, want string }{
		"one click":   {signed + list + post, `action="/mail/unsubscribe"`},
		"not signed":  {list + post, "/mail/compose?mailto=off%40x.example%3fsubject%3doff"},
		"signed less": {strings.Replace(signed, ":list-unsubscribe-post", "", 1) + list + post, "/mail/compose?mailto="},
		"failed":      {strings.Replace(signed, "dkim=pass", "dkim=fail", 1) + list + post, "/mail/compose?mailto="},
		"a page":      {"List-Unsubscribe: <https://x.example/off>\n", `href="https://x.example/off" target="_blank"`},
		"nonsense":    {"List-Unsubscribe: <javascript:alert(1)>, x\n", ""},
	} {
		uid := h.put("INBOX", c.header+note1(name, url.QueryEscape(name), ""))
		sel := messageName(h.boxes["INBOX"].ID, uid)
		page := h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), uid))
		if c.want == "" {
			h.hasNot(page, "Unsubscribe", "alert(1)")
		} else {
			h.has(page, c.want)
		}
		r, body := h.post("/mail/unsubscribe", url.Values{"sel": {sel}, "back": {h.box("INBOX")}, "sure": {"1"}})
		if name == "one click" {
			h.has(body, "You are unsubscribed")
		} else if r.StatusCode != 404 {
			t.Errorf("%s: %d", name, r.StatusCode)
		}
	}
	if len(h.sent) != 1 || h.sent[0] != "off https://x.example/off?u=1" {
		t.Errorf("asked: %q", h.sent)
	}
}
