package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const agendaWeek = "/calendar?view=week&date=2041-03-13"

// agenda is Ann's browser in Berlin, and the devices of her and Bob.
type agenda struct {
	*browser
	node *node
	far  *sink
}

func newAgenda(t *testing.T) agenda {
	w := newWorld(t)
	n := &node{t: t, data: t.TempDir(), listen: usualListeners(t),
		flags: append(w.flags(domain), "--egress-allow", "127.0.0.1")}
	n.listen["https"] = free(t)
	n.command(password, "setup", "ann@"+domain, "--password-stdin", "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.command(password, "account", "add", "bob@"+domain, "--password-stdin")
	a := agenda{newBrowser(t, n), n, w.sink("far.example")}
	a.url = "http://" + n.at("http")
	a.check(chromedp.Call(a.ctx, emulation.SetTimezoneOverride,
		emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Berlin"}))
	a.open("/calendar")
	a.do("a desk", chromedp.EmulateViewport(1280, 844))
	a.until(`document.cookie.includes("Berlin")`)
	a.logIn("ann@"+domain, password)
	a.text("New event")
	return a
}

func (a agenda) check(_ any, err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a agenda) file(name string, data []byte) string {
	path := filepath.Join(a.t.TempDir(), name)
	a.check(nil, os.WriteFile(path, data, 0o600))
	return path
}

func (a agenda) fixture(name string) string {
	data, err := os.ReadFile("testdata/agenda/" + name)
	a.check(nil, err)
	return strings.ReplaceAll(string(data), "@@", "@"+domain)
}

func (a agenda) load(subject, who, name string) {
	a.node.command("", subject, "import", who+"@"+domain, a.file(name, []byte(a.fixture(name))))
}

// synced waits until a device gets some texts from a collection, and none of those behind "!".
func (a agenda) synced(who, slug string, texts ...string) {
	a.t.Helper()
	home, query := "calendars", `<calendar-query xmlns="urn:ietf:params:xml:ns:caldav"
		xmlns:D="DAV:"><D:prop><calendar-data/></D:prop>
		<filter><comp-filter name="VCALENDAR"/></filter></calendar-query>`
	if slug == "contacts" {
		home, query = "addressbooks", `<addressbook-query xmlns="urn:ietf:params:xml:ns:carddav"
		xmlns:D="DAV:"><D:prop><address-data/></D:prop><filter/></addressbook-query>`
	}
	var got davAnswer
	defer func() {
		if a.t.Failed() {
			a.t.Logf("%d %.6000s", got.status, got.body)
		}
	}()
	for _, text := range texts {
		a.node.wait(text, func() bool {
			got = davAt(a.node, who+"@"+domain, "REPORT",
				fmt.Sprintf("/dav/%s/%s@%s/%s/", home, who, domain, slug), query, "Depth: 1")
			got.body = strings.NewReplacer("&#13;", "", "&#xD;", "", "\r", "").Replace(got.body)
			wanted, absent := strings.CutPrefix(text, "!")
			return got.status == http.StatusMultiStatus &&
				strings.Contains(strings.ReplaceAll(got.body, "\n ", ""), wanted) != absent
		})
	}
}

// click goes to another page without script, after filling in names and values.
func (a agenda) click(selector string, fields ...string) {
	a.t.Helper()
	for i := 0; i < len(fields); i += 2 {
		a.run(fmt.Sprintf(`document.querySelector("[name=%s]").value = %q`, fields[i], fields[i+1]))
	}
	a.turn(selector, chromedp.Evaluate[chromedp.Void](
		fmt.Sprintf(`document.querySelector(%q).click()`, selector)))
}

func (a agenda) run(script string) {
	a.t.Helper()
	a.do(script, chromedp.Evaluate[chromedp.Void](script))
}

func (a agenda) has(selector string) {
	a.t.Helper()
	a.until(fmt.Sprintf(`!!document.querySelector(%q) && !document.querySelector(".loading")`,
		selector))
}

// locate returns the middle of an element, and the size of a day and of an hour.
func (a agenda) locate(selector string) (at struct{ X, Y, Day, Hour float64 }) {
	a.t.Helper()
	a.has(selector)
	text, err := chromedp.Run(a.ctx, chromedp.Evaluate[string](fmt.Sprintf(`{
		const box = (s) => document.querySelector(s)?.getBoundingClientRect(), e = box(%q);
		JSON.stringify({X: e.x + e.width / 2, Y: e.y + e.height / 2 + 1,
			Day: box(".ground").width, Hour: box(".column")?.height / 24})}`, selector)))
	a.check(nil, err)
	a.check(nil, json.Unmarshal([]byte(text), &at))
	return at
}

// touch holds an event with a finger until it lifts, and takes it some hours further.
func (a agenda) touch(selector string, hours float64) {
	a.t.Helper()
	at := a.locate(selector)
	for i, e := range []input.DispatchTouchEventParams{
		{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: at.X, Y: at.Y}}},
		{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: at.X, Y: at.Y + hours*at.Hour}}},
		{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
	} {
		if a.check(chromedp.Call(a.ctx, input.DispatchTouchEvent, e)); i == 0 {
			a.has(".lifted")
		}
	}
}

