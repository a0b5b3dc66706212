package cluster

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// syncStates holds the states with which clients later ask for changes.
type syncStates struct{ jmap, dav, imap string }

func (d *disaster) askJMAP(call string) string {
	return fmt.Sprint(harness.TrivetJMAPPeer(d.at.Node).Ask(call).Value)
}

func (d *disaster) syncStates() syncStates {
	return syncStates{
		jmap: regexp.MustCompile(`state:([\w-]+)`).FindStringSubmatch(d.askJMAP(`Email/get {{{A}},"ids":[]}`))[1],
		dav:  harness.DAVToken.FindStringSubmatch(d.changesSince(""))[1],
		imap: strings.Fields(d.inbox("UIDVALIDITY"))[1] + " " + strings.Fields(d.inbox("HIGHESTMODSEQ"))[1],
	}
}

// resync returns what the protocols tell clients that have some states.
func (d *disaster) resync(s syncStates) (jmap, dav, imap string) {
	return d.askJMAP(`Email/changes {{{A}},"sinceState":"` + s.jmap + `"}`), d.changesSince(s.dav),
		d.at.IMAP(harness.DAVAnn, password, "ENABLE QRESYNC", "SELECT INBOX (QRESYNC ("+s.imap+"))")
}

func TestUnnoticedRollback(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			c := harness.NewCluster(t, nodes, "ann")
			d := &disaster{Cluster: c, t: t, at: harness.Office{Node: c.Nodes[0]}, copies: map[*harness.Node]string{}}
			defer d.stop()
			l := laptop{harness.NewClient(t, "mbsync")}

			d.write("early", 2)
			early := d.syncStates()
			d.Settle()
			d.copyAll()

			// After a mere restart, clients get only what is new.
			d.write("lost", 3)
			jmap, dav, imap := d.resync(early)
			d.at.Has(jmap, "created:[E")
			d.at.Has(dav, "lost-2", "!early-")
			if n := strings.Count(imap, " FETCH "); n != 3 || strings.Contains(imap, "VANISHED") {
				t.Errorf("after a restart, want the three new messages in %s", imap)
			}

			l.syncMail(d.at)
			lost, seen := d.syncStates(), d.identifiers("lost")

			d.stop()
			for _, n := range d.Nodes {
				d.useCopy(n)
				hideCopy(n)
			}
			d.launch()
			fresh := d.write("order", 3)

			if again := d.identifiers("order"); slices.ContainsFunc(again, func(id string) bool { return slices.Contains(seen, id) }) {
				t.Errorf("the orders have %s, and the lost messages had %s", again, seen)
			}
			jmap, dav, imap = d.resync(lost)
			d.at.Has(jmap, "cannotCalculateChanges")
			d.at.Has(dav, "valid-sync-token")
			if n := strings.Count(imap, " FETCH "); n != 5 || !strings.Contains(imap, "VANISHED") {
				t.Errorf("after the rollback, want all five messages, and the lost ones as vanished, in %s", imap)
			}

			jmap, dav, _ = d.resync(early)
			d.at.Has(jmap, "created:[E")
			d.at.Has(dav, "order-2", "!early-")

			for _, path := range l.files(cachedMail, "lost-") {
				d.at.Must(os.Remove(path))
			}
			l.syncMail(d.at)
			d.at.Has(d.at.IMAP(harness.DAVAnn, password, "EXAMINE INBOX", "FETCH 1:* ENVELOPE"), fresh...)
			if files := l.files(cachedMail, "order-"); len(files) != 3 {
				t.Errorf("the laptop has the orders %s", files)
			}
		})
	}
}
