package zone

import (
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/nodetest"
	"trivet/smtp"
	"trivet/storage"
)

// A key comes into use when others can find it, and goes when nothing that it signed is on its way:
// at no time is something signed that cannot be verified.
func TestDKIMKeysChangeWithoutAGap(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	var records sync.Map // name to text
	zone := nodetest.ChangingZone(t, func(name string) (string, bool) {
		record, ok := records.Load(name)
		text, _ := record.(string)
		return text, ok
	})
	r := nodetest.Replica(t, func(s *config.Settings) { s.Resolver = config.Text(zone) })
	members := cluster.New(r, nil)
	members.Certificates = certs.New(r, members)
	n := New(r, members)
	ctx := t.Context()
	keys, err := n.Store.DKIMKeys(ctx, "example.org")
	if err != nil || len(keys) != 1 {
		t.Fatal(keys, err)
	}
	first := DKIMChange{Domain: "example.org", Selector: keys[0].Selector}
	next, err := n.addDKIMKey(ctx, "example.org", false, storage.DKIMNext)
	if err != nil {
		t.Fatal(err)
	}
	second := DKIMChange{Domain: "example.org", Selector: next.Selector}
	signedBy := func() string {
		known, err := n.Store.DKIMKeys(ctx, "example.org")
		signing := smtp.SigningKeys(known)
		if err != nil || len(signing) != 1 {
			t.Fatalf("%d keys sign: %v", len(signing), err)
		}
		return signing[0].Selector
	}
	if _, err := n.activateDKIMKey(ctx, second); err == nil || signedBy() != first.Selector {
		t.Fatalf("it signs with a key that nobody finds: %v", err)
	}
	records.Store(strings.ToLower(next.Name), strings.Replace(next.Record, "p=M", "p=N", 1))
	if _, err := n.activateDKIMKey(ctx, second); err == nil || !strings.Contains(err.Error(),
		"another key") {
		t.Fatalf("it signs with a key that nobody finds: %v", err)
	}
	records.Store(strings.ToLower(next.Name), next.Record)
	if _, err := n.activateDKIMKey(ctx, second); err != nil || signedBy() != second.Selector {
		t.Fatalf("%s signs: %v", signedBy(), err)
	}
	if _, err := n.removeDKIMKey(ctx, first); err == nil {
		t.Fatal("a key is forgotten whose mail is on its way")
	}
	dns, err := n.Records(ctx, control.Named{Name: "example.org"})
	if err != nil {
		t.Fatal(err)
	}
	published := 0
	for _, r := range dns {
		if strings.Contains(r.Name, "_domainkey") {
			published++
		}
	}
	if published != 2 {
		t.Errorf("%d keys are to be published", published)
	}
	old, err := n.dkimKey(ctx, first.Domain, first.Selector)
	if err != nil || !old.inTransit(old.Changed.Add(retiredFor-time.Second)) ||
		old.inTransit(old.Changed.Add(retiredFor)) {
		t.Errorf("%+v, %v: it may go after a week", old, err)
	}
	first.Force = true
	if _, err := n.removeDKIMKey(ctx, first); err != nil {
		t.Fatal(err)
	}
}
