package collections_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
	"trivet/web"
	"trivet/web/calendar"
	"trivet/web/collections"
	"trivet/web/contacts"
	"trivet/web/internal/formtest"
)

// office has the calendar and the contacts of two colleagues.
type office struct {
	*formtest.Site
	t        *testing.T
	service  *groupware.Service
	ann, bob *formtest.Visitor
}

func newOffice(t *testing.T) *office {
	o := &office{t: t}
	o.Site = formtest.NewSite(t, func(f *storagetest.Fixture, shell *web.Shell) {
		o.service = groupware.New(groupware.Config{Store: f.Store, Logger: slog.New(slog.DiscardHandler), Now: f.Clock.Now,
			Submit: func(context.Context, groupware.Message) ([]storage.Delivery, error) { return nil, nil }})
		f.Must(collections.Mount(collections.Config{Shell: shell, Service: o.service}))
		f.Must(calendar.Mount(calendar.Config{Shell: shell, Service: o.service, Now: f.Clock.Now}))
		f.Must(contacts.Mount(contacts.Config{Shell: shell, Service: o.service, Store: f.Store}))
	})
	o.ann, o.bob = o.LogIn("ann@example.org"), o.LogIn("bob@example.org")
	return o
}

func (o *office) home(v *formtest.Visitor, kind collection.Kind) (*groupware.User, int64) {
	u := o.service.For(v.Account)
	c, err := u.Default(o.t.Context(), kind)
	o.Must(err)
	return u, c.ID
}

// put stores an object of Ann's, as a device does.
func (o *office) put(kind collection.Kind, name, text string) {
	o.t.Helper()
	u, id := o.home(o.ann, kind)
	o.Must(storagetest.ErrorOf(u.Put(o.t.Context(), id, name, []byte(strings.ReplaceAll(text, "\n", "\r\n")), groupware.Condition{})))
}

// has checks that a default collection has some texts, and none of those that begin with "!".
func (o *office) has(v *formtest.Visitor, kind collection.Kind, texts ...string) {
	o.t.Helper()
	u, id := o.home(v, kind)
	var all string
	for object, err := range u.Objects(o.t.Context(), id, groupware.Query{Data: true}) {
		o.Must(err)
		all += strings.ReplaceAll(string(object.Data), "\r\n ", "")
	}

	for _, text := range texts {
		if wanted, absent := strings.CutPrefix(text, "!"); strings.Contains(all, wanted) == absent {
			o.t.Errorf("want %q in\n%s", text, all)
		}
	}
}

const (
	events, tasks, cards = collection.Events, collection.Tasks, collection.Cards

	guests = "ORGANIZER:mailto:ann@example.org\nATTENDEE:mailto:bob@example.org\n"
	weekly = "BEGIN:VEVENT\nUID:u\nSUMMARY:Choir\nDTSTART:20300107T100000Z\nDURATION:PT1H\nRRULE:FREQ=WEEKLY;COUNT=4\n" + guests + "END:VEVENT\n"
	moved  = "BEGIN:VEVENT\nUID:u\nSUMMARY:Choir\nRECURRENCE-ID:20300114T100000Z\nDTSTART:20300115T100000Z\nDURATION:PT1H\n" + guests + "END:VEVENT\n"
)

func inCalendar(parts string) string {
	return "BEGIN:VCALENDAR\nVERSION:2.0\n" + parts + "END:VCALENDAR\n"
}

// choir opens the meeting on a day of January 2030.
func (o *office) choir(v *formtest.Visitor, day int) *formtest.Page {
	o.t.Helper()
	p := v.Open(fmt.Sprintf("/calendar?view=day&date=2030-01-%02d", day))
	_, link, _ := strings.Cut(p.Body, `href="/calendar/event`)
	link, _, _ = strings.Cut(link, `"`)
	return v.Open("/calendar/event" + link)
}

func TestAnswerConcernsTheDateThatIsShown(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	o.choir(o.bob, 7).Says("Your answer goes to ann@example.org").Click("Yes")
	o.choir(o.ann, 21).Says(">accepted<")

	stale := o.choir(o.bob, 14)
	o.choir(o.ann, 14).Click("edit").Type("start-date", "2030-01-15", "end-date", "2030-01-15").Click("save")
	stale.Click("No").Says("changed elsewhere", "15 Jan: Only this event").Click("No")
	o.choir(o.ann, 15).Says(">declined<")
	o.choir(o.bob, 21).Click("Maybe")
	o.choir(o.ann, 28).Says("!>declined<", "!>tentative<")

	o.choir(o.bob, 21).Type("scope", "all").Click("No")
	o.choir(o.ann, 28).Says(">declined<")
}

func TestFirstAnswerToAMovedDateLeavesTheSeries(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly+moved))
	o.choir(o.bob, 15).Click("No")
	o.choir(o.ann, 21).Says("!>declined<")
}

