package cluster

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"trivet/test/internal/harness"
)

// alertee is an operator with a webhook, a push service and a mailbox at another provider.
type alertee struct {
	*harness.World
	mailbox    *harness.Sink
	url        string
	env, flags []string // for nodes
	pushes     atomic.Int32
	refuse     atomic.Int32 // so many posts

	lock  sync.Mutex
	posts []alertPost
}

type alertPost struct{ Topic, State, Status, Check, Advice, Text string }

func newAlertee(t *testing.T) *alertee {
	a := &alertee{World: harness.NewWorld(t)}
	server := httptest.NewTLSServer(a)
	t.Cleanup(server.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	if err := os.WriteFile(roots, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	a.mailbox, a.url = a.Sink("pager.example"), server.URL
	a.env = []string{"SSL_CERT_FILE=" + roots}
	a.flags = append(a.World.Flags(domain), "--egress-allow", "127.0.0.1/32")
	return a
}

func (a *alertee) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var post alertPost
	switch {
	case r.URL.Path == "/push":
		a.pushes.Add(1)
	case a.refuse.Add(-1) >= 0 || json.NewDecoder(r.Body).Decode(&post) != nil:
		w.WriteHeader(http.StatusBadGateway)
	default:
		a.lock.Lock()
		defer a.lock.Unlock()
		a.posts = append(a.posts, post)
	}
}

func (a *alertee) posted() []alertPost {
	a.lock.Lock()
	defer a.lock.Unlock()
	return slices.Clone(a.posts)
}

func (a *alertee) subscribe(t *testing.T, n *harness.Node, flags ...string) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	n.Caller(t).Enter("admin", password).Ask("/account/notifications", "endpoint", a.url+"/push",
		"p256dh", encode(key.PublicKey().Bytes()), "auth", encode(make([]byte, 16)))
	a.pushes.Store(0)
	n.Command(a.url+"/s3cret", append([]string{"alert", "set", "--webhook", "-", "--push",
		"--mail", "me@pager.example", "--every", "100ms"}, flags...)...)
}

// hears waits until the last word on each topic is a status, by webhook and by mail.
func (a *alertee) hears(n *harness.Node, status string, topics ...string) {
	a.T.Helper()
	for _, topic := range topics {
		n.Wait("telling that "+topic+" is "+status, func() bool {
			posts, last := a.posted(), ""
			for _, p := range posts {
				if p.Topic == topic {
					last = p.Status
				}
			}
			return last == status && a.mailed(topic, status == "ok")
		})
	}
}

// pushed waits for a push since the last call.
func (a *alertee) pushed(n *harness.Node) {
	n.Wait("pushing", func() bool { return a.pushes.Swap(0) > 0 })
}

func (a *alertee) mailed(topic string, resolved bool) bool {
	posts, word, says := a.posted(), "Alert", "Next step: "
	if resolved {
		word, says = "Resolved", "This problem is resolved."
	}
	i := slices.IndexFunc(posts, func(p alertPost) bool { return p.Topic == topic })
	_, title, _ := strings.Cut(posts[i].Text, ": ") // unlike Check, it has host names
	subject, _, _ := strings.Cut(title, " (")
	return slices.ContainsFunc(a.mailbox.Got(), func(m harness.SinkMessage) bool {
		return strings.Contains(m.Data, "Subject: "+word+": "+subject) &&
			strings.Contains(m.Data, says) && strings.Contains(m.Data, "DKIM-Signature:")
	})
}

// heardOnce checks that each topic was raised once, with its next step, and resolved once.
func (a *alertee) heardOnce(topics ...string) {
	a.T.Helper()
	states := map[string]string{}
	for _, p := range a.posted() {
		states[p.Topic] += p.State + " "
		if p.Advice == "" {
			a.T.Errorf("no next step: %+v", p)
		}
	}
	for _, topic := range topics {
		if states[topic] != "firing resolved " {
			a.T.Errorf("%s: %s", topic, states[topic])
		}
	}
}

// alertsSettled waits until the node knows that all was received.
func alertsSettled(n *harness.Node) {
	n.Wait("done with sending", func() bool {
		return strings.Contains(string(n.Command("", "alert", "show")), `"unsent":[]`)
	})
}

