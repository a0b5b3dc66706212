package smtp

import (
	"context"
	"io"
	"testing"
)

func TestProvenDomainAndSealer(t *testing.T) {
	dns := fakeDNS{"txt _dmarc.lax.example": "v=DMARC1; p=none"}
	for _, domain := range []string{"own.example", "a.own.example", "relay.example"} {
		dns["txt s._domainkey."+domain] = senders(t)["txt s._domainkey.strict.example"]
	}

	v := &Verification{Overrides: func(context.Context) (Overrides, error) {
		return Overrides{Sealers: []string{"relay.example"}}, nil
	}}

	from := func(authors string) string { return "From: " + authors + "\r\n\r\nHello\r\n" }
	const passed = "mx.example; dmarc=pass header.from=lax.example"
	for name, c := range map[string]struct{ message, domain, sealer string }{
		"aligned":      {signedFor(t, "own.example", from("x@own.example")), "own.example", ""},
		"from above":   {signedFor(t, "own.example", from("x@b.own.example")), "b.own.example", ""},
		"by a sibling": {signedFor(t, "a.own.example", from("x@b.own.example")), "", ""},
		"by another":   {signedFor(t, "relay.example", from("x@own.example")), "", ""},
		"changed":      {signedFor(t, "own.example", from("x@own.example")) + "x\r\n", "", ""},
		"two authors":  {signedFor(t, "own.example", from("x@own.example, y@b.example")), "", ""},
		"own seal":     {sealedBy(t, "own.example", passed, from("x@lax.example")), "", ""},
		"trusted seal": {
			sealedBy(t, "relay.example", passed, from("x@lax.example")), "", "relay.example"},
	} {
		e := NewEvidence()
		io.WriteString(e, c.message)
		found := e.Examine(t.Context(), dns, Origin{}, testClock())
		v.decide(t.Context(), found, nil)
		if got := found.Proven(); got.Domain != c.domain || got.Sealer != c.sealer {
			t.Errorf("%s: got %+v, want the domain %q and the sealer %q", name, got, c.domain, c.sealer)
		}
	}
}
