package web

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

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

const agendaWeek = "/calendar?view=week&date=2041-03-13"

// agenda is Ann's browser in Berlin, and the devices of her and Bob.
type agenda struct {
	*browser.Browser
	node *harness.Node
	far  *harness.Sink
}

func newAgenda(t *testing.T) agenda {
	w := harness.NewWorld(t)
	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t),
		Flags: append(w.Flags(domain), "--egress-allow", "127.0.0.1")}
	n.Listen["https"] = freeport.Addr(t)
	n.Command(password, "setup", "ann@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "bob@"+domain, "--password-stdin")
	a := agenda{browser.New(t, n), n, w.Sink("far.example")}
	a.URL = "http://" + n.At("http")
	a.check(chromedp.Call(a.Ctx, emulation.SetTimezoneOverride,
		emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Berlin"}))
	a.Open("/calendar")
	a.Do("a desk", chromedp.EmulateViewport(1280, 844))
	a.Until(`document.cookie.includes("Berlin")`)
	a.LogIn("ann@"+domain, password)
	a.Text("New event")
	return a
}

func (a agenda) check(_ any, err error) {
	a.T.Helper()
	if err != nil {
		a.T.Fatal(err)
	}
}

func (a agenda) file(name string, data []byte) string {
	path := filepath.Join(a.T.TempDir(), name)
	a.check(nil, os.WriteFile(path, data, 0o600))
	return path
}

func (a agenda) fixture(name string) string {
	data, err := os.ReadFile("testdata/agenda/" + name)
	a.check(nil, err)
	return strings.ReplaceAll(string(data), "@@", "@"+domain)
}

func (a agenda) load(subject, who, name string) {
	a.node.Command("", subject, "import", who+"@"+domain, a.file(name, []byte(a.fixture(name))))
}

// synced waits until a device gets some texts from a collection, and none of those behind "!".
func (a agenda) synced(who, slug string, texts ...string) {
	a.T.Helper()
	home, query := "calendars", `<calendar-query xmlns="urn:ietf:params:xml:ns:caldav"
		xmlns:D="DAV:"><D:prop><calendar-data/></D:prop>
		<filter><comp-filter name="VCALENDAR"/></filter></calendar-query>`
	if slug == "contacts" {
		home, query = "addressbooks", `<addressbook-query xmlns="urn:ietf:params:xml:ns:carddav"
		xmlns:D="DAV:"><D:prop><address-data/></D:prop><filter/></addressbook-query>`
	}
	var got harness.DAVAnswer
	defer func() {
		if a.T.Failed() {
			a.T.Logf("%d %.6000s", got.Status, got.Body)
		}
	}()
	for _, text := range texts {
		a.node.Wait(text, func() bool {
			got = davAt(a.node, who+"@"+domain, "REPORT",
				fmt.Sprintf("/dav/%s/%s@%s/%s/", home, who, domain, slug), query, "Depth: 1")
			got.Body = strings.NewReplacer("&#13;", "", "&#xD;", "", "\r", "").Replace(got.Body)
			wanted, absent := strings.CutPrefix(text, "!")
			return got.Status == http.StatusMultiStatus &&
				strings.Contains(strings.ReplaceAll(got.Body, "\n ", ""), wanted) != absent
		})
	}
}

// click goes to another page without script, after filling in names and values.
func (a agenda) click(selector string, fields ...string) {
	a.T.Helper()
	for i := 0; i < len(fields); i += 2 {
		a.run(fmt.Sprintf(`document.querySelector("[name=%s]").value = %q`, fields[i], fields[i+1]))
	}
	a.Turn(selector, chromedp.Evaluate[chromedp.Void](
		fmt.Sprintf(`document.querySelector(%q).click()`, selector)))
}

func (a agenda) run(script string) {
	a.T.Helper()
	a.Do(script, chromedp.Evaluate[chromedp.Void](script))
}

func (a agenda) has(selector string) {
	a.T.Helper()
	a.Until(fmt.Sprintf(`!!document.querySelector(%q) && !document.querySelector(".loading")`,
		selector))
}

// locate returns the middle of an element, and the size of a day and of an hour.
func (a agenda) locate(selector string) (at struct{ X, Y, Day, Hour float64 }) {
	a.T.Helper()
	a.has(selector)
	text, err := chromedp.Run(a.Ctx, chromedp.Evaluate[string](fmt.Sprintf(`{
		const box = (s) => document.querySelector(s)?.getBoundingClientRect(), e = box(%q);
		JSON.stringify({X: e.x + e.width / 2, Y: e.y + e.height / 2 + 1,
			Day: box(".ground").width, Hour: box(".column")?.height / 24})}`, selector)))
	a.check(nil, err)
	a.check(nil, json.Unmarshal([]byte(text), &at))
	return at
}

// touch holds an event with a finger until it lifts, and takes it some hours further.
func (a agenda) touch(selector string, hours float64) {
	a.T.Helper()
	at := a.locate(selector)
	for i, e := range []input.DispatchTouchEventParams{
		{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: at.X, Y: at.Y}}},
		{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: at.X, Y: at.Y + hours*at.Hour}}},
		{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
	} {
		a.check(chromedp.Call(a.Ctx, input.DispatchTouchEvent, e))
		if i == 0 {
			a.has(".lifted")
		}
	}
}

