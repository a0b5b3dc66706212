package node

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"gopkg.in/yaml.v3"

	"trivet/internal/base/partial"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/storage"
)

// withoutCase has the changes that testdata/changes.txt omits, by reason.
var withoutCase = map[string]string{
	"it acts on the node, its connections or the Raft configuration": `alert.test clock.confirm cluster.listen
		cluster.remove cluster.skip cluster.transfer cluster.trust connection.end encryption.rotate errand.stop verify.begin`,
	"it starts work, or records its result, and edits no setting": `account.erase activate archive.search backup.claim
		backup.drill backup.note backup.order backup.report backup.tokens calendar.pull calendar.refresh
		certificate.obtain database.convert database.retry erasure.scrub fetch.run move.begin schedule.run spam.digest
		spam.learn spam.teach sso.confirm sso.relink sso.sync tier.claim tier.repair webhook.test`,
	"it adds or removes the one object that its request names": `account.add account.shared.add assistant.remove certificate.remove
		cluster.invite dkim.remove dkim.rotate domain.add factor.remove fetch.add fetch.remove mask.add oauth.device.revoke
		password.add password.remove secondary.add secondary.remove session.end spam.correction.remove spam.forget
		spam.reputation.forget sso.remove sso.unlink`,
	"it acts on the messages or events that its request names": `queue.change spam.drop spam.held.release
		spam.held.remove spam.release webhook.resend webhook.skip`,
	"its request replaces one whole value, so the later change rightly wins": `account.invite account.password assistant.off assistant.on
		backup.drills calendar.revert certificate.import cluster.prefer database.feed database.outbox dkim.activate
		level.set site.attach site.level site.promote site.rollback sso.oauth.off sso.oauth.on`,
	"it is a step of a restore, which brings back old values on purpose": `backup.restore backup.settings level.restore
		site.recreate`,
	"it has the code of the operation for calendars or accounts": `contact.add contact.pull contact.remove contact.revert
		contact.set contact.share domain.remove domain.rename domain.restore`,
	"it needs a DNS provider": `cluster.failover.dns domain.provider.remove domain.provider.set domain.publish`,
	"it is repeated like the cases, but needs an outside service, a generated ID or a list": `account.entry.remove policy.save
		fetch.client.remove fetch.client.set fetch.set mask.remove mask.set sso.ldap sso.oidc sso.rotate`,
}

// A changeStep is a line of testdata/changes.txt.
type changeStep struct{ sign, operation, request, want string }

type changeCase []changeStep

func readChangeCases(t *testing.T) (cases []changeCase) {
	text, err := os.ReadFile("testdata/changes.txt")
	if err != nil {
		t.Fatal(err)
	}

	for paragraph := range strings.SplitSeq(string(text), "\n\n") {
		var c changeCase
		for line := range strings.Lines(paragraph) {
			if line[0] != '#' {
				call, want, _ := strings.Cut(line[2:], "|")
				operation, request, _ := strings.Cut(call, " ")
				c = append(c, changeStep{line[:1], operation, request, want})
			}
		}
		if c != nil {
			cases = append(cases, c)
		}
	}
	return cases
}

// step returns the first step that has one of the signs.
func (c changeCase) step(signs string) changeStep {
	return c[slices.IndexFunc(c, func(s changeStep) bool { return strings.Contains(signs, s.sign) })]
}

// subject returns the operation that the case tests.
func (c changeCase) subject() string {
	_, name := partial.Parse(context.Background(), c.step(">=").operation)
	return name
}

func TestEveryFeatureChangeHasACase(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)

	covered := map[string]bool{}
	for _, c := range readChangeCases(t) {
		covered[c.subject()] = true
	}
	for _, names := range withoutCase {
		for name := range strings.FieldsSeq(names) {
			if covered[name] {
				t.Errorf("%s is covered twice; take it out of withoutCase", name)
			}
			covered[name] = true
		}
	}

	for _, f := range n.features {
		for _, name := range f.Changes {
			if !covered[name] {
				t.Errorf("%s needs a case in testdata/changes.txt, or a reason in withoutCase", name)
			}
			delete(covered, name)
		}
	}
	if len(covered) > 0 {
		t.Errorf("no feature declares the changes %v", slices.Sorted(maps.Keys(covered)))
	}
}

// changePair is a leader, and a follower that applies each change late.
type changePair struct {
	leader, follower *Node
	words            *strings.Replacer
	number           int
}

