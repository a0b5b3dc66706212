package outbound

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/mail/recorded"
	"trivet/node/health"
	"trivet/spam/threat"
	"trivet/storage"
	"trivet/storage/queue"
)

// unknownLife is how long doctor reports a message whose client was not found.
const unknownLife = 24 * time.Hour

// gatewayDetails implements [recorded.Gateways].
type gatewayDetails struct{ *Sender }

// GatewayDetails returns the value for [smtp.Config.GatewayDetails].
func (s *Sender) GatewayDetails() recorded.Gateways { return gatewayDetails{s} }

// unknownClient is this node's last message whose client was not found.
type unknownClient struct {
	sync.Mutex
	at       time.Time
	gateway  netip.Addr
	why      string
	networks []netip.Prefix // of all gateways then; a change may have mended the cause
}

func (d gatewayDetails) List(ctx context.Context) ([]queue.Gateway, error) {
	return d.Store.ListGateways(ctx)
}

// Hosts also reports true if it cannot tell, which only withholds a proof.
func (d gatewayDetails) Hosts(ctx context.Context, name string) bool {
	name = strings.TrimSuffix(strings.ToLower(name), ".")
	if canonical, err := storage.CanonicalDomain(name); err == nil {
		name = canonical
	}
	organization := threat.Organization(name)

	domains, err := d.Store.Domains(ctx)
	return err != nil || slices.ContainsFunc(domains, func(hosted storage.Domain) bool {
		return threat.Organization(hosted.Name) == organization
	})
}

func (d gatewayDetails) NoteUnknown(gateway netip.Addr, why string) {
	networks, _ := d.Store.Gateways(context.Background()) // from memory: the session has just read them

	u := &d.unknown
	u.Lock()
	defer u.Unlock()
	u.at, u.gateway, u.why, u.networks = time.Now(), gateway, why, networks
}

func (s *Sender) unknownClientFindings(ctx context.Context) []health.Finding {
	networks, err := s.Store.Gateways(ctx)

	u := &s.unknown
	u.Lock()
	defer u.Unlock()

	if time.Since(u.at) > unknownLife || err == nil && !slices.Equal(networks, u.networks) {
		return nil
	}
	return []health.Finding{{Check: health.Say("gateway", u.gateway), Status: health.Warn,
		Found: health.Say("gateway-unknown", u.why), Advice: health.Say("gateway-advice")}}
}
