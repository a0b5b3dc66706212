package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestBenchJMAP measures a client's first screen, and its sync after a new message, on Trivet and
// Cyrus in turns. At the full size, Trivet's medians must be at most half of Cyrus's.
func TestBenchJMAP(t *testing.T) {
	need.Long(t, "make benchjmap")
	const fullSize = 100_000
	size := harness.Number(t, "TRIVET_BENCH_SIZE", fullSize)
	peers := []*harness.JMAPPeer{harness.TrivetJMAPPeer(harness.NewNode(t, "ann")), harness.CyrusJMAPPeer(t)}
	for _, p := range peers {
		for i := 0; i < size; i += 250 {
			p.Fill(i, min(i+250, size))
		}
	}
	var screens, syncs [2][]time.Duration
	for round := range 21 {
		for i, p := range peers {
			screens[i] = append(screens[i], firstScreen(p))
			p.Fill(size+round, size+round+1)
			syncs[i] = append(syncs[i], syncOne(p))
		}
	}
	t.Logf("%d messages; the very first request: Trivet %v, Cyrus %v", size, screens[0][0], screens[1][0])
	for name, times := range map[string][2][]time.Duration{"first screen": screens, "sync": syncs} {
		trivet, cyrus := median(times[0]), median(times[1])
		t.Logf("%s: Trivet %v, Cyrus %v", name, trivet, cyrus)
		if size >= fullSize && 2*trivet > cyrus {
			t.Errorf("%s: Trivet is not twice as fast", name)
		}
	}
}

func jmapIDsOf(call int, name, path string) string {
	return fmt.Sprintf(`{{A}},"#ids":{"resultOf":"%d","name":%q,"path":%q}`, call, name, path)
}

// timed returns how long some calls take, whose answers must match a pattern.
func timed(p *harness.JMAPPeer, pattern string, calls ...string) time.Duration {
	begun := time.Now()
	reply := p.Ask(calls...)
	defer reply.Want(pattern)
	return time.Since(begun)
}

func firstScreen(p *harness.JMAPPeer) time.Duration {
	for _, state := range []string{"query", "emails", "threads", "mailboxes"} {
		delete(p.Vars, state)
	}
	fifty := `"list":[` + strings.Repeat(`"*",`, 49) + `"*"]`
	return timed(p, `[{"queryState":"{{query}}"},{"state":"{{emails}}",`+fifty+`},
		{"state":"{{threads}}",`+fifty+`},{"state":"{{mailboxes}}"}]`,
		`Email/query {`+harness.JMAPInboxQuery+`,"limit":50}`,
		`Email/get {`+jmapIDsOf(0, "Email/query", "/ids")+`,`+harness.JMAPListProperties+`}`,
		`Thread/get {`+jmapIDsOf(1, "Email/get", "/list/*/threadId")+`}`,
		`Mailbox/get {{{A}}}`)
}

func syncOne(p *harness.JMAPPeer) time.Duration {
	return timed(p, `["*",{"list":["*"]},"*",{"list":["*"]},{"newState":"*"},{"added":[{"index":0}]}]`,
		`Email/changes {{{A}},"sinceState":"{{emails}}"}`,
		`Email/get {`+jmapIDsOf(0, "Email/changes", "/created")+`,`+harness.JMAPListProperties+`}`,
		`Mailbox/changes {{{A}},"sinceState":"{{mailboxes}}"}`,
		`Mailbox/get {`+jmapIDsOf(2, "Mailbox/changes", "/updated")+`}`,
		`Thread/changes {{{A}},"sinceState":"{{threads}}"}`,
		`Email/queryChanges {`+harness.JMAPInboxQuery+`,"sinceQueryState":"{{query}}"}`)
}
