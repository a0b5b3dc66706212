package certs

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/mholt/acmez/v3"
	acmeprotocol "github.com/mholt/acmez/v3/acme"

	"trivet/node/clock"
	"trivet/node/internal/dnsprovider"
	"trivet/storage"
)

const (
	challengeTTL = 300 // seconds; the least that all providers accept
	// visibleTimeout limits the wait for a zone's name servers to answer with a challenge record.
	visibleTimeout = 5 * time.Minute
	// leftoverFolder has a file for each name whose challenge record may be in the DNS. If an order
	// is cut off, the next one for that name removes the record.
	leftoverFolder = "dns/challenges/"
)

func (m *Manager) providers() dnsprovider.Store {
	return dnsprovider.Store{State: m.Store, NewResolver: m.NewResolver}
}

// providerSolver solves the dns-01 challenge of one order through a DNS provider.
type providerSolver struct {
	manager *Manager
	name    string

	provider dnsprovider.Provider
	record   dnsprovider.Record
}

var (
	_ acmez.Solver = (*providerSolver)(nil)
	_ acmez.Waiter = (*providerSolver)(nil)
)

// Present implements acmez.Solver.
func (s *providerSolver) Present(ctx context.Context, c acmeprotocol.Challenge) error {
	m := s.manager
	name, provider, found, err := m.providers().ForChallenge(ctx, m.Resolver, s.name)
	if err != nil {
		return err
	}
	if !found {
		return fmt.Errorf("there is no DNS provider for %s", name)
	}
	s.removeRecord(ctx) // of an order that was cut off
	s.provider = provider
	s.record = dnsprovider.Record{Name: name, Type: "TXT", Value: c.DNS01KeyAuthorization(),
		TTL: challengeTTL}
	value, err := json.Marshal(s.record)
	if err != nil {
		return err
	}
	if err := m.ACME.storage.Store(ctx, leftoverFolder+s.name, value); err != nil {
		return err
	}
	return provider.Change(ctx, nil, []dnsprovider.Record{s.record})
}

// Wait implements acmez.Waiter. A challenge that fails counts against the CA's limits, so the CA is
// told only when every name server has the record.
func (s *providerSolver) Wait(ctx context.Context, _ acmeprotocol.Challenge) error {
	for began := time.Now(); ; {
		err := s.provider.Visible(ctx, s.record)
		if err == nil || time.Since(began) > visibleTimeout || !clock.Sleep(ctx, manualPoll) {
			return err
		}
	}
}

// CleanUp implements acmez.Solver.
func (s *providerSolver) CleanUp(ctx context.Context, _ acmeprotocol.Challenge) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*certificateTimeout)
	defer cancel()
	s.removeRecord(ctx)
	return nil
}

// removeRecord removes the last challenge record of the name. A failure is only logged, because the
// record harms nothing.
func (s *providerSolver) removeRecord(ctx context.Context) {
	if err := s.manager.removeChallenge(ctx, leftoverFolder+s.name); err != nil {
		s.manager.Log.Warn("cannot remove a challenge record", "name", s.name, "error", err)
	}
}

func (m *Manager) removeChallenge(ctx context.Context, file string) error {
	value, err := m.Store.CertificateFile(ctx, file)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	var record dnsprovider.Record
	if err == nil {
		err = json.Unmarshal(value, &record)
	}
	if err != nil {
		return err
	}
	provider, found, err := m.providers().For(ctx, record.Name)
	if found {
		err = provider.Change(ctx, []dnsprovider.Record{record}, nil)
	}
	if err != nil {
		return err
	}
	return m.ACME.storage.Delete(ctx, file)
}

// UsesZone reports whether a name that needs a certificate lies in a DNS zone, or has its challenge
// delegated there.
func (m *Manager) UsesZone(ctx context.Context, zone string) (bool, error) {
	s, err := m.acmeSettings(ctx)
	if err != nil {
		return false, err
	}
	_, names, err := m.wantedNames(ctx, s)
	if err != nil {
		return false, err
	}
	for _, w := range names {
		record := w.name
		if !w.optional && !dnsprovider.Within(record, zone) {
			if record, _, _, err = m.providers().ForChallenge(ctx, m.Resolver, w.name); err != nil {
				return false, err
			}
		}
		if dnsprovider.Within(record, zone) {
			return true, nil
		}
	}
	return false, nil
}
