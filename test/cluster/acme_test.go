package cluster

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

type listedCertificate struct {
	Names    []string  `json:"names"`
	Source   string    `json:"source"`
	NotAfter time.Time `json:"not_after"`
	Problem  string    `json:"problem"`
}

// certificates are the listed ones by name and source.
func certificates(n *harness.Node) map[string]listedCertificate {
	n.T.Helper()
	var list []listedCertificate
	if err := json.Unmarshal(n.Command("", "certificate", "list"), &list); err != nil {
		n.T.Fatal(err)
	}
	byName := map[string]listedCertificate{}
	for _, l := range list {
		byName[l.Names[0]+" "+l.Source] = l
	}
	return byName
}

// A node gets certificates by itself for the names that lead to it, and says
// why not for the others.
func TestACMEOnOneNode(t *testing.T) {
	t.Parallel()
	for _, challenge := range []string{"http-01", "tls-alpn-01"} {
		t.Run(challenge, func(t *testing.T) {
			z := harness.NewZone(t, "mail.test.example. A 127.0.0.1", "mta-sts.test.example. CNAME mail.test.example.", "autoconfig.test.example. A 192.0.2.7")
			n, a := harness.NewACMENode(t, z)
			a.Agree(n, challenge)
			n.Wait("showing certificates of the authority", func() bool {
				return a.Shows(t, n.At("https"), "mail.test.example") && a.Shows(t, n.At("imaps"), "mta-sts.test.example")
			})
			// Who does not say whom it wants, or wants somebody unknown, gets the host's.
			if out, _ := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At("smtp"), "-starttls", "smtp", "-noservername", "-CAfile", a.Issued,
				"-verify_hostname", "mail.test.example", "-brief"); !strings.Contains(out, "Verification: OK") {
				t.Errorf("smtp without a name:\n%s", out)
			}
			list := certificates(n)
			if l := list["mail.test.example acme"]; l.NotAfter.Before(time.Now()) || l.Problem != "" {
				t.Errorf("mail: %+v", l)
			}
			for name, want := range map[string]string{"autoconfig.test.example none": "192.0.2.7", "autodiscover.test.example none": "no such host"} {
				if l, ok := list[name]; !ok || !strings.Contains(l.Problem, want) {
					t.Errorf("%s: %+v", name, l)
				}
			}
			if a.Orders() != 2 {
				t.Errorf("%d orders", a.Orders())
			}
			n.Stop()
			n.Start() // it has them still, and asks for no more
			if !a.Shows(t, n.At("https"), "mail.test.example") || a.Orders() != 2 {
				t.Errorf("after a restart: %d orders", a.Orders())
			}
			before := certificates(n)["mail.test.example acme"].NotAfter
			key := keyHash(n, "mail.test.example")
			second := time.Now().Unix() // certificates count in seconds
			await.True(t, "the next second", func() bool { return time.Now().Unix() > second })
			n.Command("", "certificate", "obtain", "--force", "mail.test.example")
			if after := certificates(n)["mail.test.example acme"].NotAfter; !after.After(before) || a.Orders() != 3 {
				t.Errorf("renewed: until %v, before %v, %d orders", after, before, a.Orders())
			}
			if keyHash(n, "mail.test.example") != key {
				t.Error("a renewal has another key: TLSA records no longer fit")
			}
		})
	}
}