// drag takes an element some days and hours further, with the mouse.
func (a agenda) drag(selector string, days, hours float64) {
	a.t.Helper()
	at := a.locate(selector)
	for i, e := range []input.DispatchMouseEventParams{
		{Type: "mousePressed"}, {Type: "mouseMoved"}, {Type: "mouseReleased"},
	} {
		if e.X, e.Y, e.Button, e.ClickCount = at.X, at.Y, "left", 1; i > 0 {
			e.X, e.Y = at.X+days*at.Day, at.Y+hours*at.Hour
		}
		a.check(chromedp.Call(a.ctx, input.DispatchMouseEvent, e))
	}
}

// shifted presses keys while Shift is held, and with stretch Ctrl.
func (a agenda) shifted(stretch bool, keys ...string) {
	for _, key := range keys {
		e := input.DispatchKeyEventParams{Type: "keyDown", Key: key, Modifiers: 8}
		if stretch {
			e.Modifiers |= 2
		}
		a.check(chromedp.Call(a.ctx, input.DispatchKeyEvent, e))
	}
	a.check(chromedp.Call(a.ctx, input.DispatchKeyEvent,
		input.DispatchKeyEventParams{Type: "keyUp", Key: "Shift"}))
}

func TestAgendaByMouseAndKeyboard(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.open(agendaWeek)
	a.load("calendar", "ann", "week.ics") // it appears by itself
	a.has("[title^=Water]")
	a.drag(`[title^=Dentist]`, 1, 1.5)
	a.has(`[title="Dentist, Wed, 13 Mar 2041, 15:30–16:30"]`)
	a.drag(`[title^=Dentist] .grip`, 0, .5)
	a.has(`[title$="15:30–17:00"]`)
	a.synced("ann", "calendar", "DTSTART;TZID=America/New_York:20410313T103000",
		"DTEND;TZID=America/New_York:20410313T120000", "X-PHONE;KEEP=1:mine", "X-WR-ALARMUID:a1")
	a.follow("Undo")
	a.has(`[title$="15:30–16:30"]`)

	a.run(`document.querySelector("[title^='Stand-up, Mon']").focus()`)
	a.shifted(false, "ArrowDown", "ArrowDown")
	a.has(`:focus[title$="09:30–10:00"]`)
	a.shifted(true, "ArrowDown")
	a.has(`:focus[title$="09:30–10:15"]`)
	a.has(`[title="Stand-up, Tue, 12 Mar 2041, 09:00–09:30"]`)
	a.key(kb.Enter)
	a.has("#subject:focus")
	a.key(kb.Escape)
	a.has(`:focus[title$="09:30–10:15"]`)

	a.drag(`.column[data-day="2041-03-17"]`, 0, 1.75)
	a.has("[name=title]:focus")
	a.key("Walk" + kb.Enter)
	a.has(`[title="Walk, Sun, 17 Mar 2041, 12:00–14:00"]`)

	a.load("calendar", "bob", "week.ics")
	a.shifted(false, "q") // without the character that key would type as well
	a.key("Lunch 12 March 2041 12:30" + kb.Enter)
	a.has("[name=title]:focus")
	a.do("a guest", chromedp.SendKeys("[name=guests]", "bob@"+domain))
	a.text("14:00–15:00") // he is still at the dentist's
	a.has("#known option")
	a.do("save", chromedp.Click("#save"))
	a.has(`[title="Lunch, Tue, 12 Mar 2041, 12:30–13:30"]`)
	a.synced("bob", "calendar", "DTSTART;TZID=Europe/Berlin:20410312T123000")

	a.touch(`[title^=Therapy]`, -1)
	a.has(`[title="Therapy, Fri, 15 Mar 2041, 15:00–16:00"]`)

	a.key("m")
	a.drag(`.view-month [title^=Trip]`, -2, 0)
	a.has(`[title^="Trip to Lisbon, Wed, 20"]`)
	a.drag(`[title^=Trip] .grip`, 1, 0)
	a.synced("ann", "calendar", "DTSTART;VALUE=DATE:20410320", "DTEND;VALUE=DATE:20410324")

	a.open("/contacts/edit")
	a.do("a name", chromedp.SendKeys("[name=name-0-1]", "Zoe"))
	a.choosePhoto(1024)
	a.has("#save:enabled")
	a.do("save", chromedp.Click("#save"))
	a.until(`document.querySelector("header img.face").naturalWidth === 512`)
}

