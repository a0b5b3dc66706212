package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// davPatiently asks again while there is no leader, as a phone does.
func davPatiently(n *harness.Node, method, path, body string, fields ...string) (a harness.DAVAnswer) {
	for begun := time.Now(); time.Since(begun) < patience; time.Sleep(harness.Backoff(begun)) {
		a = davAt(n, harness.DAVAnn, method, path, body, fields...)
		if a.Status != http.StatusServiceUnavailable {
			break
		}
	}
	return a
}

func TestDAVOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "attic")
	davOnePhoneWins(t, c)
	davOneGetsTheRoom(t, c)
	davSurvivesKills(t, c)
	c.Agree()
	davReadsWithoutQuorum(t, c)
}

// davAtOnce runs a function for each node, all at the same time.
func davAtOnce(c *harness.Cluster, do func(i int, n *harness.Node) harness.DAVAnswer) []harness.DAVAnswer {
	answers := make([]harness.DAVAnswer, len(c.Nodes))
	var all sync.WaitGroup
	for i, n := range c.Nodes {
		all.Go(func() { answers[i] = do(i, n) })
	}
	all.Wait()
	return answers
}

func davOnePhoneWins(t *testing.T, c *harness.Cluster) {
	const path = harness.DAVCalendar + "contested.ics"
	condition := "If-None-Match: *"
	for round := range 5 {
		version := func(phone int) string {
			return harness.DAVEvent("contested", "DTSTART:20900101T100000Z",
				fmt.Sprint("SUMMARY:", round, phone))
		}
		answers := davAtOnce(c, func(i int, n *harness.Node) harness.DAVAnswer {
			return davPatiently(n, "PUT", path, version(i), condition)
		})
		stored := davAtOnce(c, func(_ int,
			n *harness.Node) harness.DAVAnswer {
			return davPatiently(n, "GET", path, "")
		})
		etag, winners := stored[0].Header.Get("ETag"), 0
		for i, a := range answers {
			won := stored[0].Body == version(i)
			if won && a.Header.Get("ETag") == etag {
				winners++
			}
			if !won && a.Status != http.StatusPreconditionFailed ||
				stored[i].Header.Get("ETag") != etag {
				t.Fatalf("round %d, phone %d: %v; its node has %v", round, i, a, stored[i])
			}
		}
		condition = "If-Match: " + etag
		if winners != 1 {
			t.Fatalf("round %d: %v", round, answers)
		}
	}
}

func davOneGetsTheRoom(t *testing.T, c *harness.Cluster) {
	c.Nodes[0].Command("", "calendar", "set", "attic@"+domain, "calendar", "--resource", "room")
	meetings := davAtOnce(c, func(i int, n *harness.Node) harness.DAVAnswer {
		name := fmt.Sprint("booking", i)
		davPatiently(n, "PUT", harness.DAVCalendar+name, harness.DAVEvent(name, "DTSTART:20900102T100000Z",
			"DURATION:PT1H", "ORGANIZER:mailto:"+harness.DAVAnn, "ATTENDEE:mailto:attic@"+domain))
		return davPatiently(n, "GET", harness.DAVCalendar+name, "")
	})
	if all := fmt.Sprint(meetings); strings.Count(all, "=ACCEPTED") != 1 ||
		strings.Count(all, "=DECLINED") != 2 {
		t.Errorf("three at once: %s", all)
	}
}

// davSurvivesKills kills the node that has just taken a PUT, the leader first, and syncs elsewhere.
func davSurvivesKills(t *testing.T, c *harness.Cluster) {
	sync := davPatiently(c.Nodes[0], "REPORT", harness.DAVCalendar, harness.DAVSync(""))
	first := slices.Index(c.Nodes, c.Leader())
	for i := range c.Nodes {
		victim, other, name := c.Nodes[(first+i)%3], c.Nodes[(first+i+1)%3], fmt.Sprint("kill", i)
		put := davPatiently(victim, "PUT", harness.DAVCalendar+name,
			harness.DAVEvent(name, "DTSTART:20900103T100000Z"))
		victim.Kill()
		sync = davPatiently(other, "REPORT", harness.DAVCalendar,
			harness.DAVSync(harness.DAVToken.FindStringSubmatch(sync.Body)[1]))
		if put.Status/100 != 2 || strings.Count(sync.Body, "<D:response>") != 1 ||
			!strings.Contains(sync.Body, put.Header.Get("ETag")) {
			t.Fatalf("PUT: %v\nsync: %v", put, sync)
		}
		victim.Start()
		c.Settle()
	}
}

// davReadsWithoutQuorum gets what the last node has, and never hears that something does not exist.
func davReadsWithoutQuorum(t *testing.T, c *harness.Cluster) {
	last := c.Nodes[0]
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	multiget := `<calendar-multiget xmlns="urn:ietf:params:xml:ns:caldav"><href xmlns="DAV:">` +
		harness.DAVCalendar + "newer</href></calendar-multiget>"
	for _, r := range [][3]string{{"GET", "kill0"}, {"PROPFIND"}, {"REPORT", "", harness.DAVSync("")}} {
		a := davPatiently(last, r[0], harness.DAVCalendar+r[1], r[2])
		if !strings.Contains(a.Body, "kill0") {
			t.Fatalf("%s: %v", r, a)
		}
	}
	for _, r := range [][3]string{{"DELETE", "kill0"}, {"GET", "newer"}, {"PROPFIND", "a/b"},
		{"REPORT", "", harness.DAVSync("newer")}, {"REPORT", "", multiget}} {
		a := davAt(last, harness.DAVAnn, r[0], harness.DAVCalendar+r[1], r[2])
		if a.Status != http.StatusServiceUnavailable {
			t.Errorf("%s: %v", r, a)
		}
	}
}
