package web

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// agenda returns the events that vdirsyncer fetches for a person, unfolded.
func (f firm) agenda(name string) string {
	c := harness.Client{T: f.T.(*testing.T), Home: f.T.TempDir()}
	config := c.Write("config", fmt.Sprintf("[general]\nstatus_path = \"~/status\"\n[pair p]\na = \"far\"\nb = \"near\"\n"+
		"collections = [\"from a\"]\n[storage far]\ntype = \"caldav\"\nurl = %q\nusername = %q\npassword = %q\n"+
		"[storage near]\ntype = \"filesystem\"\npath = \"~/events\"\nfileext = \".ics\"\n", f.URL("/dav/"), staff(name), password))
	c.Run("sh", "-c", `yes | vdirsyncer -c "$0" discover && vdirsyncer -c "$0" sync`, config)
	return strings.ReplaceAll(f.filesIn(c.Home+"/events"), "\r\n ", "")
}

// eventsIn returns the events of an agenda that have a title.
func eventsIn(agenda, title string) (all []string) {
	for event := range strings.SplitSeq(agenda, "BEGIN:VEVENT") {
		if strings.Contains(event, "SUMMARY:"+title) {
			all = append(all, event)
		}
	}
	return all
}

// hasEvent checks that an agenda has exactly one event with a title.
func (f firm) hasEvent(agenda, title string, texts ...string) {
	f.T.Helper()
	if all := eventsIn(agenda, title); len(all) != 1 {
		f.T.Errorf("%d events are called %s, want 1:\n%s", len(all), title, agenda)
	} else {
		f.Has(all[0], texts...)
	}
}

func (f firm) dav(name, method, path, body string) string {
	return strings.ReplaceAll(f.Basic(staff(name), method, "", "/dav/calendars/"+staff(name)+"/"+path, body), "\r\n ", "")
}

// pathOf returns that of the only calendar of a person whose slug has a prefix.
func (f firm) pathOf(name, prefix string) string {
	home := harness.DAVAsk(f.Transport(), staff(name), "PROPFIND", f.URL("/dav/calendars/"+staff(name)+"/"), "", "Depth: 1")
	return regexp.MustCompile(prefix + `[^/]*/`).FindString(f.Has(home.Body, prefix))
}

// plan saves a weekly event at an hour.
func (f firm) plan(name, path, title string, hour int, guests ...string) string {
	lines := []string{"SUMMARY:" + title, fmt.Sprintf("DTSTART:20400102T%02d0000Z", hour), "DURATION:PT1H", "RRULE:FREQ=WEEKLY;COUNT=9"}
	if len(guests) > 0 {
		lines = append(lines, "ORGANIZER:mailto:"+staff(name))
	}
	for _, guest := range guests {
		lines = append(lines, "ATTENDEE:mailto:"+staff(guest))
	}
	return f.dav(name, "PUT", path, harness.DAVEvent(url.QueryEscape(title), lines...))
}

// accept answers, in a person's webmail, the newest message in the inbox of an account.
func (f firm) accept(name, account, title string) {
	f.Arrives(staff(account), title)
	ref := f.Plain("sql", "-d", "mail", "-c", fmt.Sprintf(
		"SELECT 'ref=' || mailbox_id || '.' || max(uid) FROM message WHERE account = '%s' AND mailbox = 'INBOX' GROUP BY mailbox_id", staff(account)))
	f.Has(f.Visitor(staff(name)).Post("/mail/invitation", "do=accepted&back=/mail&sel="+string(regexp.MustCompile(`\d+\.\d+`).Find(ref))), "200 OK")
}

func (f firm) meetings() {
	f.admin.hire("attic")
	f.Run("calendar set attic@a.example Calendar --resource room")
	f.Run("group add team@a.example kim@a.example dan@a.example --owner bob@a.example")

	f.Has(f.dav("kim", "MKCALENDAR", "Team/", ""), "201 ")
	f.Run("calendar share kim@a.example Team team@a.example write")
	f.Run("calendar publish kim@a.example Team")
	f.Has(f.plan("dan", f.pathOf("dan", "shared~")+"fair.ics", "Fair", 8), "201 ")
	f.Has(f.plan("kim", "calendar/diary.ics", "Diary", 7), "201 ")

	f.Has(f.plan("bob", "calendar/all.ics", "All hands", 9, "all"), "201 ")
	f.Has(f.plan("bob", "calendar/closed.ics", "Gate crash", 9, "team"), "may not send to this group")
	f.Has(f.plan("kim", "Team/planning.ics", "Planning", 10, "team", "cat"), "201 ")
	f.Has(f.plan("kim", "calendar/fixed.ics", "Jour fixe", 9, "team", "attic"), "201 ")
	f.accept("dan", "dan", "Jour fixe")
	if stored := f.dav("kim", "GET", "calendar/fixed.ics", ""); strings.Count(stored, "ACCEPTED") != 2 {
		f.T.Errorf("the organizer lacks the answer of the room or the member:\n%s", stored)
	}

	f.admin.share("info", "ann", "send")
	f.Run("calendar share info@a.example Calendar ann@a.example write")
	f.Has(f.plan("bob", "calendar/visit.ics", "Visit", 14, "info"), "201 ")
	f.accept("ann", "info", "Visit")
	f.Has(f.dav("bob", "GET", "calendar/visit.ics", ""), "ACCEPTED", "!ann@")
	f.Has(f.dav("bob", "DELETE", "calendar/visit.ics", ""), "204 ")
	f.hasEvent(f.agenda("ann"), "Visit", "STATUS:CANCELLED")

	f.Run("site add desk --host desk.example")
	f.Run("site set desk --inbox kim@a.example --send-from kim@a.example")
	f.Run("forward add kim@a.example bob@a.example", `"cut_off":[`, "Calendar updates", "desk")
	f.Run("forward remove kim@a.example")
}

func (f firm) calendarsAfterTheDeparture() {
	findings, _ := f.Try("", "doctor", "--offline") // other checks fail without a DNS
	f.Has(string(findings), "email handler of desk (kim@a.example)", "sender of desk (kim@a.example)")

	agenda := f.Has(f.agenda("bob"), "SUMMARY:Fair", "!Diary")
	f.hasEvent(agenda, "Planning", "mailto:bob@a.example", "!kim@")

	f.Has(f.dav("bob", "DELETE", f.pathOf("bob", "taken-from")+"planning.ics", ""), "204 ") // he is not in the group
	f.Arrives(staff("dan"), "Planning", "CANCEL")
}

func (f firm) removal() {
	f.Has(f.admin.remove("kim"), "Meeting", "attic@a.example", "desk")

	agenda := f.agenda("dan")
	f.hasEvent(agenda, "Fair")
	f.hasEvent(agenda, "All hands", "!CANCELLED", "!ann@")
	f.hasEvent(agenda, "Planning", "STATUS:CANCELLED")
	f.hasEvent(agenda, "Jour fixe", "STATUS:CANCELLED")

	f.plan("ann", "calendar/room.ics", "Workshop", 9, "attic")
	f.Has(f.dav("ann", "GET", "calendar/room.ics", ""), "ACCEPTED")
}