func (a agenda) choosePhoto(side int) {
	var photo bytes.Buffer
	a.check(nil, png.Encode(&photo, image.NewGray(image.Rect(0, 0, side, side))))
	path := a.file("photo.png", photo.Bytes())
	a.do("a photo", chromedp.SetUploadFiles("[name=photo]", []string{path}))
}

func TestAgendaWithoutScript(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.withoutScript()
	a.open("/calendar/settings")
	a.click(".rows a")
	a.do("a file", chromedp.SetUploadFiles("[name=file]",
		[]string{a.file("week.ics", []byte(a.fixture("week.ics")))}))
	a.click("#import")
	a.text("0 skipped")
	a.editEvents()
	a.answerInvitation()
	a.keepTasks()
	a.keepContacts()
	a.shareCalendars()
}

func (a agenda) editEvents() {
	a.open(agendaWeek)
	a.click("[title^=Dentist]")
	a.click("#edit")
	a.click("#save", "title", "Teeth <b>", "end-time", "08:00")
	a.text("The end is before the start")
	a.click("#save", "end-time", "15:00")
	a.synced("ann", "calendar", "SUMMARY:Teeth", "X-PHONE;KEEP=1:mine", "X-WR-ALARMUID:a1",
		"DURATION:PT60M", `LOCATION;LANGUAGE=en:Quay 1\nBerlin`)

	a.click(`[title^="Teeth <b>"]`)
	a.click("#edit")
	a.load("calendar", "ann", "week.ics") // a device is quicker
	a.click("#save", "title", "Lost")
	a.text("changed elsewhere")
	a.click("#save")
	a.synced("ann", "calendar", "SUMMARY:Dentist", "!SUMMARY:Lost")

	a.open(agendaWeek)
	a.click(`[title^="Stand-up, Thu"]`)
	a.click("#edit")
	a.click("[value=check]", "guests", "eve@far.example, bob@"+domain, "scope", "following",
		"title", "Sit-down", "remind-0", "30", "remind-0-by", "mail")
	a.text("Availability unknown")
	a.text("Free all day")
	a.click("#save")
	a.has(`[title^="Stand-up, Wed"]`)
	a.mailed("method=REQUEST")
	a.click(`[title^="Sit-down, Fri"]`)
	a.click("#delete [value=one]")
	a.synced("ann", "calendar", "EXDATE;TZID=Europe/Berlin:20410315T090000", "ACTION:EMAIL",
		"TRIGGER:-PT30M")
	a.click("[value=Sunday]")
	a.has(`.scale + [data-day="2041-03-10"]`)
	a.open("/calendar?view=list&date=2041-01-01&q=quay")
	a.text("Dentist")
	a.absent("Stand-up")
}