// drag takes an element some days and hours further, with the mouse.
func (a agenda) drag(selector string, days, hours float64) {
	a.T.Helper()
	at := a.locate(selector)
	for i, e := range []input.DispatchMouseEventParams{
		{Type: "mousePressed"}, {Type: "mouseMoved"}, {Type: "mouseReleased"},
	} {
		e.X, e.Y, e.Button, e.ClickCount = at.X, at.Y, "left", 1
		if i > 0 {
			e.X, e.Y = at.X+days*at.Day, at.Y+hours*at.Hour
		}
		a.check(chromedp.Call(a.Ctx, input.DispatchMouseEvent, e))
	}
}

// shifted presses keys while Shift is held, and with stretch Ctrl.
func (a agenda) shifted(stretch bool, keys ...string) {
	for _, key := range keys {
		e := input.DispatchKeyEventParams{Type: "keyDown", Key: key, Modifiers: 8}
		if stretch {
			e.Modifiers |= 2
		}
		a.check(chromedp.Call(a.Ctx, input.DispatchKeyEvent, e))
	}
	a.check(chromedp.Call(a.Ctx, input.DispatchKeyEvent,
		input.DispatchKeyEventParams{Type: "keyUp", Key: "Shift"}))
}

func TestAgendaByMouseAndKeyboard(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.Open(agendaWeek)
	a.load("calendar", "ann", "week.ics") // it appears by itself
	a.has("[title^=Water]")
	a.drag(`[title^=Dentist]`, 1, 1.5)
	a.has(`[title="Dentist, Wed, 13 Mar 2041, 15:30–16:30"]`)
	a.drag(`[title^=Dentist] .grip`, 0, .5)
	a.has(`[title$="15:30–17:00"]`)
	a.synced("ann", "calendar", "DTSTART;TZID=America/New_York:20410313T103000",
		"DTEND;TZID=America/New_York:20410313T120000", "X-PHONE;KEEP=1:mine", "X-WR-ALARMUID:a1")
	a.Follow("Undo")
	a.has(`[title$="15:30–16:30"]`)

	a.run(`document.querySelector("[title^='Stand-up, Mon']").focus()`)
	a.shifted(false, "ArrowDown", "ArrowDown")
	a.has(`:focus[title$="09:30–10:00"]`)
	a.shifted(true, "ArrowDown")
	a.has(`:focus[title$="09:30–10:15"]`)
	a.has(`[title="Stand-up, Tue, 12 Mar 2041, 09:00–09:30"]`)
	a.Key(kb.Enter)
	a.has("#subject:focus")
	a.Key(kb.Escape)
	a.has(`:focus[title$="09:30–10:15"]`)

	a.drag(`.column[data-day="2041-03-17"]`, 0, 1.75)
	a.has("[name=title]:focus")
	a.Key("Walk" + kb.Enter)
	a.has(`[title="Walk, Sun, 17 Mar 2041, 12:00–14:00"]`)

	a.load("calendar", "bob", "week.ics")
	a.shifted(false, "q") // without the character that key would type as well
	a.Key("Lunch 12 March 2041 12:30" + kb.Enter)
	a.has("[name=title]:focus")
	a.Do("a guest", chromedp.SendKeys("[name=guests]", "bob@"+domain))
	a.Text("14:00–15:00") // he is still at the dentist's
	a.has("#known option")
	a.Do("save", browser.Click("#save"))
	a.has(`[title="Lunch, Tue, 12 Mar 2041, 12:30–13:30"]`)
	a.synced("bob", "calendar", "DTSTART;TZID=Europe/Berlin:20410312T123000")

	a.touch(`[title^=Therapy]`, -1)
	a.has(`[title="Therapy, Fri, 15 Mar 2041, 15:00–16:00"]`)

	a.Key("m")
	a.drag(`.view-month [title^=Trip]`, -2, 0)
	a.has(`[title^="Trip to Lisbon, Wed, 20"]`)
	a.drag(`[title^=Trip] .grip`, 1, 0)
	a.synced("ann", "calendar", "DTSTART;VALUE=DATE:20410320", "DTEND;VALUE=DATE:20410324")

	a.Open("/contacts/edit")
	a.Do("a name", chromedp.SendKeys("[name=name-0-1]", "Zoe"))
	a.choosePhoto(1024)
	a.has("#save:enabled")
	a.Do("save", browser.Click("#save"))
	a.Until(`document.querySelector("header img.face").naturalWidth === 512`)
	a.run(`document.querySelector("button[name=etag]").click()`)
	a.Text("“Zoe” was deleted")
	a.Follow("Undo")
	a.Until(`document.querySelector("header img.face")?.naturalWidth === 512`)

	a.Follow("Edit")
	a.Asked() // forgets earlier questions
	a.Do("a last name", chromedp.SendKeys("[name=name-0-0]", "Berg"), browser.Click(".people .person"))
	a.node.Wait("the question whether to leave the editor", func() bool { return a.Asked() != nil })
	a.Until(`document.querySelector("[name=name-0-0]")?.value === "Berg"`)
}