func startChangePair(t *testing.T) *changePair {
	need.FullRun(t)
	hook := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(hook.Close)

	p := &changePair{number: 100, words: strings.NewReplacer("HOOK", hook.URL, "DIR", t.TempDir())}
	p.leader, _ = startNode(t, func(s *config.Settings) {
		s.Heartbeat = config.Duration(time.Second)
		s.Listen[config.ListenCluster] = "127.0.0.1:0"
		s.EgressAllow = append(s.EgressAllow, netip.MustParsePrefix("127.0.0.1/32"))
	})

	invite := changeStep{operation: "cluster.invite", request: "valid: 3600000000000, replica: true"} // it never leads
	invitation, _ := p.do(t.Context(), t, p.leader, invite, "").(cluster.Invitation)
	token, err := cluster.ParseToken(invitation.Token)
	if err != nil {
		t.Fatal(err)
	}

	o := Options{Dir: datadir.Dir(t.TempDir()), Settings: p.leader.Settings, Log: slog.New(slog.DiscardHandler)}
	o.Settings.Node = "two"
	if _, err := cluster.Join(t.Context(), o.Dir, token, o.Settings, cluster.JoinOptions{}); err != nil {
		t.Fatal(err)
	}

	t.Setenv(replica.FailpointVariable, "raft.apply.before=pause:10ms")
	p.follower, _ = serveNode(t, o)
	await.True(t, "the feature level", func() bool { return p.follower.Store.Level() == storage.Level })
	return p
}

var shortAddress = regexp.MustCompile(`@([,\]}\s])`)

// do performs a step on a node for the side a or b, and checks its result.
func (p *changePair) do(ctx context.Context, t *testing.T, n *Node, s changeStep, side string) any {
	fill := func(text string) string {
		return p.words.Replace(strings.NewReplacer("$", fmt.Sprint(p.number), "%", side).Replace(text))
	}

	var request map[string]any
	if err := yaml.Unmarshal([]byte(shortAddress.ReplaceAllString("{"+fill(s.request)+"}", "@example.org$1")), &request); err != nil {
		t.Errorf("%v: %v", s, err)
	}
	for key, value := range request {
		if text, isBytes := strings.CutPrefix(fmt.Sprint(value), "bytes:"); isBytes {
			request[key] = []byte(text)
		}
	}

	body, _ := json.Marshal(request)
	ctx, name := partial.Parse(ctx, s.operation)
	result, err := n.operations()[name](ctx, body)
	if err != nil {
		t.Errorf("%s %s on node %s: %v", name, body, n.ID(), err)
		return nil
	}

	got, _ := json.Marshal(result)
	for want := range strings.FieldsSeq(fill(s.want)) {
		if word, absent := strings.CutPrefix(want, "!"); strings.Contains(string(got), word) == absent {
			t.Errorf("%s: want %s, got %s", name, want, got)
		}
	}
	return result
}

// doAll performs the steps with a sign at the leader.
func (p *changePair) doAll(t *testing.T, c changeCase, sign string) {
	for _, s := range c {
		if s.sign != sign {
			continue
		}
		p.do(t.Context(), t, p.leader, s, "a")
		if strings.Contains(s.request+s.want, "%") {
			p.do(t.Context(), t, p.leader, s, "b")
		}
	}
}

// interrupted is a context that calls before ahead of each proposal, when the log asks it for a term.
type interrupted struct {
	context.Context
	before func()
}

func (c interrupted) Value(key any) any {
	if fmt.Sprintf("%T", key) == "precondition.termKey" {
		c.before()
	}
	return c.Context.Value(key)
}

// run makes the leader's change ahead of the follower's write with a number, or for 0 ahead of its whole
// request. It returns how often the follower has written.
func (p *changePair) run(t *testing.T, c changeCase, ahead int64) int64 {
	p.number++
	p.do(t.Context(), t, p.leader, changeStep{operation: "account.set", request: "address: u$@, remove_password: true"}, "")
	p.doAll(t, c, ".")

	theirs := sync.OnceFunc(func() { p.do(t.Context(), t, p.leader, c.step("<="), "a") })
	if ahead == 0 {
		theirs()
	}

	var writes atomic.Int64
	ctx := interrupted{t.Context(), func() {
		if writes.Add(1) == ahead {
			theirs()
		}
	}}
	p.do(ctx, t, p.follower, c.step(">="), "b")
	theirs() // if this run had fewer writes than the first

	p.doAll(t, c, "?")
	if t.Failed() {
		t.Fatalf("the leader's change came ahead of write %d", ahead)
	}
	return writes.Load()
}