// Of the authority's kinds of certificates the chosen one is ordered; that it lives six days only
// is nothing to warn of. When the authority wants it renewed early, because it is about to revoke
// it, the node asks in time and does so.
func TestACMERenewsWhenTheAuthoritySays(t *testing.T) {
	t.Parallel()
	const name, days = "mail.test.example", 6
	z := harness.NewZone(t, name+". A 127.0.0.1")
	clock := filepath.Join(t.TempDir(), "clock")
	n, _ := harness.NewTLSNode(t, "--resolver", z.Address)
	n.Stop()
	n.Env = []string{"TRIVET_CLOCK_FILE=" + clock}
	n.Start()
	a := harness.NewAuthority(t, z, n.At("http"), n.At("https"), ca.Profile{Description: "shortlived", ValidityPeriod: days * 24 * 60 * 60})
	n.Command("", "certificate", "acme", "--profile", "shortlived")
	a.Agree(n, "http-01")
	n.Wait("showing a certificate of the authority", func() bool { return a.Shows(t, n.At("https"), name) })
	first := certificates(n)[name+" acme"]
	if left := time.Until(first.NotAfter); left > days*24*time.Hour || left < (days-1)*24*time.Hour {
		t.Errorf("it lives for %v", left)
	}
	if out, _ := n.Try("", "doctor", "--offline"); strings.Contains(string(out), "expires on") {
		t.Errorf("a young certificate is warned of: %s", out)
	}
	if !regexp.MustCompile(`\ntrivet_certificate_remaining_ratio 0\.9`).MatchString(n.Figures()) {
		t.Error("no figure of how much of its life is left")
	}
	block, _ := pem.Decode(n.Plain("certificate", "show", name))
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	past := time.Now().Add(-time.Hour).UTC()
	window := fmt.Sprintf(`{"suggestedWindow":{"start":%q,"end":%q}}`, past.Format(time.RFC3339), past.Add(time.Minute).Format(time.RFC3339))
	if err := a.Store.SetARIResponse(leaf.SerialNumber, window); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(clock, []byte("7h"), 0o600); err != nil { // the authority wants to be asked after 6
		t.Fatal(err)
	}
	n.Wait("showing another certificate", func() bool { return certificates(n)[name+" acme"].NotAfter.After(first.NotAfter) })
	if a.Orders() != 2 {
		t.Errorf("%d orders", a.Orders())
	}
}

func keyHash(n *harness.Node, name string) string {
	n.T.Helper()
	var shown struct {
		Source string `json:"source"`
		Key    string `json:"key_sha256"`
	}
	if err := json.Unmarshal(n.Command("", "certificate", "show", name), &shown); err != nil || shown.Source != "acme" {
		n.T.Fatalf("shown: %+v, %v", shown, err)
	}
	return shown.Key
}

// dns-01 by hand: the command prints the record and waits until the DNS has it.
func TestACMEByHand(t *testing.T) {
	t.Parallel()
	z := harness.NewZone(t)
	n, a := harness.NewACMENode(t, z)
	a.Agree(n, "dns-01")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	obtain := exec.CommandContext(ctx, harness.Binary, "certificate", "obtain", "mail.test.example", "--data", n.Data)
	stderr, err := obtain.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := obtain.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if record := strings.TrimSpace(lines.Text()); strings.HasPrefix(record, "_acme-challenge.") {
			z.Set(t, record)
			break
		}
	}
	go io.Copy(io.Discard, stderr)
	if err := obtain.Wait(); err != nil {
		t.Fatal(err)
	}
	if !a.Shows(t, n.At("https"), "mail.test.example") {
		t.Error("the certificate is not shown")
	}
}

func TestObtainLooksNamesUpAfresh(t *testing.T) {
	t.Parallel()
	z := harness.NewZone(t)
	z.NegativeTTL.Store(300)
	n, a := harness.NewACMENode(t, z)
	a.Agree(n, "http-01")

	o := harness.Office{Node: n}
	o.Run("certificate list") // the node caches that the name does not exist
	o.Refuses("certificate obtain", "no name resolves")

	z.Set(t, "mail.test.example. A 127.0.0.1")
	o.Run("certificate obtain", "mail.test.example", "not_after")
}

// What the authority refuses is said, and tried again later only.
func TestACMERefusal(t *testing.T) {
	t.Parallel()
	z := harness.NewZone(t, "mail.test.example. A 127.0.0.1")
	n, _ := harness.NewTLSNode(t, "--resolver", z.Address)
	if out, err := n.Try("", "certificate", "obtain"); err == nil || !strings.Contains(err.Error(), "certificate acme --agree") {
		t.Errorf("without agreeing: %s, %v", out, err)
	}
	nobody := freeport.Addr(t)
	a := harness.NewAuthority(t, z, nobody, nobody)
	a.Agree(n, "http-01")
	n.Wait("saying what the authority refused", func() bool {
		return strings.Contains(certificates(n)["mail.test.example none"].Problem, "connection refused")
	})
	orders := a.Orders()
	time.Sleep(3 * time.Second) // no event shows that nothing is ordered; the leader checks more often
	if a.Orders() != orders {
		t.Error("it was tried again at once")
	}
	if n.Gone() || !harness.Answers(n.At("imaps")) {
		t.Error("the node does not serve any more")
	}
}