func (a agenda) choosePhoto(side int) {
	var photo bytes.Buffer
	a.check(nil, png.Encode(&photo, image.NewGray(image.Rect(0, 0, side, side))))
	path := a.file("photo.png", photo.Bytes())
	a.Do("a photo", chromedp.SetUploadFiles("[name=photo]", []string{path}))
}

func TestAgendaWithoutScript(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.WithoutScript()
	a.Open("/calendar/settings")
	a.click(".rows a")
	a.Do("a file", chromedp.SetUploadFiles("[name=file]",
		[]string{a.file("week.ics", []byte(a.fixture("week.ics")))}))
	a.click("#import")
	a.Text("0 skipped")
	a.editEvents()
	a.answerInvitation()
	a.keepTasks()
	a.keepContacts()
	a.shareCalendars()
}

func (a agenda) editEvents() {
	a.Open(agendaWeek)
	a.click("[title^=Dentist]")
	a.click("#edit")
	a.click("#save", "title", "Teeth <b>", "end-time", "08:00")
	a.Text("The end is before the start")
	a.click("#save", "end-time", "15:00")
	a.synced("ann", "calendar", "SUMMARY:Teeth", "X-PHONE;KEEP=1:mine", "X-WR-ALARMUID:a1",
		"DURATION:PT60M", `LOCATION;LANGUAGE=en:Quay 1\nBerlin`)

	a.click(`[title^="Teeth <b>"]`)
	a.click("#edit")
	a.load("calendar", "ann", "week.ics") // a device is quicker
	a.click("#save", "title", "Lost")
	a.Text("changed elsewhere")
	a.synced("ann", "calendar", "SUMMARY:Dentist", "!SUMMARY:Lost")
	a.click("#save", "title", "Dentist")

	a.Open(agendaWeek)
	a.click(`[title^="Stand-up, Thu"]`)
	a.click("#edit")
	a.click("[value=check]", "guests", "eve@far.example, bob@"+domain, "scope", "following",
		"title", "Sit-down", "remind-0", "30", "remind-0-by", "mail")
	a.Text("Availability unknown")
	a.Text("Free all day")
	a.click("#save")
	a.has(`[title^="Stand-up, Wed"]`)
	a.mailed("method=REQUEST")
	a.click(`[title^="Sit-down, Fri"]`)
	a.click("#delete [value=one]")
	a.synced("ann", "calendar", "EXDATE;TZID=Europe/Berlin:20410315T090000", "ACTION:EMAIL",
		"TRIGGER:-PT30M")
	a.click("[value=Sunday]")
	a.has(`.scale + [data-day="2041-03-10"]`)
	a.Open("/calendar?view=list&date=2041-01-01&q=quay")
	a.Text("Dentist")
	a.Absent("Stand-up")
}