// Each case runs on a follower that is behind, and then with a concurrent change ahead of each of its writes.
func TestConfirmedChangesStay(t *testing.T) {
	p := startChangePair(t)
	if _, err := p.leader.Store.CreateDomain(t.Context(), "other.example"); err != nil {
		t.Fatal(err)
	}

	for _, c := range readChangeCases(t) {
		t.Run(c.subject(), func(t *testing.T) {
			writes := p.run(t, c, 0)
			if writes == 0 {
				t.Fatal("no write of the follower was seen")
			}
			for i := range writes {
				p.run(t, c, i+1)
			}
		})
	}
}

// A node that is cut off cannot know that the cluster already has the settings of a file.
func TestSettingsAreNotConfirmedWithoutALeader(t *testing.T) {
	p := startChangePair(t)
	apply := changeStep{operation: "settings.apply", request: `text: "[policy]\nsubmission-messages = 50"`}
	p.do(t.Context(), t, p.follower, apply, "")
	if err := p.leader.Raft.Close(); err != nil {
		t.Fatal(err)
	}

	result, err := p.follower.operations()[apply.operation](t.Context(), []byte(`{"text":"[policy]\nsubmission-messages = 50"}`))
	if err == nil {
		t.Errorf("got %+v, want an error", result)
	}
}

// Edits of one group on both nodes all succeed, although related changes never pause at the leader.
func TestParallelChangesAllSucceed(t *testing.T) {
	p := startChangePair(t)
	do := func(n *Node, operation, request, want string) {
		p.do(t.Context(), t, n, changeStep{"", operation, request, want}, "")
	}
	do(p.leader, "group.add", "address: board@, owner: admin@, senders: members, members: [admin@]", "")

	var flood, edits sync.WaitGroup
	var done atomic.Bool
	for range 4 {
		flood.Go(func() {
			for !done.Load() {
				do(p.leader, "account.disable", "address: admin@, disabled: false", "")
			}
		})
	}

	var members []string
	for i := range 32 {
		member := fmt.Sprintf("p%d@example.net", i)
		members = append(members, member)
		edits.Go(func() { do([]*Node{p.leader, p.follower}[i%2], "group.set", "address: board@, join: ["+member+"]", "") })
	}
	edits.Wait()
	done.Store(true)
	flood.Wait()

	do(p.leader, "group.show", "name: board@", strings.Join(members, " "))
}

// A site's rules and its deployment each ask for a login. Two requests drop one each, and the later must be refused.
func TestDeploymentBesideAChangeOfRulesIsRefused(t *testing.T) {
	const login = "[[rule]]\nallow = ['accounts']"
	p := startChangePair(t)
	deploy := func(ctx context.Context, n *Node, rules string) error {
		var files bytes.Buffer
		archive := zip.NewWriter(&files)
		_ = archive.AddFS(fstest.MapFS{"index.html": {Data: []byte("secret")}, "site.toml": {Data: []byte(rules)}})
		archive.Close()

		_, err := n.sites.Deploy(ctx, fmt.Sprint("s", p.number), storage.Production, true, &files)
		return err
	}

	for ahead := int64(1); ; ahead++ {
		p.number++
		p.doAll(t, changeCase{{".", "site.add", fmt.Sprintf("name: s$, hosts: [s$.example.org], rules: %q", login), ""}}, ".")
		if err := deploy(t.Context(), p.leader, login); err != nil {
			t.Fatal(err)
		}

		var writes atomic.Int64
		err := deploy(interrupted{t.Context(), func() {
			if writes.Add(1) == ahead {
				p.doAll(t, changeCase{{".", "site.configure", `name: s$, rules: ""`, "!production:"}}, ".")
			}
		}}, p.follower, "")

		wouldOpen, refused := writes.Load() >= ahead, strings.Contains(fmt.Sprint(err), "would open")
		if wouldOpen != refused || !wouldOpen && (ahead == 1 || err != nil) {
			t.Fatalf("with the change ahead of write %d of %d, the deployment has the error %v", ahead, writes.Load(), err)
		}
		if !wouldOpen {
			return
		}
	}
}
