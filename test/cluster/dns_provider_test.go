package cluster

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/knot"
	"trivet/test/internal/harness"
)

// With a DNS provider given to one node, any leader publishes keys and gets a wildcard certificate.
// An authority's Retry-After binds all nodes. No output has the secret, and a restored backup has
// the provider but leaves the zone alone.
func TestDNSProviderOnThreeNodes(t *testing.T) {
	t.Parallel()
	dns := knot.Start(t, map[string][]string{domain: {"mail A 127.0.0.1", `@ TXT "verification=1"`}})
	flags := []string{"--resolver", dns.Address, "--hostname", "mail." + domain}
	c := newClusterWithFlags(t, flags)
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	second.Command(knot.Key, "domain", "provider", "set", domain, "rfc2136", "--credentials", "-",
		"--server", dns.Address, "--name-server", dns.Address)
	third.Command("", "domain", "publish", domain, "--apply")
	dns.Want(domain, "TXT", "v=spf1 mx -all", "verification=1")
	dns.Want(domain, "MX", "10 mail."+domain+".")

	c.HandOver(c.Nodes[(slices.Index(c.Nodes, c.Leader())+1)%3])
	var key struct{ Name, Record string }
	if err := json.Unmarshal(first.Command("", "domain", "dkim", "rotate", domain, "--ed25519"), &key); err != nil {
		t.Fatal(err)
	}
	a := harness.NewAuthority(t, &harness.Zone{Address: dns.Address}, first.At("http"), first.At("https"))
	a.Choose(first, "dns-01", "--agree", "--name", "*."+domain)
	third.Wait("showing the wildcard", func() bool { return a.Shows(t, third.At("imaps"), "any."+domain) })
	first.Wait("publishing the key", func() bool { return len(dns.Values(key.Name, "TXT")) == 1 })
	dns.Want(key.Name, "TXT", key.Record)

	a.RefuseOrders(func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", "10800")
		w.WriteHeader(http.StatusTooManyRequests)
		io.WriteString(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many new orders for this account"}`)
	})
	orders := a.Orders()
	for _, n := range c.Nodes {
		if out, err := n.Try("", "certificate", "obtain", "--force", "*."+domain); err == nil ||
			!bytes.Contains(out, []byte("asks to wait until")) {
			t.Errorf("an order under a rate limit: %s, %v", out, err)
		}
	}
	doctor, _ := third.Try("", "doctor", "--offline")
	if a.Orders() != orders+1 || !bytes.Contains(doctor, []byte("too many new orders")) ||
		!bytes.Contains(doctor, []byte("kept up to date")) {
		t.Errorf("%d orders; doctor says %s", a.Orders()-orders, doctor)
	}

	place := t.TempDir()
	third.BackUp(place)
	restored := &harness.Node{T: t, Data: t.TempDir() + "/data", Flags: flags, Listen: harness.UsualListeners(t)}
	restored.Command("", "restore", place, "--listen", restored.ListenFlag())
	restored.Start()
	t.Cleanup(restored.Stop)
	plan := restored.Command("", "domain", "publish", domain)
	if !bytes.Contains(plan, []byte(`"paused"`)) {
		t.Errorf("after a restore: %s", plan)
	}
	shown := string(doctor) + string(plan) + string(third.Command("", "domain", "provider", "list")) +
		string(third.Command("", "settings", "export"))
	for _, n := range c.Nodes {
		shown += n.Last(1 << 20)
	}
	if strings.Contains(shown, knot.Key[strings.LastIndex(knot.Key, ":")+1:]) {
		t.Errorf("the secret is in:\n%s", shown)
	}
}