// newACMECluster is three nodes, and an authority that finds the second.
func newACMECluster(t *testing.T) (*harness.Cluster, *harness.Authority) {
	t.Helper()
	z := harness.NewZone(t, "mail.test.example. A 127.0.0.1")
	c := newClusterWithFlags(t, []string{"--resolver", z.Address, "--hostname", "mail." + domain})
	return c, harness.NewAuthority(t, z, c.Nodes[1].At("http"), c.Nodes[1].At("https"))
}

// newClusterWithFlags is three nodes that have listeners for TLS, and serve with flags.
func newClusterWithFlags(t *testing.T, flags []string) *harness.Cluster {
	t.Helper()
	c := &harness.Cluster{T: t}
	for i := range 3 {
		n := &harness.Node{T: t, Data: t.TempDir() + "/data", Flags: flags,
			Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "imaps": freeport.Addr(t), "http": freeport.Addr(t), "https": freeport.Addr(t), "cluster": freeport.Addr(t)}}
		if i == 0 {
			n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
		} else {
			c.Join(n)
		}
		c.Nodes = append(c.Nodes, n)
		n.Start()
		t.Cleanup(n.Stop)
	}
	c.Settle()
	return c
}

// Three nodes show one certificate, of one order, proven by a node that did not order it.
func TestACMEOnThreeNodes(t *testing.T) {
	t.Parallel()
	c, a := newACMECluster(t)
	if c.Leader() == c.Nodes[1] {
		c.HandOver(c.Nodes[0])
	}
	a.Agree(c.Nodes[2], "auto")
	var together sync.WaitGroup
	for _, n := range c.Nodes { // all at once, beside the leader
		together.Go(func() {
			if out, err := n.Try("", "certificate", "obtain", "mail.test.example"); err != nil {
				t.Errorf("%s, %v", out, err)
			}
		})
	}
	together.Wait()
	keys := map[string]bool{}
	for _, n := range c.Nodes {
		n.Wait("showing the certificate", func() bool { return a.Shows(t, n.At("imaps"), "mail.test.example") })
		keys[keyHash(n, "mail.test.example")] = true
	}
	if a.Orders() != 1 || len(keys) != 1 {
		t.Errorf("%d orders, %d keys", a.Orders(), len(keys))
	}
}

// The node that orders is killed in the middle: another one gets the certificate.
func TestACMESurvivesTheNodeThatOrders(t *testing.T) {
	t.Parallel()
	c, a := newACMECluster(t)
	leader := c.Leader()
	killed := make(chan struct{})
	var once sync.Once
	a.Before = func(path string) {
		if path == "/finalize-order" {
			once.Do(func() { leader.Kill(); close(killed) })
		}
	}
	a.Agree(leader, "auto")
	<-killed
	for _, n := range c.Nodes {
		if n != leader {
			n.Wait("showing the certificate", func() bool { return a.Shows(t, n.At("imaps"), "mail.test.example") })
		}
	}
	if a.Orders() != 2 {
		t.Errorf("%d orders", a.Orders())
	}
	leader.Start()
	leader.Wait("showing the certificate of the other", func() bool { return a.Shows(t, leader.At("imaps"), "mail.test.example") })
	if a.Orders() != 2 {
		t.Errorf("%d orders after it came back", a.Orders())
	}
}

// Nobody but the authority gets anything from the challenge's path.
func TestChallengePathIsEmptyForOthers(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	for _, path := range []string{"/.well-known/acme-challenge/", "/.well-known/acme-challenge/x", "/.well-known/acme-challenge/../../healthz"} {
		conn, err := net.DialTimeout("tcp", n.At("http"), patience)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: mail.test.example\r\nConnection: close\r\n\r\n")
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || r.StatusCode == http.StatusOK {
			t.Errorf("%s: %+v, %v", path, r, err)
		}
		conn.Close()
	}
}

func TestClockAheadOrdersOnce(t *testing.T) {
	t.Parallel()
	node, authority := harness.NewACMENode(t, harness.NewZone(t, "mail."+domain+". A 127.0.0.1", renewedName+". A 127.0.0.1"))
	n := harness.Office{Node: node}
	authority.SetBehind(80 * 24 * time.Hour)
	authority.Agree(node, "http-01")

	const ordered = `["` + renewedName + `"],"source":"acme"`
	n.Until("certificate list", ordered)
	n.Run("certificate remove " + renewedName)
	n.Until("certificate list", ordered) // by a later round, which has passed the host's name first

	if got := authority.Orders(); got != 3 {
		t.Errorf("%d orders, want one for the host and two for %s", got, renewedName)
	}
}
