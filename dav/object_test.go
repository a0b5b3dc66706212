package dav

import (
	"strings"
	"testing"

	"trivet/storage/collection"
)

func TestObjectIsReturnedAsStored(t *testing.T) {
	f := newFixture(t)
	const url = annsCalendar + "tea%20time.ics"
	data := event("a", 1, "SUMMARY:Tea & <cake>", "X-UNKNOWN;X-P=1:kept")
	etag := f.ann.put(url, data)
	got := f.ann.do(200, "GET", url, "").hasField("ETag", etag).
		hasField("Content-Type", "text/calendar; charset=utf-8")
	if got.Body.String() != data {
		t.Errorf("GET returns\n%s", got.Body)
	}
	listed := f.ann.propfind(annsCalendar, 1, "D:getetag", "C:calendar-data").
		lists("calendar", "tea%20time.ics").hasProperty("D:getetag", etag)
	if string(listed.property(200, "C:calendar-data").Data()) != data {
		t.Errorf("PROPFIND returns\n%s", listed.Body)
	}
	f.ann.do(200, "HEAD", url, "").hasField("ETag", etag).lacks("BEGIN")
	f.ann.do(200, "GET", annsCalendar, "").has("UID:a")
}

func TestConditionalRequests(t *testing.T) {
	f := newFixture(t)
	const url = annsCalendar + "a.ics"
	f.ann.do(412, "PUT", url, event("a", 1), "If-Match: *")
	old := f.ann.do(201, "PUT", url, event("a", 1), "If-None-Match: *").Header().Get("ETag")
	f.ann.do(412, "PUT", url, event("a", 2), "If-None-Match: *")
	f.ann.do(304, "GET", url, "", `If-None-Match: "other", W/`+old)
	current := f.ann.do(204, "PUT", url, event("a", 3), "If-Match: "+old).Header().Get("ETag")
	f.ann.do(412, "PUT", url, event("a", 4), "If-Match: "+old)
	f.ann.do(412, "GET", url, "", "If-Match: "+old)
	f.ann.do(412, "DELETE", url, "", "If-Match: "+old)
	f.ann.do(200, "GET", url, "", "If-None-Match: "+old).has("DTSTART:20270303")
	f.ann.do(204, "DELETE", url, "", "If-Match: "+current)
	f.ann.do(404, "GET", url, "")
	f.ann.do(404, "DELETE", url, "")
}

func TestRefusedObjects(t *testing.T) {
	f := newFixture(t)
	const url = annsCalendar + "b.ics"
	f.ann.put(annsCalendar+"a.ics", event("a", 1))
	f.ann.do(409, "PUT", url, event("a", 2)).violates("C:no-uid-conflict").
		has(annsCalendar + "a.ics")
	f.ann.do(403, "PUT", url, "text").violates("C:valid-calendar-data")
	f.ann.do(403, "PUT", url, calendarOf("VTODO", "b")).violates("C:supported-calendar-component")
	f.ann.do(403, "PUT", url, event("b", 1, "X-A:"+strings.Repeat("a", collection.MaxObjectSize))).
		violates("C:max-resource-size")
	f.ann.do(403, "PUT", annsBook+"b.vcf", "text").violates("CR:valid-address-data")
	f.ann.do(409, "PUT", annsHome+"absent/b.ics", event("b", 1))
	f.ann.do(405, "PUT", annsCalendar, event("b", 1))
	f.ann.propfind(annsCalendar, 1).lists("calendar", "a.ics")
}

func TestMoveAndCopy(t *testing.T) {
	f := newFixture(t)
	const here, there = annsCalendar + "a.ics", annsHome + "work/a.ics"
	f.ann.do(201, "MKCALENDAR", annsHome+"work/", "")
	f.ann.put(here, event("a", 1))
	f.ann.do(400, "MOVE", here, "")
	f.ann.do(404, "MOVE", here, "", "Destination: "+bobsHome+"calendar/a.ics")
	f.ann.do(201, "COPY", here, "", "Destination: https://mail.example.org"+there)
	f.ann.do(204, "PUT", here, event("a", 2))
	f.ann.do(412, "MOVE", here, "", "Destination: "+there, "Overwrite: F")
	f.ann.do(204, "MOVE", here, "", "Destination: "+there)
	f.ann.do(404, "GET", here, "")
	f.ann.do(200, "GET", there, "").has("DTSTART:20270302")
}

func TestCardInTheVersionAskedFor(t *testing.T) {
	f := newFixture(t)
	const url = annsBook + "a.vcf"
	f.ann.put(url, card("a", "FN:Zoe", "N:;Zoe;;;", "TEL:123"))
	f.ann.do(200, "GET", url, "").has("VERSION:3.0").hasField("Vary", "Accept")
	f.ann.do(200, "GET", url, "", "Accept: text/vcard; version=4.0").has("VERSION:4.0", "FN:Zoe")
	multiget := func(status int, data string) reply {
		return f.ann.report(status, annsBook, "CR:addressbook-multiget",
			"<D:prop>"+data+"</D:prop><D:href>"+url+"</D:href>")
	}
	multiget(207, `<CR:address-data><CR:prop name="FN"/></CR:address-data>`).
		has("FN:Zoe").lacks("TEL")
	multiget(403, `<CR:address-data version="2.1"/>`).violates("CR:supported-address-data")
}
