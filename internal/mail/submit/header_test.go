package submit

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/spf/dkim"
)

// FuzzRepair checks that a repaired header parses to the same result, has every required field, and
// has none that must be removed.
func FuzzRepair(f *testing.F) {
	f.Add("From: a@x.example\r\nBcc: b@x.example\r\n c@x.example\r\nSubject: s\r\n")
	f.Add("Sender: a@x\r\nFROM : \"a\" <a@x.example>, b@y.example\r\nX:\r\n")
	f.Add("")

	f.Fuzz(func(t *testing.T, header string) {
		if strings.Contains(strings.ReplaceAll(header, "\r\n", ""), "\r") || strings.Contains(strings.ReplaceAll(header, "\r\n", ""), "\n") {
			return // bare line ends are refused earlier
		}

		d, r := parseHeader([]byte(header))
		if r != nil {
			return
		}

		d.complete("ann@example.org", "id-1", time.Unix(0, 0))
		d.replaceSender("ann@example.org")

		out := d.bytes()
		again, r := parseHeader(out)
		if r != nil || !slices.Equal(again.from, d.from) || string(again.bytes()) != string(out) {
			t.Fatalf("%q reads as %v (%v), then %v", out, d.from, r, again)
		}

		for _, name := range []string{"From", "Date", "Message-ID"} {
			if !again.has[name] {
				t.Errorf("no %s in %q", name, out)
			}
		}

		for _, field := range again.fields {
			if matchName(field, removedFields) != "" {
				t.Errorf("%s is left in %q", field.Name, out)
			}
		}

		if strings.Contains(string(out), "\r\n\r\n") {
			t.Errorf("%q ends before its end", out)
		}
	})
}

// TestSignaturesThatSurviveLists checks that a signature over absent list fields counts as broken.
func TestSignaturesThatSurviveLists(t *testing.T) {
	const ours, from = "strict.example", "From: a@strict.example\r\n"
	found := &Authentication{DKIM: []dkim.Result{{Status: dkim.Pass, Domain: ours, Selector: "s"}}}
	found.DMARC.Domain = ours
	found.DMARC.Organization = ours
	found.DMARC.DKIMAligned = true

	signature := func(domain, keys string) string {
		return "DKIM-Signature: v=1; a=ed25519-sha256; c=relaxed/relaxed; s=s; bh=AAAA; b=AAAA;" +
			" d=" + domain + "; h=" + keys + "\r\n"
	}

	const id = "List-Id: <x>\r\n"
	for header, want := range map[string]bool{
		signature(ours, "from:subject:from"):                            true,
		signature(ours, "from:list-id"):                                 false,
		signature(ours, "from:list-id") + id:                            true,
		signature(ours, "from:list-id:List-ID") + id:                    false,
		signature("other.example", "from"):                              false,
		signature("other.example", "from") + signature(ours, "from:to"): true,
		signature("x."+ours, "from") + signature(ours, "precedence"):    false,
		"": false,
	} {
		if got := survivesListFields([]byte(header+from), found); got != want {
			t.Errorf("%q: %v, want %v", header, got, want)
		}
	}
}

func TestAddressLiteral(t *testing.T) {
	for want, a := range map[string]netip.Addr{
		"[192.0.2.1]":        netip.MustParseAddr("192.0.2.1"),
		"[IPv6:2001:db8::1]": netip.MustParseAddr("2001:db8::1"),
		"[IPv6:fe80::1]":     netip.MustParseAddr("fe80::1%eth0"),
		"unknown":            {},
	} {
		if got := addressLiteral(a); got != want {
			t.Errorf("%v is %s, want %s", a, got, want)
		}
	}
}

func FuzzAuthservID(f *testing.F) {
	f.Add("mx.example.org; spf=pass")
	f.Add(` (\) ) "q\"" 1;`)
	f.Fuzz(func(t *testing.T, rest string) {
		authservID(rest)
		if got := authservID(" (a (nested) comment) MX.example.org;" + rest); got != "mx.example.org" {
			t.Errorf("got %q, want mx.example.org", got)
		}
	})
}
