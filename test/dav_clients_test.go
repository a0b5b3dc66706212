package test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

const davBook = "/dav/addressbooks/" + davAnn + "/contacts/"

func davCard(uid, name string) string {
	return "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + uid + "\r\nFN:" + name + "\r\nN:" + name +
		";;;;\r\nEMAIL:" + uid + "@far.example\r\nEND:VCARD\r\n"
}

// davSeeded is a node on which ann has a series and a card.
func davSeeded(t *testing.T) *node {
	n := newNode(t, "ann")
	davAt(n, davAnn, "PUT", davCalendar+"choir.ics", davEvent("choir", "SUMMARY:Choir",
		"DTSTART:20300107T180000Z", "DTEND:20300107T190000Z", "RRULE:FREQ=WEEKLY;COUNT=3"))
	davAt(n, davAnn, "PUT", davBook+"jo.vcf", davCard("jo", "Jörg"))
	return n
}

func davHas[T string | []byte](t *testing.T, got T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(string(got), text) {
			t.Errorf("no %q in %s", text, got)
		}
	}
}

// TestDAVWithPimutils has vdirsyncer find everything from the host alone, khal and khard read and
// write what it syncs, and deletions go both ways.
func TestDAVWithPimutils(t *testing.T) {
	t.Parallel()
	need.Program(t, "khal")
	need.Program(t, "khard")
	c, n := newClient(t, "vdirsyncer"), davSeeded(t)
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
`, kind, extension, n.listen["http"], davAnn, password)
	}
	c.write("sync", config)
	c.write("khal", "[calendars]\n[[own]]\npath = ~/caldav/calendar\n[locale]\n"+
		"local_timezone = Europe/Berlin\ndefault_timezone = Europe/Berlin\ntimeformat = %H:%M\n"+
		"dateformat = %Y-%m-%d\nlongdateformat = %Y-%m-%d\ndatetimeformat = %Y-%m-%d %H:%M\n"+
		"longdatetimeformat = %Y-%m-%d %H:%M\n")
	c.write("khard", "[addressbooks]\n[[own]]\npath = ~/carddav/contacts\n"+
		"[[domain]]\npath = ~/carddav/shared~directory\n[general]\neditor = true\nmerge_editor = true\n")
	n.command("", "alias", "add", "sales@"+domain, davAnn)
	c.run("sh", "-c", "yes | vdirsyncer -c sync discover && vdirsyncer -c sync sync")
	davHas(t, c.run("khal", "-c", "khal", "list", "2030-01-14", "1d"), "19:00-20:00 Choir")
	davHas(t, c.run("khard", "-c", "khard", "list"), "Jörg", "jo@far.example", davAnn, "sales@")
	n.command("", "alias", "remove", "sales@"+domain)
	n.command("", "alias", "add", "support@"+domain, davAnn)

	c.run("khal", "-c", "khal", "new", "-a", "own", "2030-07-01", "12:30", "13:30", "Lunch")
	c.run("khard", "-c", "khard", "new", "-a", "own", "-i", c.write("eve", "First name: Eve\n"))
	if err := os.Remove(filepath.Join(c.home, "caldav/calendar/choir.ics")); err != nil {
		t.Fatal(err)
	}
	davAt(n, davAnn, "DELETE", davBook+"jo.vcf", "")
	c.run("vdirsyncer", "-c", "sync", "sync", "--force-delete") // both sides become empty
	if got := string(c.run("khard", "-c", "khard", "email", "-a", "domain")); strings.Contains(got, "sales@") ||
		!strings.Contains(got, "support@") {
		t.Errorf("the directory has not followed the aliases:\n%s", got)
	}
	davHas(t, n.command("", "sql", "-d", "mail", "-c",
		`SELECT (SELECT group_concat(name) FROM contact) || ' ' ||
		group_concat(summary || ' ' || starts) FROM calendar_event`),
		`"Eve Lunch 2030-07-01 10:30:00"`)
	if _, err := os.Stat(filepath.Join(c.home, "carddav/contacts/jo.vcf")); err == nil {
		t.Error("the card that was deleted on the server is still here")
	}
}

// davRadicale starts another server, with files below ann's home.
func davRadicale(t *testing.T, files map[string]string) (url string, server *running) {
	c, address := newClient(t, "radicale"), free(t)
	for name, text := range files {
		name = filepath.Join("collection-root", davAnn, name)
		if err := os.MkdirAll(filepath.Join(c.home, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		c.write(name, text)
	}
	server = c.start("radicale", "--config", c.write("config", "[server]\nhosts = "+address+
		"\n[auth]\ntype = none\n[logging]\nlevel = error\n[storage]\nfilesystem_folder = "+c.home))
	server.until("Radicale listens", func() bool { return answers(address) })
	return "http://" + address, server
}

func TestDAVImportsFromRadicale(t *testing.T) {
	t.Parallel()
	url, _ := davRadicale(t, map[string]string{
		"a/.Radicale.props": `{"tag": "VCALENDAR", "D:displayname": "Club"}`,
		"a/1.ics":           davEvent("match", "DTSTART:20300101T100000Z"),
		"a/2.ics":           strings.ReplaceAll(davEvent("kit", "SUMMARY:Wash"), "VEVENT", "VTODO"),
		"b/.Radicale.props": `{"tag": "VADDRESSBOOK"}`,
		"b/1.vcf":           davCard("jo", "Jörg"),
	})
	n := newNode(t, "ann")
	davHas(t, n.command(password, "calendar", "import", davAnn, url), `"added":2`)
	davHas(t, n.command(password, "calendar", "import", davAnn, url), `"unchanged":2`)
	davHas(t, n.command("", "sql", "-d", "mail", "-c",
		"SELECT calendar || summary FROM task"), "ClubWash")
	n.command(password, "contact", "import", davAnn, url)
	davHas(t, davAt(n, davAnn, http.MethodGet, davBook, "").body, "FN:Jörg")
}

// TestDAVWithDesktops drives Thunderbird and Evolution's data server: make davclients. Each script
// checks that it reads the series and the card, changes both, and adds an event and a card.
func TestDAVWithDesktops(t *testing.T) {
	need.Variable(t, "TRIVET_DAV_DESKTOPS", "make davclients")
	for _, name := range []string{"thunderbird", "evolution"} {
		t.Run(name, func(t *testing.T) {
			n := davSeeded(t)
			script := exec.CommandContext(t.Context(), "dbus-run-session", "/usr/bin/python3",
				"testdata/dav/"+name+".py", "http://"+n.listen["http"], davAnn, password)
			script.Env, script.WaitDelay = append(os.Environ(), "HOME="+t.TempDir()), patience
			if out, err := script.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			davHas(t, davAt(n, davAnn, "GET", davCalendar, "").body, "SUMMARY:Concert",
				"SUMMARY:Lunch")
			davHas(t, davAt(n, davAnn, "GET", davBook, "").body, "FN:Georg", "FN:Eve")
		})
	}
}
