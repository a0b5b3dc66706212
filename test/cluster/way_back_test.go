package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// disaster is a cluster that loses a part of its history. Clients use the node at.
type disaster struct {
	*harness.Cluster
	t      *testing.T
	at     harness.Office
	shelf  string
	copies map[*harness.Node]string
	backup string
}

// wayBack loses what happens between its two functions.
type wayBack struct {
	nodes      int
	save, back func(*disaster)
	// inPlace means that the cluster keeps its members, and so its web sessions. whole means that nothing is lost.
	inPlace, whole bool
}

var waysBack = map[string]wayBack{
	"restore": {nodes: 1,
		save: func(d *disaster) { d.backup = d.at.BackUp(d.shelf).ID },
		back: func(d *disaster) {
			d.at.Stop()
			d.at.Must(os.RemoveAll(d.at.Data))
			d.at.Has(string(d.at.Plain("restore", d.shelf, "--at", d.backup)), "trivet backup schedule "+d.shelf, "!DEST")
			d.at.Start()
		}},
	"recover": {nodes: 3,
		save: func(d *disaster) { d.Nodes[2].Stop() },
		back: func(d *disaster) {
			d.Nodes[0].Kill()
			d.Nodes[1].Kill()
			d.keep(d.Nodes[2])
			d.at.Run("cluster recover --yes-the-other-nodes-are-lost")
			d.at.Start()
		}},
	"one copy": {nodes: 1, save: (*disaster).copyAll, back: (*disaster).putBack},
	"one copy among three": {nodes: 3, inPlace: true, whole: true,
		save: func(d *disaster) { d.Restart(d.Nodes[:1], d.copyFiles) },
		back: func(d *disaster) { d.Restart(d.Nodes[:1], d.useCopy) }},
	"all copies": {nodes: 3, inPlace: true, save: (*disaster).copyAll, back: (*disaster).putBack},
	"trust-copy": {nodes: 3, inPlace: true,
		save: func(d *disaster) {
			d.Restart(d.Nodes[:1], d.copyFiles)
			d.Nodes[2].Stop()
		},
		back: func(d *disaster) {
			d.Nodes[1].Kill()
			d.Nodes[0].Kill()
			d.useCopy(d.Nodes[0])
			d.keep(d.Nodes[0], d.Nodes[2])
			for _, n := range d.Nodes {
				n.Launch()
			}
			d.at.Wait("trusting the copy", func() bool {
				_, err := d.at.Try("", "cluster", "trust-copy")
				return err == nil
			})
		}},
}

func (d *disaster) copyFiles(n *harness.Node) {
	d.copies[n] = filepath.Join(d.t.TempDir(), "copy")
	d.at.Must(harness.Run(d.t, "cp", "-a", n.Data, d.copies[n]))
}

func (d *disaster) useCopy(n *harness.Node) { n.Data = d.copies[n] }

func (d *disaster) copyAll() {
	d.stop()
	for _, n := range d.Nodes {
		d.copyFiles(n)
	}
	d.launch()
}

func (d *disaster) putBack() {
	d.stop()
	for _, n := range d.Nodes {
		d.useCopy(n)
	}
	d.launch()
}

func (d *disaster) stop() {
	for _, n := range d.Nodes {
		n.Stop()
	}
}

func (d *disaster) launch() {
	for _, n := range d.Nodes {
		n.Launch()
		d.t.Cleanup(n.Stop) // before its files go
	}
}

func (d *disaster) keep(nodes ...*harness.Node) {
	d.Nodes = nodes
	d.at = harness.Office{Node: nodes[0]}
}

