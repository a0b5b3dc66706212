package test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

const (
	jmapInboxQuery = `{{A}},"filter":{"inMailbox":"{{INBOX}}"},"collapseThreads":true,"calculateTotal":true,
		"sort":[{"property":"receivedAt","isAscending":false}]`
	jmapListProperties = `"properties":["threadId","mailboxIds","keywords","hasAttachment","from","subject",
		"receivedAt","size","preview"]`
)

// TestBenchJMAP measures a client's first screen, and its sync after a new message, on Trivet and
// Cyrus in turns. Trivet's medians must be at most half of Cyrus's.
func TestBenchJMAP(t *testing.T) {
	need.Variable(t, "TRIVET_BENCH_JMAP", "make benchjmap")
	size := number(t, "TRIVET_BENCH_JMAP", 0)
	peers := []*jmapPeer{trivetJMAPPeer(newNode(t, "ann")), cyrusJMAPPeer(t)}
	for _, p := range peers {
		for i := 0; i < size; i += 250 {
			p.fill(i, min(i+250, size))
		}
	}
	var screens, syncs [2][]time.Duration
	for round := range 21 {
		for i, p := range peers {
			screens[i] = append(screens[i], p.firstScreen())
			p.fill(size+round, size+round+1)
			syncs[i] = append(syncs[i], p.syncOne())
		}
	}
	t.Logf("%d messages; the very first request: Trivet %v, Cyrus %v", size, screens[0][0], screens[1][0])
	for name, times := range map[string][2][]time.Duration{"first screen": screens, "sync": syncs} {
		trivet, cyrus := median(times[0]), median(times[1])
		if t.Logf("%s: Trivet %v, Cyrus %v", name, trivet, cyrus); 2*trivet > cyrus {
			t.Errorf("%s: Trivet is not twice as fast", name)
		}
	}
}

// fill appends numbered messages to the inbox, in threads of three.
func (p *jmapPeer) fill(first, end int) {
	var command strings.Builder
	for i := first; i < end; i++ {
		date := time.Unix(1_700_000_000+60*int64(i), 0).UTC()
		raw := fmt.Sprintf("From: Sender %d <s%[1]d@example.net>\r\nTo: ann@example.org\r\nSubject: Topic %d\r\n"+
			"References: <t%[2]d@x>\r\nMessage-ID: <%d@x>\r\nDate: %s\r\n\r\n%s", i%97, i/3, i,
			date.Format(time.RFC1123Z), strings.Repeat("A line of text in the body of a message.\r\n", 25))
		fmt.Fprintf(&command, " %q {%d+}\r\n%s", date.Format("02-Jan-2006 15:04:05 -0700"), len(raw), raw)
	}
	p.must("APPEND INBOX%s", command.String())
}

func jmapIDsOf(call int, name, path string) string {
	return fmt.Sprintf(`{{A}},"#ids":{"resultOf":"%d","name":%q,"path":%q}`, call, name, path)
}

// timed returns how long some calls take, whose answers must match a pattern.
func (p *jmapPeer) timed(pattern string, calls ...string) time.Duration {
	begun := time.Now()
	reply := p.ask(calls...)
	defer reply.Want(pattern)
	return time.Since(begun)
}

func (p *jmapPeer) firstScreen() time.Duration {
	for _, state := range []string{"query", "emails", "threads", "mailboxes"} {
		delete(p.Vars, state)
	}
	fifty := `"list":[` + strings.Repeat(`"*",`, 49) + `"*"]`
	return p.timed(`[{"queryState":"{{query}}"},{"state":"{{emails}}",`+fifty+`},
		{"state":"{{threads}}",`+fifty+`},{"state":"{{mailboxes}}"}]`,
		`Email/query {`+jmapInboxQuery+`,"limit":50}`,
		`Email/get {`+jmapIDsOf(0, "Email/query", "/ids")+`,`+jmapListProperties+`}`,
		`Thread/get {`+jmapIDsOf(1, "Email/get", "/list/*/threadId")+`}`,
		`Mailbox/get {{{A}}}`)
}

func (p *jmapPeer) syncOne() time.Duration {
	return p.timed(`["*",{"list":["*"]},"*",{"list":["*"]},{"newState":"*"},{"added":[{"index":0}]}]`,
		`Email/changes {{{A}},"sinceState":"{{emails}}"}`,
		`Email/get {`+jmapIDsOf(0, "Email/changes", "/created")+`,`+jmapListProperties+`}`,
		`Mailbox/changes {{{A}},"sinceState":"{{mailboxes}}"}`,
		`Mailbox/get {`+jmapIDsOf(2, "Mailbox/changes", "/updated")+`}`,
		`Thread/changes {{{A}},"sinceState":"{{threads}}"}`,
		`Email/queryChanges {`+jmapInboxQuery+`,"sinceQueryState":"{{query}}"}`)
}
