package test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/testkit/knot"
)

// With a DNS provider given to one node, any leader publishes keys and gets a wildcard certificate.
// An authority's Retry-After binds all nodes. No output has the secret, and a restored backup has
// the provider but leaves the zone alone.
func TestDNSProviderOnThreeNodes(t *testing.T) {
	t.Parallel()
	dns := knot.Start(t, map[string][]string{domain: {"mail A 127.0.0.1", `@ TXT "verification=1"`}})
	flags := []string{"--resolver", dns.Address, "--hostname", "mail." + domain}
	c := newClusterWithFlags(t, flags)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	second.wait("accepting the provider", func() bool { // once the feature level is raised
		_, err := second.try(knot.Key, "domain", "provider", "set", domain, "rfc2136", "--credentials", "-",
			"--server", dns.Address, "--name-server", dns.Address)
		return err == nil
	})
	third.command("", "domain", "publish", domain, "--apply")
	dns.Want(domain, "TXT", "v=spf1 mx -all", "verification=1")
	dns.Want(domain, "MX", "10 mail."+domain+".")

	c.leader().command("", "cluster", "transfer")
	var key struct{ Name, Record string }
	if err := json.Unmarshal(first.command("", "domain", "dkim", "rotate", domain, "--ed25519"), &key); err != nil {
		t.Fatal(err)
	}
	a := newAuthority(t, &zone{address: dns.Address}, first.at("http"), first.at("https"))
	a.choose(first, "dns-01", "--agree", "--name", "*."+domain)
	third.wait("showing the wildcard", func() bool { return a.shows(t, third.at("imaps"), "any."+domain) })
	first.wait("publishing the key", func() bool { return len(dns.Values(key.Name, "TXT")) == 1 })
	dns.Want(key.Name, "TXT", key.Record)

	a.refuseOrders(func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", "10800")
		w.WriteHeader(http.StatusTooManyRequests)
		io.WriteString(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many new orders for this account"}`)
	})
	orders := a.orders()
	for _, n := range c.nodes {
		if out, err := n.try("", "certificate", "obtain", "--force", "*."+domain); err == nil ||
			!bytes.Contains(out, []byte("asks to wait until")) {
			t.Errorf("an order under a rate limit: %s, %v", out, err)
		}
	}
	doctor, _ := third.try("", "doctor", "--offline")
	if a.orders() != orders+1 || !bytes.Contains(doctor, []byte("too many new orders")) ||
		!bytes.Contains(doctor, []byte("kept up to date")) {
		t.Errorf("%d orders; doctor says %s", a.orders()-orders, doctor)
	}

	place := t.TempDir()
	third.backUp(place)
	restored := &node{t: t, data: t.TempDir() + "/data", flags: flags, listen: usualListeners(t)}
	restored.command("", "restore", place, "--listen", restored.listenFlag())
	restored.start()
	t.Cleanup(restored.stop)
	plan := restored.command("", "domain", "publish", domain)
	if !bytes.Contains(plan, []byte(`"paused"`)) {
		t.Errorf("after a restore: %s", plan)
	}
	shown := string(doctor) + string(plan) + string(third.command("", "domain", "provider", "list")) +
		string(third.command("", "settings", "export"))
	for _, n := range c.nodes {
		shown += n.last(1 << 20)
	}
	if strings.Contains(shown, knot.Key[strings.LastIndex(knot.Key, ":")+1:]) {
		t.Errorf("the secret is in:\n%s", shown)
	}
}