// write delivers messages and adds events, as soon as the node takes them, and creates a folder.
func (d *disaster) write(kind string, count int) (names []string) {
	for i := range count {
		name := fmt.Sprint(kind, "-", i)
		d.at.Wait("taking "+name, func() bool {
			return d.at.Inbound(harness.Stranger, harness.DAVAnn, harness.PlainMessage(harness.Stranger, harness.DAVAnn, name)) == nil
		})
		d.at.Has(d.at.Basic(harness.DAVAnn, "PUT", "", annsCalendar+name+".ics",
			harness.DAVEvent(name, "DTSTART:20300101T100000Z", "SUMMARY:"+name)), "201 ")
		names = append(names, name)
	}

	d.at.IMAP(harness.DAVAnn, password, "CREATE "+kind)
	return names
}

const annsCalendar = "/dav/calendars/" + harness.DAVAnn + "/calendar/"

// identifiers returns what IMAP, POP3 and JMAP call the messages and the folder of a kind.
func (d *disaster) identifiers(kind string) (all []string) {
	replies := d.at.IMAP(harness.DAVAnn, password, "STATUS "+kind+" (MAILBOXID)", "EXAMINE INBOX",
		"SEARCH RETURN (SAVE) SUBJECT "+kind+"-", "FETCH $ (UID EMAILID)")
	all = regexp.MustCompile(`UID \d+|EMAILID \(\w+|\(MAILBOXID \(\w+`).FindAllString(replies, -1)
	if len(all) < 3 {
		d.t.Fatalf("no identifiers of %s in %s", kind, replies)
	}
	return all
}

func (d *disaster) inbox(item string) string {
	replies := d.at.IMAP(harness.DAVAnn, password, "STATUS INBOX ("+item+")")
	return regexp.MustCompile(item + ` \d+`).FindString(replies)
}

func (d *disaster) changesSince(token string) string {
	return d.at.Basic(harness.DAVAnn, "REPORT", "", annsCalendar, harness.DAVSync(token))
}

// followWaiting runs the steps that `trivet waiting` prints.
func (d *disaster) followWaiting() {
	d.at.Run("activate --release")

	var steps []struct{ Fix string }
	d.at.Must(json.Unmarshal([]byte(d.at.Run("waiting")), &steps))
	for _, step := range steps {
		d.at.Run(strings.TrimPrefix(step.Fix, "trivet "))
	}
	d.at.Run("waiting", "[]")
}

// backUpForDays makes backups of past days. A day later, every retention drops the surplus one.
func (d *disaster) backUpForDays() (kept []string, surplus string) {
	for day := 11; day > 2; day-- {
		b := d.at.BackUp(d.shelf)
		backdate(d.at, d.shelf, b, time.Duration(day)*24*time.Hour)
		kept = append(kept, b.ID)
	}

	first, second := d.at.BackUp(d.shelf), d.at.BackUp(d.shelf)
	backdate(d.at, d.shelf, first, 40*time.Hour)
	backdate(d.at, d.shelf, second, 40*time.Hour)
	return append(kept, second.ID), first.ID
}

// laptop has a mail program and a calendar program, each with its cache.
type laptop struct{ harness.Client }

func (l laptop) syncMail(n harness.Office) {
	host, port, _ := strings.Cut(n.At("imap"), ":")
	l.Write("mbsyncrc", fmt.Sprintf("IMAPStore server\nHost %s\nPort %s\nUser %s\nPass %q\nSSLType None\nAuthMechs LOGIN\n\n"+
		"MaildirStore laptop\nPath ~/\nInbox ~/INBOX\n\n"+
		"Channel inbox\nFar :server:INBOX\nNear :laptop:INBOX\nCreate Near\nExpunge Both\nSyncState *\n",
		host, port, harness.DAVAnn, password))
	l.Run("mbsync", "-c", "mbsyncrc", "-a")
}

func (l laptop) sync(n harness.Office) {
	l.syncMail(n)
	l.Write("sync", fmt.Sprintf(`[general]
status_path = "~/status"
[pair calendar]
a = "here"
b = "there"
collections = null
[storage here]
type = "filesystem"
path = "~/calendar"
fileext = ".ics"
[storage there]
type = "caldav"
url = %q
username = %q
password = %q
`, n.URL(annsCalendar), harness.DAVAnn, password))
	l.Run("sh", "-c", "mkdir -p calendar && vdirsyncer -c sync discover && vdirsyncer -c sync sync")
}

