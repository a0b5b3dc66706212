package envelope

import (
	"context"
	"strings"
	"testing"
	"time"
)

func testKey(context.Context) ([]byte, error) { return []byte("a secret"), nil }

func TestSRS(t *testing.T) {
	now := time.Date(2026, 11, 22, 14, 30, 0, 0, time.UTC)
	srs := SRS{Key: testKey, Now: func() time.Time { return now }}
	rewrite := func(address string) string {
		t.Helper()
		p, _, ok := ParsePath("<" + address + ">")
		if !ok {
			t.Fatal(address)
		}
		p, err := srs.Rewrite(t.Context(), p, "example.org")
		if err != nil {
			t.Fatal(err)
		}
		if again, _, ok := ParsePath("<" + p.String() + ">"); !ok || again != p {
			t.Errorf("%s is no path", p)
		}
		return p.String()
	}
	restore := func(address string) string {
		p, _, _ := ParsePath("<" + address + ">")
		p, err := srs.Restore(t.Context(), p.Local)
		if err != nil {
			return err.Error()
		}
		return p.String()
	}
	for _, address := range []string{"ann@far.example", "a=b+c@far.example", `"two words"@far.example`, "jürgen@far.example"} {
		if got := restore(rewrite(address)); got != address {
			t.Errorf("%s comes back as %s", address, got)
		}
	}
	// A second forwarder does not wrap what is wrapped, and a third not again.
	once := rewrite("SRS0=abcd=ef=home.example=ann@first.example")
	if !strings.HasPrefix(once, "SRS1=") || !strings.Contains(once, "=first.example==abcd=ef=home.example=ann@example.org") {
		t.Errorf("SRS1: %s", once)
	}
	if got := restore(once); got != "SRS0=abcd=ef=home.example=ann@first.example" {
		t.Errorf("back to the first forwarder: %s", got)
	}
	twice := rewrite("SRS1=wxyz=first.example==abcd=ef=home.example=ann@second.example")
	if got := restore(twice); got != "SRS0=abcd=ef=home.example=ann@first.example" {
		t.Errorf("a third forwarder: %s as %s", got, twice)
	}
	old := rewrite("ann@far.example")
	now = now.Add(srsDays * day)
	if got := restore(old); got != "ann@far.example" {
		t.Errorf("on the last day: %s", got)
	}
	now = now.Add(day)
	if got := restore(old); got != ErrExpired.Error() {
		t.Errorf("too late: %s", got)
	}
}

func FuzzSRSRestore(f *testing.F) {
	f.Add("SRS0=abcdefgh=ab=x.example=ann")
	f.Add("SRS1=abcdefgh=x.example==abcd=ef=y.example=ann")
	f.Add("srs0+x")
	srs := SRS{Key: testKey, Now: time.Now}
	f.Fuzz(func(t *testing.T, local string) {
		if p, err := srs.Restore(t.Context(), local); err == nil {
			t.Errorf("%q was made without the key: %v", local, p)
		}
	})
}