func TestEditsOfAnEventMerge(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	edit := func() *formtest.Page { return o.choir(o.ann, 7).Click("edit").Type("scope", "all") }

	first, second, third := edit().Says("Free all day", "!Busy"), edit(), edit()
	o.choir(o.bob, 7).Click("Yes")
	first.Type("place", "Hall").Click("save")
	second.Type("notes", "Bring music").Click("save")
	o.has(o.ann, events, "LOCATION:Hall", "DESCRIPTION:Bring music", "PARTSTAT=ACCEPTED:mailto:bob")

	third = third.Type("place", "Church", "title", "Rehearsal").Click("save")
	third.Says("Location is now “Hall”", `value="Church"`, `value="Rehearsal"`, "Bring music")
	o.has(o.ann, events, "!Rehearsal")
	third.Click("save")
	o.has(o.ann, events, "LOCATION:Church", "SUMMARY:Rehearsal", "Bring music")
}

func TestEventIsSavedIntoAnotherCalendarWholeOrNotAtAll(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	u, home := o.home(o.ann, events)
	other, err := u.Create(t.Context(), events, "other", nil)
	o.Must(err)
	edit := func(day int) *formtest.Page {
		return o.choir(o.ann, day).Click("edit").Type("into", fmt.Sprint(other.ID))
	}

	p, twin := edit(7), groupware.Place{Collection: other.ID, Name: "twin.ics"}
	o.Must(storagetest.ErrorOf(u.Copy(t.Context(), groupware.Place{Collection: home, Name: "a.ics"}, twin)))
	p = p.Type("scope", "all", "place", "Hall").Click("save").Says(`role="alert"`, `value="Hall"`)
	o.has(o.ann, events, "Choir", "!Hall")
	o.has(o.bob, events, "Choir", "!Hall")

	o.Must(u.Delete(t.Context(), other.ID, twin.Name, groupware.Condition{}))
	edit(21).Type("scope", "following", "title", "Band").Click("save")
	o.has(o.ann, events, "Choir", "!Band")
	p.Click("save")
	o.has(o.ann, events, "!Choir")
	o.has(o.bob, events, "Hall", "Band", "!CANCELLED")

	o.choir(o.bob, 7).Click("Yes")
	o.choir(o.ann, 7).Says("Hall", ">accepted<")
	o.choir(o.ann, 28).Says("Band")
}

func TestEditOfADeletedEventKeepsItsText(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	p := o.choir(o.ann, 7).Click("edit")
	o.choir(o.ann, 7).Click("all")
	p.Type("notes", "Long text").Click("save").Says("deleted elsewhere", "Long text").Click("save")
	o.has(o.ann, events, "Long text", "!RRULE")
}

func TestDeletionOfEventsIsUndone(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly+moved))
	for scope, notice := range map[string]string{"one": "“Choir, Mon, 21 Jan 2030”", "following": "21 Jan 2030 …”", "all": "“Choir” was deleted"} {
		p := o.choir(o.ann, 21).Says("cancellation to bob@example.org").Click(scope).Says(notice, "!/calendar/event")
		p.Click("Undo").Says("/calendar/event", "!>Undo<")
		o.has(o.ann, events, "COUNT=4", "DTSTART:20300115", "!EXDATE")
		o.choir(o.bob, 21).Says("Going?")
	}

	p := o.choir(o.bob, 21).Says("tells ann@example.org that you decline").Click("all")
	o.choir(o.ann, 21).Says(">declined<")
	p.Click("Undo")
	o.choir(o.bob, 21).Says("Going?")
}

func TestChangedEventIsNotDeletedUnseen(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	p := o.choir(o.ann, 7)
	o.choir(o.ann, 7).Click("edit").Type("place", "Hall").Click("save")
	p = p.Click("all").Says("changed elsewhere", "Hall")

	o.choir(o.bob, 14).Click("Yes") // no change of the event
	p.Click("all")
	o.has(o.ann, events, "!Choir")
	p.Click("all").Says("deleted or moved elsewhere")
}

func TestDragSaysWhoIsToldAndIsUndone(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	u, id := o.home(o.ann, events)
	stored, err := u.Object(t.Context(), id, "a.ics")
	o.Must(err)

	response, err := o.ann.Client.PostForm(o.URL+"/calendar/move?name=a.ics&at=20300114T100000Z&date=2030-01-14",
		url.Values{"etag": {stored.ETag}, "by": {"1440"}})
	o.Must(err)
	response.Body.Close()

	o.ann.Open(response.Request.URL.RequestURI()).Says("Choir, Tue, 15 Jan 2030", "Notified: bob@example.org").Click("Undo")
	o.choir(o.bob, 14).Says("Mon, 14 Jan 2030, ", "Going?")
}

