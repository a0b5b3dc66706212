package collections_test

import (
	"net/url"
	"strings"
	"testing"

	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web/internal/formtest"
)

// meeting returns the only event of a visitor.
func (o *office) meeting(v *formtest.Visitor) (found groupware.Object) {
	o.t.Helper()
	u, id := o.home(v, events)
	for object, err := range u.Objects(o.t.Context(), id, groupware.Query{Data: true}) {
		o.Must(err)
		found = object
	}
	return found
}

// bobHasAnswered checks Bob's answers for the four dates of the choir, in his calendar and in Ann's.
func (o *office) bobHasAnswered(want string) {
	o.t.Helper()
	for _, v := range []*formtest.Visitor{o.ann, o.bob} {
		var got []string
		for _, day := range []string{"07", "14", "21", "28"} {
			e := groupware.Parsed(o.meeting(v)).Index().For("203001" + day + "T100000Z")
			status, err := o.service.Status(o.t.Context(), e, o.bob.Account.Address)
			o.Must(err)
			got = append(got, status)
		}

		if strings.Join(got, " ") != want {
			o.t.Errorf("%s has %v, want %s", v.Account.Address, got, want)
		}
	}
}

// drag moves a date of Ann's choir by a day.
func (o *office) drag(day string) *formtest.Page {
	o.t.Helper()
	response, err := o.ann.Client.PostForm(o.URL+"/calendar/move?name=a.ics&at=203001"+day+"T100000Z&date=2030-01-"+day,
		url.Values{"etag": {o.meeting(o.ann).ETag}, "by": {"1440"}})
	o.Must(err)
	response.Body.Close()
	return o.ann.Open(response.Request.URL.RequestURI())
}

func TestUndoKeepsAnswersThatCameInBetween(t *testing.T) {
	for name, c := range map[string]struct {
		act  func(*office) *formtest.Page
		want string // a single date that comes back is asked again
	}{
		"one":       {func(o *office) *formtest.Page { return o.choir(o.ann, 21).Click("one") }, "ACCEPTED DECLINED NEEDS-ACTION ACCEPTED"},
		"following": {func(o *office) *formtest.Page { return o.choir(o.ann, 21).Click("following") }, "ACCEPTED DECLINED ACCEPTED ACCEPTED"},
		"drag":      {func(o *office) *formtest.Page { return o.drag("21") }, "ACCEPTED DECLINED NEEDS-ACTION ACCEPTED"},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOffice(t)
			o.put(events, "a.ics", inCalendar(weekly))
			done := c.act(o)

			o.choir(o.bob, 7).Type("scope", "all").Click("Yes")
			o.choir(o.bob, 14).Click("No")
			done.Click("Undo").Says("!nothing was undone")
			o.bobHasAnswered(c.want)
		})
	}
}

func TestRestoredVersionKeepsLaterAnswers(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	o.choir(o.bob, 7).Click("Yes")
	o.choir(o.ann, 21).Click("one")
	o.choir(o.bob, 7).Type("scope", "all").Click("No")
	o.choir(o.ann, 28).Click("one")

	u, id := o.home(o.ann, collection.Events)
	versions, err := u.Versions(t.Context(), id)
	o.Must(err)
	o.Must(u.Revert(t.Context(), id, versions[len(versions)-1].ID))
	o.bobHasAnswered("DECLINED DECLINED NEEDS-ACTION NEEDS-ACTION")
}

func TestGuestsUndoLosesNoChangeOfTheOrganizer(t *testing.T) {
	o := newOffice(t)
	o.put(events, "a.ics", inCalendar(weekly))
	done := o.choir(o.bob, 21).Click("one")

	const oneMore = "ATTENDEE:mailto:zoe@far.example\nEND:VEVENT"
	o.put(events, "a.ics", strings.NewReplacer("END:VEVENT", oneMore, "\r", "").Replace(string(o.meeting(o.ann).Data)))
	o.has(o.bob, events, "zoe@")

	done.Click("Undo").Says("nothing was undone")
	o.has(o.bob, events, "zoe@")
}
