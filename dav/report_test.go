package dav

import (
	"fmt"
	"strings"
	"testing"
)

// between writes an element with a time range in March 2027, such as "01T10" to "02T00".
func between(name, start, end string) string {
	return fmt.Sprintf(`<%s start="202703%s0000Z" end="202703%s0000Z"/>`, name, start, end)
}

func TestSync(t *testing.T) {
	f := newFixture(t)
	token := ""
	sync := func(options string) reply {
		t.Helper()
		r := f.ann.report(207, annsCalendar, "D:sync-collection",
			"<D:sync-token>"+token+"</D:sync-token>"+options)
		token = r.xml().Find("D:sync-token").Text()
		return r
	}
	etags := prop("D:getetag")
	for _, name := range []string{"a", "b", "c"} {
		f.ann.put(annsCalendar+name, event(name, 1))
	}
	sync(etags+"<D:limit><D:nresults>2</D:nresults></D:limit>").lists("a", "b", "calendar:507")
	sync(etags).lists("c")
	sync(etags).lists()

	f.ann.do(204, "DELETE", annsCalendar+"a", "")
	f.ann.do(204, "PUT", annsCalendar+"b", event("b", 2))
	sync(prop("C:calendar-data")).lists("a:404", "b").has("DTSTART:20270302")
	f.ann.propfind(annsCalendar, 0, "D:sync-token").hasProperty("D:sync-token", token)

	f.ann.report(403, annsBook, "D:sync-collection", "<D:sync-token>"+token+"</D:sync-token>").
		violates("D:valid-sync-token")
	f.ann.report(400, annsBook, "D:sync-collection", "<D:limit><D:nresults/></D:limit>")
}

func TestMultigetAnswersWithTheClientsURLs(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"a.ics", event("a", 1))
	const spelled = "https://mail.example.org/dav/calendars/ann%40example.org/calendar/%61.ics"
	content := prop("C:calendar-data")
	for _, url := range []string{spelled, annsCalendar + "gone.ics", annsHome + "tasks/a.ics"} {
		content += "<D:href>" + url + "</D:href>"
	}
	f.ann.report(207, annsCalendar, "C:calendar-multiget", content).
		lists("%61.ics", "gone.ics:404", "a.ics:404").has(spelled, "UID:a")
}

func TestCalendarQuery(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"once", event("once", 2, "SUMMARY;LANGUAGE=fr:Réunion",
		"BEGIN:VALARM", "ACTION:DISPLAY", "TRIGGER:-PT2H", "END:VALARM"))
	f.ann.put(annsCalendar+"weekly", event("weekly", 1, "SUMMARY:Choir", "LOCATION:Hall",
		"RRULE:FREQ=WEEKLY", "EXDATE:20270315T100000Z"))
	query := func(t *testing.T, status int, filter string) reply {
		r := f.ann.report(status, annsCalendar, "C:calendar-query", prop("D:getetag")+
			`<C:filter><C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT">`+filter+
			`</C:comp-filter></C:comp-filter></C:filter>`)
		r.t = t
		return r
	}
	within := func(start, end string) string { return between("C:time-range", start, end) }
	property := func(name, test string) string {
		return `<C:prop-filter name="` + name + `">` + test + `</C:prop-filter>`
	}
	summary := func(attributes, text string) string {
		return property("SUMMARY", "<C:text-match "+attributes+">"+text+"</C:text-match>")
	}
	alarm := func(test string) string {
		return `<C:comp-filter name="VALARM">` + test + `</C:comp-filter>`
	}
	for _, test := range []struct{ name, filter, want string }{
		{"no condition", "", "once weekly"},
		{"a day", within("02T00", "03T00"), "once"},
		{"a range that ends at the start", within("02T00", "02T10"), ""},
		{"a range that starts at the end", within("02T11", "03T00"), ""},
		{"a later instance", within("08T00", "09T00"), "weekly"},
		{"an excluded instance", within("15T00", "16T00"), ""},
		{"an open range", `<C:time-range start="20300101T000000Z"/>`, "weekly"},
		{"an alarm", alarm(within("02T07", "02T09")), "once"},
		{"the time after an alarm", alarm(within("02T09", "02T12")), ""},
		{"no alarm", alarm("<C:is-not-defined/>"), "weekly"},
		{"a property", property("LOCATION", ""), "weekly"},
		{"no such property", property("LOCATION", "<C:is-not-defined/>"), "once"},
		{"the time of a property", property("DTSTART", within("01T00", "02T00")), "weekly"},
		{"a parameter", property("SUMMARY", `<C:param-filter name="LANGUAGE"/>`), "once"},
		{"text in any case", summary("", "RÉU"), "once"},
		{"text by bytes", summary(`collation="i;octet"`, "choir"), ""},
		{"negated text", summary(`negate-condition="yes"`, "choir"), "once"},
		{"two conditions", within("02T00", "03T00") + summary("", "choir"), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			query(t, 207, test.filter).lists(strings.Fields(test.want)...)
		})
	}
	query(t, 403, within("02T00", "01T00")).violates("C:valid-filter")
	query(t, 403, summary(`collation="i;other"`, "a")).violates("C:supported-collation")
}