// alertTimeServer is an hour ahead.
func alertTimeServer(t *testing.T) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for p := make([]byte, 48); ; {
			_, from, err := conn.ReadFrom(p)
			if err != nil {
				return
			}
			s := time.Now().Unix() + 2208988800 + 3600
			now := []byte{byte(s >> 24), byte(s >> 16), byte(s >> 8), byte(s), 0, 0, 0, 0}
			conn.WriteTo(slices.Concat([]byte{4<<3 | 4, 1}, p[2:24], p[40:], now, now), from)
		}
	}()
	return conn.LocalAddr().String()
}

func alertDMARCReport(n *harness.Node, count int, result string) {
	n.Hand("r@elsewhere.example", "postmaster@"+domain, fmt.Sprintf(`From: r@elsewhere.example
Subject: Report Domain: %[1]s Submitter: elsewhere.example Report-ID: <%[3]s>
MIME-Version: 1.0
Content-Type: application/xml

<?xml version="1.0"?><feedback><report_metadata><org_name>E</org_name><report_id>%[3]s</report_id>
<date_range><begin>%[4]d</begin><end>%[4]d</end></date_range></report_metadata>
<policy_published><domain>%[1]s</domain><p>none</p></policy_published>
<record><row><source_ip>192.0.2.2</source_ip><count>%[2]d</count><policy_evaluated>
<disposition>none</disposition><dkim>%[3]s</dkim><spf>%[3]s</spf></policy_evaluated></row>
<identifiers><header_from>%[1]s</header_from></identifiers></record></feedback>
`, domain, count, result, time.Now().Unix()))
}