func (a agenda) mailed(text string) {
	a.T.Helper()
	a.node.Wait(text, func() bool { return strings.Contains(fmt.Sprint(a.far.Got()), text) })
}

func (a agenda) answerInvitation() {
	a.node.Put("ann", "INBOX", 0, a.fixture("invitation.eml"))
	read := func() {
		a.Open("/mail")
		a.Follow("Harvest")
		a.has("[value=accepted]")
	}
	read()
	a.click("[value=tentative]")
	a.click(`[action="/mail/invitation/undo"] button`)
	a.Text("Answer withdrawn")
	a.synced("ann", "calendar", "!UID:harvest")
	read()
	a.click("[value=accepted]")
	a.Text("You accepted.")
	a.mailed("Subject: Accepted")
	if strings.Contains(fmt.Sprint(a.far.Got()), "TENTATIVE") {
		a.T.Error("an answer that was undone has left")
	}
	a.click(`[href^="/calendar/event"]`)
	a.has("[value=ACCEPTED][aria-pressed=true]")
	a.click("[value=DECLINED]")
	a.mailed("Subject: Declined")
	a.synced("ann", "calendar", "PARTSTAT=DECLINED")
	read()
	a.Text("You declined.")
	a.click(`[href^="/calendar/event"]`)
	a.click("#delete button")
	read()
	a.Absent("You accepted.")
}

