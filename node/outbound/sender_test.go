package outbound

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/knot"
	"trivet/node/config"
	"trivet/node/metrics"
	"trivet/node/nodetest"
	"trivet/smtp"
	"trivet/storage"
)

// A node serves its clients a moment before the job of its queue runs. The answers show that the DNS was
// asked: the domain has a null MX, and no host for a policy.
func TestQuestionsWaitForTheQueue(t *testing.T) {
	t.Parallel()
	dns := knot.Start(t, map[string][]string{"other.test": {"@ MX 0 ."}})

	for name, test := range map[string]struct {
		ask  func(context.Context, *Sender) any
		want string
	}{
		"shared domain": {func(ctx context.Context, s *Sender) any {
			return s.AskShared(ctx, "x@other.test", netip.Addr{})
		}, "Code:556"},
		"backup MX": {func(ctx context.Context, s *Sender) any {
			_, refusal := s.Secondary(ctx, "x@other.test")
			return refusal
		}, "Code:556"},
		"MTA-STS policy": {func(ctx context.Context, s *Sender) any {
			_, err := s.ForbiddenHosts(ctx, "other.test", nil)
			return err
		}, "https://mta-sts.other.test/"},
	} {
		t.Run(name, func(t *testing.T) {
			r := nodetest.Replica(t, func(s *config.Settings) { s.Resolver = config.Text(dns.Address) })
			s := New(r, metrics.New("test"))
			if err := s.Store.SetSecondary(t.Context(), storage.Secondary{Domain: "other.test"}); err != nil {
				t.Fatal(err)
			}

			stopped := make(chan struct{})
			t.Cleanup(func() { <-stopped })
			time.AfterFunc(100*time.Millisecond, func() {
				defer close(stopped)
				s.Run(t.Context(), smtp.Config{})
			})

			if got := fmt.Sprintf("%#v", test.ask(t.Context(), s)); !strings.Contains(got, test.want) {
				t.Errorf("got %s, want %s in it", got, test.want)
			}
		})
	}
}