func TestAlertsOfANode(t *testing.T) {
	t.Parallel()
	a, n := newAlertee(t), harness.SetUp(t, t.TempDir())
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	if out, err := harness.Tool(t, "", "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days",
		"1", "-subj", "/CN=mx", "-addext", "subjectAltName=DNS:mx."+domain,
		"-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	index := filepath.Join(n.Data, "local", "search") // a file in its place stops it
	if err := errors.Join(os.RemoveAll(index), os.MkdirAll(filepath.Dir(index), 0o700),
		os.WriteFile(index, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	a.Record("mx." + domain + ". 1 A 192.0.2.25")
	a.Record("2.0.0.127.bl.spamcop.net. 1 A 127.0.0.2")
	a.Record("25.2.0.192.bl.spamcop.net. 1 A 127.0.0.2")
	a.Record(`elsewhere.example. 60 TXT "v=spf1 ip4:127.0.0.0/8 -all"`)
	a.Record(`_dmarc.elsewhere.example. 60 TXT "v=DMARC1; p=none"`)
	a.Address("down.example")
	n.Env, n.Flags = a.env, append(a.flags, "--tls-cert", cert, "--tls-key", key)
	n.Start()
	t.Cleanup(n.Stop)
	ahead := n.WithClock()
	alertDMARCReport(n, 50, "fail")
	n.Command("", "alias", "add", "away@"+domain, "x@down.example")
	n.Hand("r@elsewhere.example", "away@"+domain,
		string(harness.PlainMessage("r@elsewhere.example", "away@"+domain, "stuck")))
	a.refuse.Store(2)
	a.subscribe(t, n, "--ntp", alertTimeServer(t))
	ahead("22h")
	self, _ := n.Status()
	warnings := []string{"backup", "queue", "certificate", "dmarc", "search/" + self.Node}
	failures := []string{"clock", "blocklist/bl.spamcop.net"}
	a.hears(n, "warn", warnings...)
	a.hears(n, "fail", failures...)
	a.pushed(n)
	alertsSettled(n)
	n.Stop()
	if err := os.Remove(index); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.Wait("showing what fires", func() bool {
		_, metrics := n.Asks("/metrics")
		return strings.Contains(metrics, `trivet_alerts{kind="dmarc"} 1`)
	})
	_, page, _ := n.Caller(t).Enter("admin", password).Ask("/admin/alerts")
	if !strings.Contains(page, "50 of 50 messages") || strings.Contains(page, "s3cret") {
		t.Errorf("the page:\n%s", page)
	}

	ahead("0s")
	a.Forget("25.2.0.192.bl.spamcop.net.")
	alertDMARCReport(n, 5000, "pass")
	n.Command("", "backup", t.TempDir())
	n.Command("", "alert", "set", "--ntp", "")
	all := append(warnings, failures...)
	a.hears(n, "ok", all...)
	a.pushed(n)
	a.heardOnce(all...)
}

func TestAlertSettings(t *testing.T) {
	t.Parallel()
	a, n := newAlertee(t), harness.NewNode(t)
	office := harness.Office{Node: n}
	office.Run("alert set --every 100ms --mute blocklist", `"administrators":["admin@`)
	n.Arrives("admin@"+domain, "Subject: Alert: backups")
	n.BackUp(t.TempDir())
	n.Arrives("admin@"+domain, "Subject: Resolved: backups")

	n.Command("", "alert", "set", "--mail", "")
	office.Has(doctor(office), "they go to nobody")

	for says, args := range map[string][]string{
		"no receiver":  {"test"},
		"one of disk":  {"set", "--mute", "disc"},
		"100ms to":     {"set", "--every", "often"},
		"egress-allow": {"set", "--webhook", "-"},
	} {
		_, err := n.Try(a.url+"/s3cret", append([]string{"alert"}, args...)...)
		if got := fmt.Sprint(err); !strings.Contains(got, says) || strings.Contains(got, "s3cret") {
			t.Errorf("%v: %v", args, err)
		}
	}
	n.Caller(t).Enter("admin", password).Ask("/admin/alerts", "do", "alert-set", "every", "1m",
		"mail", "nobody@"+domain+", admin@"+domain)
	if _, err := n.Try("", "alert", "test"); !strings.Contains(fmt.Sprint(err), "nobody@") {
		t.Errorf("a test with a wrong address: %v", err)
	}
	n.Arrives("admin@"+domain, "Subject: Alert: test")
}

func TestAlertFromAFullDisk(t *testing.T) {
	t.Parallel()
	a, disk := newAlertee(t), harness.SmallDisk(t, "2g")
	resize := func(size int64) {
		err := unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size))
		if err != nil {
			t.Fatal(err)
		}
	}
	n := harness.SetUp(t, filepath.Join(disk, "data"))
	n.Env, n.Flags = a.env, append(a.flags, "--disk-reserve", "64MiB")
	n.Start()
	t.Cleanup(n.Stop)
	a.subscribe(t, n, "--mute", "backup")
	self, _ := n.Status()
	resize(harness.DiskUse(disk) + 16<<20)
	harness.FillDisk(t, disk, 0)
	a.hears(n, "fail", "disk/"+self.Node)
	a.pushed(n)
	resize(2 << 30)
	a.hears(n, "ok", "disk/"+self.Node)
	a.heardOnce("disk/" + self.Node)
	if slices.ContainsFunc(a.posted(), func(p alertPost) bool { return p.Topic == "backup" }) {
		t.Error("a muted kind was told")
	}
}

// The senders die one after the other, until there is no quorum, and come back.
func TestAlertsOfACluster(t *testing.T) {
	t.Parallel()
	a, clock := newAlertee(t), filepath.Join(t.TempDir(), "clock")
	env := append(a.env, "TRIVET_CLOCK_FILE="+clock)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: a.flags, Env: func(int) []string { return env }})
	byName := map[string]*harness.Node{}
	for _, n := range c.Nodes {
		self, _ := n.Status()
		byName["node/"+self.Node] = n
	}
	names := slices.Sorted(maps.Keys(byName))
	first, second, last := byName[names[0]], byName[names[1]], byName[names[2]]
	a.subscribe(t, last)
	a.hears(last, "warn", "backup")
	last.Wait("counting elections", func() bool {
		c.Leader().Try("", "cluster", "transfer")
		return strings.Contains(string(last.Command("", "alert", "show")), "leader elections")
	})
	a.hears(last, "warn", "elections")
	c.Settle()
	c.SetClock(clock, 20*time.Minute)
	a.hears(last, "ok", "elections")

	alertsSettled(last)
	first.Kill()
	a.hears(last, "fail", names[0])
	alertsSettled(last)
	a.pushed(last)
	second.Kill()
	a.hears(last, "fail", names[1], "node")
	a.pushed(last)
	out, err := last.Try("", "doctor", "--offline")
	if err == nil || !json.Valid(out) ||
		!strings.Contains(string(out), `"quorum","status":"fail"`) {
		t.Errorf("doctor without a quorum: %v\n%s", err, out)
	}
	second.Launch()
	first.Start()
	last.Wait("backing up", func() bool {
		last.Try("", "backup", t.TempDir())
		return !strings.Contains(string(last.Command("", "alert", "show")), "there is no backup")
	})
	a.hears(last, "ok", names[0], names[1], "node", "backup")
	a.heardOnce("backup") // the others may truly come and go on a busy machine
}