func (a agenda) keepTasks() {
	a.Open("/calendar?view=tasks")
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
	a.load("addressbook", "ann", "book.vcf")
	a.Open("/contacts/duplicates")
	a.click(".card button")
	a.Text("No duplicates")
	a.synced("ann", "contacts", "!UID:short", "MEMBER:urn:uuid:long", "!urn:uuid:short",
		"item2.TEL:030 7654321", "item2.X-ABLABEL:Boat", "item1.X-ABLABEL:Studio")

	a.click(".groups button", "title", "Friends")
	a.Open("/contacts?q=muller")
	a.click(".people .person")
	a.click("#edit")
	a.click("#save", "name-0-0", "Meier", "birthday-0-0", "soon")
	a.Text("A date looks like")
	a.choosePhoto(7)
	a.run(`document.querySelectorAll("[name=member]").forEach(box => box.click())`)
	a.click("#save", "birthday-0-0", "--04-23", "email-1-0", "zoe@home.example")
	a.Until(`document.querySelector("header img.face").naturalWidth === 7`)
	a.Until(`document.querySelector("header .tag").textContent === "Friends"`)
	a.synced("ann", "contacts", "FN:Zoë Meier", "X-PET:Otter", "1604-04-23", "PHOTO;ENCODING=b",
		"EMAIL;TYPE=INTERNET,WORK,pref:zoe@work.example", "EMAIL:zoe@home.example", "!eve@far")

	a.Open("/contacts/suggested")
	a.click(`[aria-label="Add eve@far.example"]`)
	a.Text("No suggestions")
	a.Open("/mail/contacts")
	a.Text("Eve Farmer")
	a.Open("/contacts/edit")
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
	a.Open("/calendar/settings")
	a.click("[value=events]", "name", "Work")
	a.Open(agendaWeek)
	a.click("[title^=Design]")
	a.click("#edit")
	a.run(`document.querySelector("[name=into]").selectedIndex = 1`)
	a.click("#save")
	a.has(".color-purple[title^=Design]")
	a.Open("/calendar/settings")
	a.click("[value=subscribe]", "feed", feeds.URL+"/club.ics")
	a.run(`document.querySelector(".palette .color-red").click()`)
	a.click(".saves .savebar .primary, body:not(.saves) [data-save] .primary")
	a.Open(agendaWeek)
	a.has(".color-red[title^=Rehearsal]:not([data-etag])")
	a.click(".shown [title=Choir]")
	a.Absent("Rehearsal")
	a.click("[title^=Dentist]")
	event, err := chromedp.Run(a.Ctx, chromedp.Evaluate[string]("location.search"))
	a.check(nil, err)

	become := func(who, path string) {
		a.click(`[action="/logout"] button`)
		a.LogIn(who+"@"+domain, password)
		a.has(`[action="/logout"]`)
		a.Open(path)
	}
	become("bob", "/calendar/event"+event)
	a.Absent("Dentist")
	become("ann", "/calendar/settings")
	a.click(".rows a")
	a.click("[value=share]", "with", "bob@"+domain)
	a.click("[value=publish]")
	_, link, _ := strings.Cut(a.TextOf("#link"), a.node.At("http"))
	if got := davAt(a.node, "", "GET", link, ""); !strings.Contains(got.Body, "Dentist") {
		a.T.Errorf("the link %q gives %d %s", link, got.Status, got.Body)
	}
	become("bob", "/calendar/event"+event)
	a.Text("Quay 1")
	a.has("[title^=Busy]")
	a.Absent("Therapy")
	a.has("main:not(:has(#edit))")
	a.Open("/calendar/settings")
	a.click("[value=pull]", "url", a.URL+"/dav/", "user", "ann@"+domain, "password", password)
	a.synced("bob", "calendar", "X-PHONE;KEEP=1:mine")
}

// The pages that need events and cards; TestBrowserPages has the empty ones.
func TestAgendaIsAccessible(t *testing.T) {
	t.Parallel()
	script, a := browser.Checker(t), newAgenda(t)
	feeds := httptest.NewServer(http.FileServer(http.Dir("testdata/agenda")))
	defer feeds.Close()
	a.load("calendar", "ann", "week.ics")
	a.load("addressbook", "ann", "book.vcf")
	a.node.Command("", "calendar", "subscribe", "ann@"+domain, "Choir", feeds.URL+"/club.ics")
	for _, step := range [][3]string{
		{"week", agendaWeek, ".hours"}, {"event", "[title^=Design]", "#edit"},
		{"editor", "#edit", "#editor"}, {"month", "#view-month", ".weekdays"},
		{"list", "#view-list", ".agenda"}, {"tasks", "#view-tasks", ".tasks"},
		{"duplicates", "/contacts/duplicates", ".card"},
		{"card", ".people li:last-child a", "#edit"}, {"card-editor", "#edit", "#save"},
		{"", "/calendar/settings", ".rows"}, {"settings", ".rows a", ".palette"},
	} {
		if step[1][0] == '/' {
			a.Open(step[1])
		} else {
			a.run(fmt.Sprintf("document.querySelector(%q).click()", step[1]))
		}
		a.has(step[2])
		if step[0] != "" {
			a.Until(`document.readyState === "complete"`)
			a.Accessible(script, "agenda-"+step[0])
		}
	}
}
