package mail

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// TestJMAPModel changes mail by IMAP, SMTP and JMAP on random nodes, and kills leaders during
// deliveries. A client that asks random nodes only for changes must always hold what the server has.
func TestJMAPModel(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	m := &jmapModel{t: t, cluster: harness.NewCluster(t, 3, "ann"), records: map[any]any{}, states: map[string]any{},
		Rand: seeds.Rand(0)}
	m.connect()
	m.records, m.states, m.list = m.everything()
	for step := 1; step <= 120; step++ {
		m.change(step)
		if step%45 == 0 {
			m.killLeader(step)
		}
		if m.IntN(4) == 0 {
			m.check()
		}
	}
	m.check()
	m.cluster.Agree()
}

type jmapModel struct {
	*rand.Rand
	t       *testing.T
	cluster *harness.Cluster
	peers   []*harness.JMAPPeer

	records map[any]any    // by id
	states  map[string]any // by type, and of the query
	list    []any
}

var jmapModelTypes = []string{"Mailbox", "Thread", "Email"}

func (m *jmapModel) connect() {
	m.peers = nil
	for _, n := range m.cluster.Alive() {
		m.peers = append(m.peers, harness.TrivetJMAPPeer(n))
	}
}

func (m *jmapModel) peer() *harness.JMAPPeer { return m.peers[m.IntN(len(m.peers))] }

func (m *jmapModel) call(format string, args ...any) jmap.Record {
	m.t.Helper()
	return m.peer().Call(fmt.Sprintf(format, args...)).Want(`{"type":"-"}`).Value.(jmap.Record)
}

func (m *jmapModel) deliver(seed int) error {
	return m.cluster.Offer(harness.NewMail(uint64(seed), 500, "ann@"+domain), seed)
}

func (m *jmapModel) killLeader(step int) {
	leader, delivered := m.cluster.Leader(), make(chan error, 1)
	go func() { delivered <- m.deliver(1000 + step) }()
	leader.Kill()
	for _, err := range []error{<-delivered, m.deliver(2000 + step)} {
		if err != nil {
			m.t.Fatal(err)
		}
	}
	leader.Start()
	m.cluster.Settle()
	m.connect()
}

func (m *jmapModel) change(step int) {
	p, boxes := m.peer(), []string{"INBOX", "INBOX", "Archive", "Trash"}
	p.Must("SELECT %s", boxes[m.IntN(4)])
	first, other := 1+m.IntN(1+step/4), boxes[m.IntN(4)]
	switch n := m.IntN(16); {
	case n < 4:
		p.Fill(step/2, step/2+1)
	case n < 6:
		if err := m.deliver(step); err != nil {
			m.t.Fatal(err)
		}
	case n < 9:
		p.Must("UID STORE %d:%d FLAGS (%s)", first, first+3, []string{`\Seen`, `\Deleted`, "Tax"}[m.IntN(3)])
	case n < 11:
		p.Must("UID %s %d %s", []string{"COPY", "MOVE"}[m.IntN(2)], first, other)
	case n < 12:
		p.Must("EXPUNGE")
	case n < 14: // these may be refused
		p.IMAP.Command("%s", []string{"CREATE a/b", "DELETE a", "RENAME a c", "DELETE c/b", "UID COPY 1:9 a"}[m.IntN(5)])
	default:
		for _, id := range m.call(`Email/query {{{A}},"position":%d,"limit":1}`, m.IntN(5))["ids"].([]any) {
			p.Call(fmt.Sprintf(`Email/set {{{A}},"update":{%q:{"keywords":{"$flagged":true},"mailboxIds":{"{{%s}}":true}}}}`,
				id, other)).Want(`{"notUpdated":null}`)
			p.Must("SELECT %s", other)
			if found := p.Must("SEARCH FLAGGED UNDELETED EMAILID %s", id); !strings.Contains(found, "* SEARCH ") {
				m.t.Fatalf("IMAP does not show the update of %s: %s", id, found)
			}
		}
	}
}

// get stores records, and returns their state.
func (m *jmapModel) get(kind, ids string, into map[any]any) any {
	r := m.call(`%s/get {{{A}},"ids":%s}`, kind, ids)
	for _, record := range r["list"].([]any) {
		into[record.(jmap.Record)["id"]] = record
	}
	return r["state"]
}

func (m *jmapModel) everything() (records map[any]any, states map[string]any, list []any) {
	query := m.call(`Email/query {%s}`, harness.JMAPInboxQuery)
	records, states = map[any]any{}, map[string]any{"query": query["queryState"]}
	for _, kind := range jmapModelTypes {
		states[kind] = m.get(kind, "null", records)
	}
	return records, states, query["ids"].([]any)
}

func (m *jmapModel) follow(kind string) {
	for more := true; more; {
		r := m.call(`%s/changes {{{A}},"sinceState":%q,"maxChanges":%d}`, kind, m.states[kind], 1+m.IntN(5))
		for _, id := range slices.Concat(r["created"].([]any), r["updated"].([]any)) {
			m.get(kind, fmt.Sprintf("[%q]", id), m.records)
		}
		for _, id := range r["destroyed"].([]any) {
			delete(m.records, id)
		}
		m.states[kind], more = r["newState"], r["hasMoreChanges"].(bool)
	}
}

func (m *jmapModel) check() {
	for _, kind := range jmapModelTypes {
		m.follow(kind)
	}
	r := m.call(`Email/queryChanges {%s,"sinceQueryState":%q}`, harness.JMAPInboxQuery, m.states["query"])
	m.states["query"] = r["newQueryState"]
	m.list = slices.DeleteFunc(m.list, func(id any) bool { return slices.Contains(r["removed"].([]any), id) })
	for _, item := range r["added"].([]any) {
		m.list = slices.Insert(m.list, int(item.(jmap.Record)["index"].(float64)), item.(jmap.Record)["id"])
	}
	records, states, list := m.everything()
	if got, want := []any{m.states, m.list, m.records}, []any{states, list, records}; !reflect.DeepEqual(got, want) {
		m.t.Fatalf("the client has\n%v\nthe server\n%v", got, want)
	}
}

// 9698 3: JMAPACCESS is announced to logins that would work in JMAP.
func TestJMAPAccess(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	n, _ := harness.NewTLSNode(t)
	n.Command("only for IMAP", "account", "app-password", "add", "admin@"+domain, "a", "--scope", "imap", "--password-stdin")
	n.Command("for everything", "account", "app-password", "add", "admin@"+domain, "b", "--password-stdin")
	url := fmt.Sprintf(`* JMAPACCESS "https://mail.%s:%s/.well-known/jmap"`, domain, harness.Port(n.At("https")))
	for secret, offered := range map[string]bool{password: true, "for everything": true, "only for IMAP": false} {
		r := harness.DialRaw(t, n.At("imap"))
		login, answer := string(r.Command("LOGIN admin@%s %q", domain, secret)), string(r.Command("GETJMAPACCESS"))
		if !strings.Contains(login, " OBJECTID") || strings.Contains(login, " JMAPACCESS") != offered ||
			strings.Contains(answer, url) != offered {
			t.Errorf("with %q: %s%s", secret, login, answer)
		}
		r.Close()
	}
}
