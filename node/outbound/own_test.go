package outbound

import (
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/node/config"
	"trivet/node/nodetest"
)

// What this server says itself is signed by the domain it says it in, or the one above, or the
// first that can.
func TestOwnMailIsSigned(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	n := New(nodetest.Replica(t), nil)
	for domain, want := range map[string]string{
		"example.org":       "d=example.org",
		"mail.example.org":  "d=example.org",
		"mail.else.example": "d=example.org",
	} {
		fields, err := n.Sign(t.Context(), domain,
			[]byte("From: postmaster@"+domain+"\r\nSubject: x\r\n\r\ny\r\n"))
		if err != nil || !strings.HasPrefix(fields, "DKIM-Signature:") ||
			!strings.Contains(fields, want) {
			t.Errorf("%s: %q, %v", domain, fields, err)
		}
	}
}

// Reports go in the name of this host's own domain, whatever others are hosted.
func TestReportsAreOfTheHostsDomain(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	for hostname, want := range map[string]string{
		"mail.example.org":    "example.org",
		"mx.mail.example.org": "example.org",
		"mail.a.example":      "a.example",
		"mail.else.example":   "a.example",
	} {
		t.Run(hostname, func(t *testing.T) {
			n := New(nodetest.Replica(t, func(s *config.Settings) {
				s.Hostname = config.Text(hostname)
			}), nil)
			nodetest.AddDomain(t, n.Replica, "a.example")
			if got, err := n.ReportingDomain(t.Context()); got != want || err != nil {
				t.Errorf("reporter = %s, %v; want %s", got, err, want)
			}
		})
	}
}