func TestAddressBookQuery(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsBook+"zoe", card("zoe", "FN:Zoe Berg", "EMAIL:zoe@far.example"))
	f.ann.put(annsBook+"max", card("max", "FN:Max Bergmann"))
	query := func(status int, test, match, text, limit string) reply {
		t.Helper()
		return f.ann.report(status, annsBook, "CR:addressbook-query", prop("D:getetag")+
			`<CR:filter test="`+test+`"><CR:prop-filter name="EMAIL"/><CR:prop-filter name="FN">
			<CR:text-match match-type="`+match+`">`+text+`</CR:text-match>
			</CR:prop-filter></CR:filter>`+limit)
	}
	query(207, "anyof", "starts-with", "max", "").lists("max", "zoe")
	query(207, "allof", "starts-with", "max", "").lists()
	query(207, "anyof", "ends-with", "berg", "").lists("zoe")
	query(207, "anyof", "equals", "max", "").lists("zoe")
	query(403, "anyof", "sounds-like", "max", "").violates("CR:supported-filter")
	limited := query(207, "anyof", "contains", "berg",
		"<CR:limit><CR:nresults>1</CR:nresults></CR:limit>").has("number-of-matches-within-limits")
	if cards := limited.xml().All("D:response", "D:propstat"); len(cards) != 1 {
		t.Errorf("%d cards are listed", len(cards))
	}
}

func TestPartsOfCalendarData(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"a", event("a", 1, "SUMMARY:Choir", "RRULE:FREQ=WEEKLY"))
	data := func(status int, content string) reply {
		t.Helper()
		return f.ann.report(status, annsCalendar, "C:calendar-query",
			"<D:prop><C:calendar-data>"+content+"</C:calendar-data></D:prop>")
	}
	data(207, between("C:expand", "02T00", "16T00")).
		has("RECURRENCE-ID:20270308T100000Z", "DTSTART:20270315T100000Z").
		lacks("RRULE", "20270301", "20270322")
	data(207, `<C:comp name="VCALENDAR"><C:comp name="VEVENT">
		<C:prop name="UID"/></C:comp></C:comp>`).
		has("VERSION:2.0", "UID:a").lacks("SUMMARY")
	data(400, `<C:expand start="tomorrow"/>`)
}

func TestFreeBusy(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"a", event("a", 1, "SUMMARY:Dentist"))
	f.ann.put(annsCalendar+"b", event("b", 2, "STATUS:TENTATIVE"))
	f.ann.put(annsCalendar+"c", event("c", 3, "TRANSP:TRANSPARENT"))
	busy := []string{"FBTYPE=BUSY:20270301T100000Z/20270301T110000Z",
		"FBTYPE=BUSY-TENTATIVE:20270302T100000Z/20270302T110000Z"}
	f.ann.report(200, annsCalendar, "C:free-busy-query", between("C:time-range", "01T00", "05T00")).
		has(busy...).lacks("20270303")
	f.ann.report(400, annsCalendar, "C:free-busy-query", "")

	question := strings.Replace(calendarOf("VFREEBUSY", "q", "ORGANIZER:mailto:bob@example.org",
		"DTSTART:20270301T000000Z", "DTEND:20270305T000000Z", "ATTENDEE:mailto:ann@example.org",
		"ATTENDEE:mailto:nobody@example.org"), "PRODID", "METHOD:REQUEST\r\nPRODID", 1)
	f.bob.do(200, "POST", bobsHome+"outbox/", question).has(busy...).
		has("2.0;Success", "3.7;Invalid calendar user").lacks("Dentist")
	f.ann.do(403, "POST", annsHome+"outbox/", question).violates("C:valid-organizer")
	f.bob.do(403, "POST", bobsHome+"outbox/", event("a", 1)).violates("C:valid-scheduling-message")
	f.bob.do(405, "POST", bobsHome+"calendar/", question)
}
