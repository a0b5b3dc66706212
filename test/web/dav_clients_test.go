package web

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const davBook = "/dav/addressbooks/" + harness.DAVAnn + "/contacts/"

func davCard(uid, name string) string {
	return "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + uid + "\r\nFN:" + name + "\r\nN:" + name +
		";;;;\r\nEMAIL:" + uid + "@far.example\r\nEND:VCARD\r\n"
}

// davSeeded is a node on which ann has a series and a card.
func davSeeded(t *testing.T) *harness.Node {
	n := harness.NewNode(t, "ann")
	davAt(n, harness.DAVAnn, "PUT", harness.DAVCalendar+"choir.ics", harness.DAVEvent("choir", "SUMMARY:Choir",
		"DTSTART:20300107T180000Z", "DTEND:20300107T190000Z", "RRULE:FREQ=WEEKLY;COUNT=3"))
	davAt(n, harness.DAVAnn, "PUT", davBook+"jo.vcf", davCard("jo", "Jörg"))
	return n
}

// TestDAVWithPimutils has vdirsyncer find everything from the host alone, khal and khard read and
// write what it syncs, and deletions go both ways.
func TestDAVWithPimutils(t *testing.T) {
	t.Parallel()
	need.Program(t, "khal")
	need.Program(t, "khard")
	c, n := harness.NewClient(t, "vdirsyncer"), davSeeded(t)
	config := "[general]\nstatus_path = \"~/status\"\n"
	for kind, extension := range map[string]string{"caldav": ".ics", "carddav": ".vcf"} {
		config += fmt.Sprintf(`[pair %[1]s]
a = "%[1]s_here"
b = "%[1]s_there"
collections = ["from b"]
[storage %[1]s_here]
type = "filesystem"
path = "~/%[1]s"
fileext = %[2]q
[storage %[1]s_there]
type = %[1]q
url = "http://%[3]s/"
username = %[4]q
password = %[5]q
`, kind, extension, n.Listen["http"], harness.DAVAnn, password)
	}
	c.Write("sync", config)
	c.Write("khal", "[calendars]\n[[own]]\npath = ~/caldav/calendar\n[locale]\n"+
		"local_timezone = Europe/Berlin\ndefault_timezone = Europe/Berlin\ntimeformat = %H:%M\n"+
		"dateformat = %Y-%m-%d\nlongdateformat = %Y-%m-%d\ndatetimeformat = %Y-%m-%d %H:%M\n"+
		"longdatetimeformat = %Y-%m-%d %H:%M\n")
	c.Write("khard", "[addressbooks]\n[[own]]\npath = ~/carddav/contacts\n"+
		"[[domain]]\npath = ~/carddav/shared~directory\n[general]\neditor = true\nmerge_editor = true\n")
	n.Command("", "alias", "add", "sales@"+domain, harness.DAVAnn)
	c.Run("sh", "-c", "yes | vdirsyncer -c sync discover && vdirsyncer -c sync sync")
	harness.DAVHas(t, c.Run("khal", "-c", "khal", "list", "2030-01-14", "1d"), "19:00-20:00 Choir")
	harness.DAVHas(t, c.Run("khard", "-c", "khard", "list"), "Jörg", "jo@far.example", harness.DAVAnn, "sales@")
	n.Command("", "alias", "remove", "sales@"+domain)
	n.Command("", "alias", "add", "support@"+domain, harness.DAVAnn)

	c.Run("khal", "-c", "khal", "new", "-a", "own", "2030-07-01", "12:30", "13:30", "Lunch")
	c.Run("khard", "-c", "khard", "new", "-a", "own", "-i", c.Write("eve", "First name: Eve\n"))
	if err := os.Remove(filepath.Join(c.Home, "caldav/calendar/choir.ics")); err != nil {
		t.Fatal(err)
	}
	davAt(n, harness.DAVAnn, "DELETE", davBook+"jo.vcf", "")
	c.Run("vdirsyncer", "-c", "sync", "sync", "--force-delete") // both sides become empty
	if got := string(c.Run("khard", "-c", "khard", "email", "-a", "domain")); strings.Contains(got, "sales@") ||
		!strings.Contains(got, "support@") {
		t.Errorf("the directory has not followed the aliases:\n%s", got)
	}
	harness.DAVHas(t, n.Command("", "sql", "-d", "mail", "--dialect", "auto", "-c",
		`SELECT (SELECT group_concat(name) FROM contact) || ' ' ||
		group_concat(summary || ' ' || starts) FROM calendar_event`),
		`"Eve Lunch 2030-07-01 10:30:00"`)
	if _, err := os.Stat(filepath.Join(c.Home, "carddav/contacts/jo.vcf")); err == nil {
		t.Error("the card that was deleted on the server is still here")
	}
}

func TestDAVImportsFromRadicale(t *testing.T) {
	t.Parallel()
	url, _ := harness.DAVRadicale(t, map[string]string{
		"a/.Radicale.props": `{"tag": "VCALENDAR", "D:displayname": "Club"}`,
		"a/1.ics":           harness.DAVEvent("match", "DTSTART:20300101T100000Z"),
		"a/2.ics":           strings.ReplaceAll(harness.DAVEvent("kit", "SUMMARY:Wash"), "VEVENT", "VTODO"),
		"b/.Radicale.props": `{"tag": "VADDRESSBOOK"}`,
		"b/1.vcf":           davCard("jo", "Jörg"),
	})
	n := harness.NewNode(t, "ann")
	harness.DAVHas(t, n.Command(password, "calendar", "import", harness.DAVAnn, url), `"added":2`)
	harness.DAVHas(t, n.Command(password, "calendar", "import", harness.DAVAnn, url), `"unchanged":2`)
	harness.DAVHas(t, n.Command("", "sql", "-d", "mail", "-c",
		"SELECT calendar || summary FROM task"), "ClubWash")
	n.Command(password, "addressbook", "import", harness.DAVAnn, url)
	harness.DAVHas(t, davAt(n, harness.DAVAnn, http.MethodGet, davBook, "").Body, "FN:Jörg")
}

// TestDAVWithDesktops drives Thunderbird and Evolution's data server: make davclients. Each script
// checks that it reads the series and the card, changes both, and adds an event and a card.
func TestDAVWithDesktops(t *testing.T) {
	need.Long(t, "make davclients")
	for _, name := range []string{"thunderbird", "evolution"} {
		t.Run(name, func(t *testing.T) {
			n := davSeeded(t)
			script := need.CommandContext(t.Context(), t, "dbus-run-session", "/usr/bin/python3",
				"testdata/dav/"+name+".py", "http://"+n.Listen["http"], harness.DAVAnn, password)
			script.Env, script.WaitDelay = append(os.Environ(), "HOME="+t.TempDir()), patience
			if out, err := script.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			harness.DAVHas(t, davAt(n, harness.DAVAnn, "GET", harness.DAVCalendar, "").Body, "SUMMARY:Concert",
				"SUMMARY:Lunch")
			harness.DAVHas(t, davAt(n, harness.DAVAnn, "GET", davBook, "").Body, "FN:Georg", "FN:Eve")
		})
	}
}
