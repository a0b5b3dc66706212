package test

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
)

// alertee is an operator with a web hook, a push service and a mailbox at another provider.
type alertee struct {
	*world
	mailbox    *sink
	url        string
	env, flags []string // for nodes
	pushes     atomic.Int32
	refuse     atomic.Int32 // so many posts

	lock  sync.Mutex
	posts []alertPost
}

type alertPost struct{ Topic, State, Status, Check, Advice string }

func newAlertee(t *testing.T) *alertee {
	a := &alertee{world: newWorld(t)}
	server := httptest.NewTLSServer(a)
	t.Cleanup(server.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	if err := os.WriteFile(roots, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}
	a.mailbox, a.url = a.sink("pager.example"), server.URL
	a.env = []string{"SSL_CERT_FILE=" + roots}
	a.flags = append(a.world.flags(domain), "--egress-allow", "127.0.0.1/32")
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

func (a *alertee) subscribe(t *testing.T, n *node, flags ...string) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	n.caller(t).enter("admin", password).ask("/account/notifications", "endpoint", a.url+"/push",
		"p256dh", encode(key.PublicKey().Bytes()), "auth", encode(make([]byte, 16)))
	a.pushes.Store(0)
	n.command(a.url+"/s3cret", append([]string{"alert", "set", "--webhook", "-", "--push",
		"--mail", "me@pager.example", "--every", "100ms"}, flags...)...)
}

// hears waits until the last word on each topic is a status, by web hook and by mail.
func (a *alertee) hears(n *node, status string, topics ...string) {
	a.t.Helper()
	for _, topic := range topics {
		n.wait("telling that "+topic+" is "+status, func() bool {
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
func (a *alertee) pushed(n *node) {
	n.wait("pushing", func() bool { return a.pushes.Swap(0) > 0 })
}

func (a *alertee) mailed(topic string, resolved bool) bool {
	posts, word, says := a.posted(), "Alert", "Next step: "
	if resolved {
		word, says = "Resolved", "This problem is resolved."
	}
	i := slices.IndexFunc(posts, func(p alertPost) bool { return p.Topic == topic })
	return slices.ContainsFunc(a.mailbox.got(), func(m sunk) bool {
		return strings.Contains(m.data, "Subject: "+word+": "+posts[i].Check) &&
			strings.Contains(m.data, says) && strings.Contains(m.data, "DKIM-Signature:")
	})
}

// heardOnce checks that each topic was raised once, with its next step, and resolved once.
func (a *alertee) heardOnce(topics ...string) {
	a.t.Helper()
	states := map[string]string{}
	for _, p := range a.posted() {
		if states[p.Topic] += p.State + " "; p.Advice == "" {
			a.t.Errorf("no next step: %+v", p)
		}
	}
	for _, topic := range topics {
		if states[topic] != "firing resolved " {
			a.t.Errorf("%s: %s", topic, states[topic])
		}
	}
}

// alertsSettled waits until the node knows that all was received.
func (n *node) alertsSettled() {
	n.wait("done with sending", func() bool {
		return strings.Contains(string(n.command("", "alert", "show")), `"unsent":[]`)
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

func (n *node) alertDMARCReport(count int, result string) {
	n.hand("r@elsewhere.example", "postmaster@"+domain, fmt.Sprintf(`From: r@elsewhere.example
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
	a, n := newAlertee(t), setUp(t, t.TempDir())
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	if out, err := tool(t, "", "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days",
		"1", "-subj", "/CN=mx", "-addext", "subjectAltName=DNS:mx."+domain,
		"-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	index := filepath.Join(n.data, "local", "search") // a file in its place stops it
	if err := errors.Join(os.RemoveAll(index), os.MkdirAll(filepath.Dir(index), 0o700),
		os.WriteFile(index, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	a.record("mx." + domain + ". 1 A 192.0.2.25")
	a.record("2.0.0.127.bl.spamcop.net. 1 A 127.0.0.2")
	a.record("25.2.0.192.bl.spamcop.net. 1 A 127.0.0.2")
	a.record(`elsewhere.example. 60 TXT "v=spf1 ip4:127.0.0.0/8 -all"`)
	a.record(`_dmarc.elsewhere.example. 60 TXT "v=DMARC1; p=none"`)
	a.address("down.example")
	n.env, n.flags = a.env, append(a.flags, "--tls-cert", cert, "--tls-key", key)
	n.start()
	t.Cleanup(n.stop)
	ahead := n.withClock()
	n.alertDMARCReport(50, "fail")
	n.command("", "alias", "add", "away@"+domain, "x@down.example")
	n.hand("r@elsewhere.example", "away@"+domain,
		string(letter("r@elsewhere.example", "away@"+domain, "stuck")))
	a.refuse.Store(2)
	a.subscribe(t, n, "--ntp", alertTimeServer(t))
	ahead("22h")
	self, _ := n.status()
	warnings := []string{"backup", "queue", "certificate", "dmarc", "search/" + self.Node}
	failures := []string{"clock", "blocklist/bl.spamcop.net"}
	a.hears(n, "warn", warnings...)
	a.hears(n, "fail", failures...)
	a.pushed(n)
	n.alertsSettled()
	n.stop()
	if err := os.Remove(index); err != nil {
		t.Fatal(err)
	}
	n.start()
	n.wait("showing what fires", func() bool {
		_, metrics := n.asks("/metrics")
		return strings.Contains(metrics, `trivet_alerts{kind="dmarc"} 1`)
	})
	_, page, _ := n.caller(t).enter("admin", password).ask("/admin/alerts")
	if !strings.Contains(page, "50 of 50 messages") || strings.Contains(page, "s3cret") {
		t.Errorf("the page:\n%s", page)
	}

	ahead("0s")
	a.forget("25.2.0.192.bl.spamcop.net.")
	n.alertDMARCReport(5000, "pass")
	n.command("", "backup", t.TempDir())
	n.command("", "alert", "set", "--ntp", "")
	all := append(warnings, failures...)
	a.hears(n, "ok", all...)
	a.pushed(n)
	a.heardOnce(all...)
}

func TestAlertSettings(t *testing.T) {
	t.Parallel()
	a, n := newAlertee(t), newNode(t)
	for says, args := range map[string][]string{
		"no receiver":  {"test"},
		"one of disk":  {"set", "--mute", "disc"},
		"100ms to":     {"set", "--every", "often"},
		"egress-allow": {"set", "--webhook", "-"},
	} {
		_, err := n.try(a.url+"/s3cret", append([]string{"alert"}, args...)...)
		if got := fmt.Sprint(err); !strings.Contains(got, says) || strings.Contains(got, "s3cret") {
			t.Errorf("%v: %v", args, err)
		}
	}
	n.caller(t).enter("admin", password).ask("/admin/alerts", "do", "alert-set", "every", "1m",
		"mail", "nobody@"+domain+", admin@"+domain)
	if _, err := n.try("", "alert", "test"); !strings.Contains(fmt.Sprint(err), "nobody@") {
		t.Errorf("a test with a wrong address: %v", err)
	}
	n.arrives("admin@"+domain, "Subject: Alert: test")
}

func TestAlertFromAFullDisk(t *testing.T) {
	t.Parallel()
	a, disk := newAlertee(t), smallDisk(t, "2g")
	resize := func(size int64) {
		err := unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size))
		if err != nil {
			t.Fatal(err)
		}
	}
	n := setUp(t, filepath.Join(disk, "data"))
	n.env, n.flags = a.env, append(a.flags, "--disk-reserve", "64MiB")
	n.start()
	t.Cleanup(n.stop)
	a.subscribe(t, n, "--mute", "backup")
	self, _ := n.status()
	resize(diskUse(disk) + 16<<20)
	fill(t, disk, 0)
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
	c := startCluster(t, 3, clusterOptions{flags: a.flags, env: func(int) []string { return env }})
	byName := map[string]*node{}
	for _, n := range c.nodes {
		self, _ := n.status()
		byName["node/"+self.Node] = n
	}
	names := slices.Sorted(maps.Keys(byName))
	first, second, last := byName[names[0]], byName[names[1]], byName[names[2]]
	a.subscribe(t, last)
	a.hears(last, "warn", "backup")
	last.wait("counting elections", func() bool {
		c.leader().try("", "cluster", "transfer")
		return strings.Contains(string(last.command("", "alert", "show")), "leader elections")
	})
	a.hears(last, "warn", "elections")
	c.settle()
	c.setClock(clock, 20*time.Minute)
	a.hears(last, "ok", "elections")

	last.alertsSettled()
	first.kill()
	a.hears(last, "fail", names[0])
	last.alertsSettled()
	a.pushed(last)
	second.kill()
	a.hears(last, "fail", names[1], "node")
	a.pushed(last)
	out, err := last.try("", "doctor", "--offline")
	if err == nil || !json.Valid(out) ||
		!strings.Contains(string(out), `"quorum","status":"fail"`) {
		t.Errorf("doctor without a quorum: %v\n%s", err, out)
	}
	second.launch()
	first.start()
	last.wait("backing up", func() bool {
		last.try("", "backup", t.TempDir())
		return !strings.Contains(string(last.command("", "alert", "show")), "there is no backup")
	})
	a.hears(last, "ok", names[0], names[1], "node", "backup")
	a.heardOnce("backup") // the others may truly come and go on a busy machine
}