func (a agenda) mailed(text string) {
	a.t.Helper()
	a.node.wait(text, func() bool { return strings.Contains(fmt.Sprint(a.far.got()), text) })
}

func (a agenda) answerInvitation() {
	a.node.put("ann", "INBOX", 0, a.fixture("invitation.eml"))
	read := func() {
		a.open("/mail")
		a.follow("Harvest")
		a.has("[value=accepted]")
	}
	read()
	a.click("[value=tentative]")
	a.click(`[action="/mail/invitation/undo"] button`)
	a.text("Answer withdrawn")
	a.synced("ann", "calendar", "!UID:harvest")
	read()
	a.click("[value=accepted]")
	a.text("You accepted.")
	a.mailed("Subject: Accepted")
	if strings.Contains(fmt.Sprint(a.far.got()), "TENTATIVE") {
		a.t.Error("an answer that was undone has left")
	}
	a.click(`[href^="/calendar/event"]`)
	a.has("[value=ACCEPTED][aria-pressed=true]")
	a.click("[value=DECLINED]")
	a.mailed("Subject: Declined")
	a.synced("ann", "calendar", "PARTSTAT=DECLINED")
	read()
	a.text("You declined.")
	a.click(`[href^="/calendar/event"]`)
	a.click("#delete button")
	read()
	a.absent("You accepted.")
}

func (a agenda) keepTasks() {
	a.open("/calendar?view=tasks")
	a.run(`document.querySelector(".add input").value = "Pay the rent on 2041-04-01"`)
	a.click("[value=add]")
	a.click(`[aria-label$="the plants"]`)
	a.synced("ann", "tasks", "DUE;VALUE=DATE:20410401", "DUE;VALUE=DATE:20410318", "!COMPLETED")
	a.click(`[aria-label$="Pay the rent"]`)
	a.click(".tasks .line")
	a.click("#save", "notes", "The fern too")
	a.synced("ann", "tasks", "STATUS:COMPLETED", "DESCRIPTION:The fern too")
}

func (a agenda) keepContacts() {
	a.load("contact", "ann", "book.vcf")
	a.open("/contacts/duplicates")
	a.click(".card button")
	a.text("No duplicates")
	a.synced("ann", "contacts", "!UID:short", "MEMBER:urn:uuid:long", "!urn:uuid:short",
		"item2.TEL:030 7654321", "item2.X-ABLABEL:Boat", "item1.X-ABLABEL:Studio")

	a.click(".groups button", "title", "Friends")
	a.open("/contacts?q=muller")
	a.click(".people .person")
	a.click("#edit")
	a.click("#save", "name-0-0", "Meier", "birthday-0-0", "soon")
	a.text("A date looks like")
	a.choosePhoto(7)
	a.run(`document.querySelectorAll("[name=member]").forEach(box => box.click())`)
	a.click("#save", "birthday-0-0", "--04-23", "email-1-0", "zoe@home.example")
	a.until(`document.querySelector("header img.face").naturalWidth === 7`)
	a.until(`document.querySelector("header .tag").textContent === "Friends"`)
	a.synced("ann", "contacts", "FN:Zoë Meier", "X-PET:Otter", "1604-04-23", "PHOTO;ENCODING=b",
		"EMAIL;TYPE=INTERNET,WORK,pref:zoe@work.example", "EMAIL:zoe@home.example", "!eve@far")

	a.open("/contacts/suggested")
	a.click(`[aria-label="Add eve@far.example"]`)
	a.text("No suggestions")
	a.open("/mail/contacts")
	a.text("Eve Farmer")
	a.open("/contacts/edit")
	a.click("#save", "company-0-0", "Plumbers")
	a.synced("ann", "contacts", "FN:Plumbers")
	a.click("button[name=etag]")
	a.synced("ann", "contacts", "!FN:Plumbers")
	a.click(`[href^="/contacts/settings/"]`)
	a.click("[name=version]")
	a.synced("ann", "contacts", "FN:Plumbers")
}