// files returns the files that match a pattern, and have a text.
func (l laptop) files(pattern, text string) []string {
	paths, _ := filepath.Glob(filepath.Join(l.Home, pattern))
	return slices.DeleteFunc(paths, func(path string) bool {
		content, _ := os.ReadFile(path)
		return !strings.Contains(string(content), text)
	})
}

const cachedMail, cachedEvents = "INBOX/*/*", "calendar/*"

func TestEveryWayBack(t *testing.T) {
	t.Parallel()
	for name, way := range waysBack {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			harness.NewClient(t, "vdirsyncer")
			testWayBack(t, way, laptop{harness.NewClient(t, "mbsync")})
		})
	}
}

func testWayBack(t *testing.T, way wayBack, l laptop) {
	clock := filepath.Join(t.TempDir(), "clock")
	c := harness.StartCluster(t, way.nodes, harness.ClusterOptions{
		Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }}, "ann")
	d := &disaster{Cluster: c, t: t, at: harness.Office{Node: c.Nodes[0]}, shelf: t.TempDir(), copies: map[*harness.Node]string{}}
	defer d.stop()

	kept, surplus := d.backUpForDays()
	d.at.Run("backup schedule " + d.shelf + " --days 90 --months 84 --continuous")
	d.write("early", 1)
	browser, validity := d.at.Visitor(harness.DAVAnn), d.inbox("UIDVALIDITY")
	d.Settle()

	way.save(d)
	d.write("lost", 6)
	l.sync(d.at)
	remembered := d.identifiers("lost")
	token := regexp.MustCompile(`urn:trivet:sync:[\d-]+`).FindString(d.changesSince(""))

	way.back(d)
	fresh := d.write("fresh", 7)
	d.followWaiting()

	for _, id := range d.identifiers("fresh") {
		if slices.Contains(remembered, id) {
			t.Errorf("%s stood for something else before", id)
		}
	}
	if got := d.inbox("UIDVALIDITY"); got != validity {
		t.Errorf("the inbox has %s, want %s", got, validity)
	}
	if changes := d.changesSince(token); way.whole || !strings.Contains(changes, "valid-sync-token") {
		d.at.Has(changes, fresh...)
	}
	if way.inPlace {
		d.at.Has(browser.Get("/account"), harness.DAVAnn)
	}

	judgeByCaches(d, l, fresh)

	d.at.Run("backup claim")
	d.stop()
	d.at.Must(os.WriteFile(clock, []byte("25h"), 0o600))
	d.launch()
	d.at.Wait("pruning a day later", func() bool { return !strings.Contains(d.at.Run("backup list "+d.shelf), surplus) })
	d.at.Run("backup list "+d.shelf, kept...)
	d.at.Run("backup status", `"keep":{"days":90,"weeks":4,"months":84}`, `"continuous":true`)
	d.at.Verify()
}

// judgeByCaches expects that the laptop gets all that is new, and that deleting the old harms none of it.
func judgeByCaches(d *disaster, l laptop, fresh []string) {
	l.sync(d.at)
	for _, name := range fresh {
		if len(l.files(cachedMail, name)) != 1 || len(l.files(cachedEvents, name)) != 1 {
			d.t.Errorf("the laptop has %s in %q and %q, want one message and one event", name,
				l.files(cachedMail, name), l.files(cachedEvents, name))
		}
	}

	for _, path := range slices.Concat(l.files(cachedMail, "lost-"), l.files(cachedEvents, "lost-")) {
		d.at.Must(os.Remove(path))
	}
	l.sync(d.at)
	d.at.Has(d.at.IMAP(harness.DAVAnn, password, "EXAMINE INBOX", "FETCH 1:* ENVELOPE"), append(fresh, "!lost-")...)
	d.at.Has(d.changesSince(""), append(fresh, "!lost-")...)
}