func TestTasksMergeAndAreRestored(t *testing.T) {
	o := newOffice(t)
	list := o.ann.Open("/calendar?view=tasks").Type("text", "Water").Click("add")
	first, second, third := list.Click("Water"), list.Click("Water"), list.Click("Water")
	first.Type("notes", "The fern").Click("save")
	second.Type("due-date", "2030-01-02").Click("save")
	o.has(o.ann, tasks, "The fern", "20300102")

	third.Type("notes", "The palm").Click("delete").Says("is now “The fern”")
	third = third.Click("save").Says("is now “The fern”", "The palm")
	deleted := third.Click("delete").Says("“Water” was deleted")
	first.Click("save").Says("deleted elsewhere", "The fern")
	deleted.Click("Undo")
	o.has(o.ann, tasks, "The fern", "20300102")
}

func vCard(uid, lines string) string {
	return "BEGIN:VCARD\nVERSION:4.0\nUID:" + uid + "\n" + lines + "\nEND:VCARD\n"
}

func (o *office) addContacts() {
	o.put(cards, "zoe.vcf", vCard("zoe", "FN:Zoe Berg\nN:Berg;Zoe;;;\nEMAIL:a@far.example\nEMAIL:b@far.example\nX-PET:Otter"))
	o.put(cards, "cy.vcf", vCard("cy", "FN:Cy"))
	o.put(cards, "club.vcf", vCard("club", "FN:Club\nKIND:group\nMEMBER:urn:uuid:zoe\nMEMBER:urn:uuid:cy"))
}

func TestDeletedContactsReturnToTheirGroups(t *testing.T) {
	o := newOffice(t)
	o.addContacts()
	u, id := o.home(o.ann, cards)
	o.Must(u.Share(t.Context(), id, "bob@example.org", collection.Write))
	book := fmt.Sprint("/contacts?in=", id)

	zoe := o.bob.Open(book + "&name=zoe.vcf").Click("Delete").Says("“Zoe Berg” was deleted")
	o.bob.Open(book + "&name=cy.vcf").Click("Delete")
	o.has(o.ann, cards, "!zoe")
	zoe.Click("Undo").Says("a@far.example")
	o.has(o.ann, cards, "X-PET:Otter", "urn:uuid:zoe", "!urn:uuid:cy")

	group := o.bob.Open(book + "&group=club.vcf").Click("Delete group, keep contacts").Says("“Club” was deleted")
	o.Must(u.Share(t.Context(), id, "bob@example.org", collection.Read))
	group.Click("Undo")
	o.has(o.ann, cards, "!Club")
	o.ann.Open(group.URL.RequestURI()).Click("Undo")
	o.has(o.ann, cards, "FN:Club", "urn:uuid:zoe")
}

func TestMergeOfDuplicatesIsUndone(t *testing.T) {
	o := newOffice(t)
	o.addContacts()
	o.put(cards, "twin.vcf", vCard("twin", "FN:Zoe Berg\nTEL:1234567"))
	p := o.ann.Open("/contacts/duplicates").Click("Merge").Says("No duplicates", "were merged")
	p.Click("Undo")
	o.ann.Open("/contacts?name=zoe.vcf").Says("!tel:1234567")
	o.has(o.ann, cards, "UID:twin")
}

func TestEditsOfAContactMerge(t *testing.T) {
	o := newOffice(t)
	o.addContacts()
	edit := func() *formtest.Page { return o.ann.Open("/contacts/edit?name=zoe.vcf") }

	first, second, third, fourth := edit(), edit(), edit(), edit()
	first.Type("email-0-0", "", "name-0-0", "Meier", "member", "").Click("save")
	second.Type("email-4-0", "c@far.example", "name-0-1", "Zoë").Click("save")
	o.has(o.ann, cards, "FN:Zoë Meier", "!a@far", "b@far", "c@far", "!urn:uuid:zoe")

	third = third.Type("name-0-0", "Roth", "note-0-0", "Sings").Click("save").Says("is now “Zoë Meier”", `value="Roth"`, "Sings")
	third.Click("save").Says("Zoë Roth", "Sings").Click("Delete")
	fourth.Type("note-0-0", "Dances").Click("save").Says("deleted elsewhere", "Dances", "b@far.example")
}

func TestRemovalsOfTwoAddressesMerge(t *testing.T) {
	o := newOffice(t)
	o.put(cards, "zoe.vcf", vCard("zoe", "FN:Zoe\nEMAIL:a@far.example\nEMAIL:b@far.example\nEMAIL:c@far.example"))
	edit := func() *formtest.Page { return o.ann.Open("/contacts/edit?name=zoe.vcf") }

	first, second, third := edit(), edit(), edit()
	first.Type("email-0-0", "").Click("save")
	second.Type("email-2-0", "").Click("save")
	o.has(o.ann, cards, "!a@far", "b@far", "!c@far")
	third.Type("email-1-0", "d@far.example").Click("save")
	o.has(o.ann, cards, "!b@far", "d@far")
}