func (a agenda) shareCalendars() {
	feeds := httptest.NewServer(http.FileServer(http.Dir("testdata/agenda")))
	defer feeds.Close()
	a.open("/calendar/settings")
	a.click("[value=events]", "name", "Work")
	a.open(agendaWeek)
	a.click("[title^=Design]")
	a.click("#edit")
	a.run(`document.querySelector("[name=into]").selectedIndex = 1`)
	a.click("#save")
	a.has(".color-purple[title^=Design]")
	a.open("/calendar/settings")
	a.click("[value=subscribe]", "feed", feeds.URL+"/club.ics")
	a.run(`document.querySelector(".palette .color-red").click()`)
	a.click(".saves .savebar .primary, body:not(.saves) [data-save] .primary")
	a.open(agendaWeek)
	a.has(".color-red[title^=Rehearsal]:not([data-etag])")
	a.click(".shown [title=Choir]")
	a.absent("Rehearsal")
	a.click("[title^=Dentist]")
	event, err := chromedp.Run(a.ctx, chromedp.Evaluate[string]("location.search"))
	a.check(nil, err)

	become := func(who, path string) {
		a.click(`[action="/logout"] button`)
		a.logIn(who+"@"+domain, password)
		a.has(`[action="/logout"]`)
		a.open(path)
	}
	become("bob", "/calendar/event"+event)
	a.absent("Dentist")
	become("ann", "/calendar/settings")
	a.click(".rows a")
	a.click("[value=share]", "with", "bob@"+domain)
	a.click("[value=publish]")
	_, link, _ := strings.Cut(a.says("#link"), a.node.at("http"))
	if got := davAt(a.node, "", "GET", link, ""); !strings.Contains(got.body, "Dentist") {
		a.t.Errorf("the link %q gives %d %s", link, got.status, got.body)
	}
	become("bob", "/calendar/event"+event)
	a.text("Quay 1")
	a.has("[title^=Busy]")
	a.absent("Therapy")
	a.has("main:not(:has(#edit))")
	a.open("/calendar/settings")
	a.click("[value=pull]", "url", a.url+"/dav/", "user", "ann@"+domain, "password", password)
	a.synced("bob", "calendar", "X-PHONE;KEEP=1:mine")
}

// The pages that need events and cards; TestBrowserPages has the empty ones.
func TestAgendaIsAccessible(t *testing.T) {
	t.Parallel()
	script, a := checker(t), newAgenda(t)
	feeds := httptest.NewServer(http.FileServer(http.Dir("testdata/agenda")))
	defer feeds.Close()
	a.load("calendar", "ann", "week.ics")
	a.load("contact", "ann", "book.vcf")
	a.node.command("", "calendar", "subscribe", "ann@"+domain, "Choir", feeds.URL+"/club.ics")
	for _, step := range [][3]string{
		{"week", agendaWeek, ".hours"}, {"event", "[title^=Design]", "#edit"},
		{"editor", "#edit", "#editor"}, {"month", "#view-month", ".weekdays"},
		{"list", "#view-list", ".agenda"}, {"tasks", "#view-tasks", ".tasks"},
		{"duplicates", "/contacts/duplicates", ".card"},
		{"card", ".people li:last-child a", "#edit"}, {"card-editor", "#edit", "#save"},
		{"", "/calendar/settings", ".rows"}, {"settings", ".rows a", ".palette"},
	} {
		if step[1][0] == '/' {
			a.open(step[1])
		} else {
			a.run(fmt.Sprintf("document.querySelector(%q).click()", step[1]))
		}
		if a.has(step[2]); step[0] != "" {
			a.until(`document.readyState === "complete"`)
			a.accessible(script, "agenda-"+step[0])
		}
	}
}
