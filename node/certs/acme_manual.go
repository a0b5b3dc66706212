package certs

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	acmeprotocol "github.com/mholt/acmez/v3/acme"

	"trivet/node/clock"
)

// manualPoll is how often DNS is polled for a challenge record.
const manualPoll = 2 * time.Second

// ChallengeRecord is a TXT record that the operator must publish for a dns-01 order to proceed.
type ChallengeRecord struct {
	Name  string `json:"name"` // absolute
	Value string `json:"value"`
}

// manualSolver solves the dns-01 challenge (RFC 8555 section 8.4) by showing the record to the
// operator and waiting until it appears in DNS.
type manualSolver struct{ acme *ACME }

var (
	_ acmez.Solver = manualSolver{}
	_ acmez.Waiter = manualSolver{}
)

// Present implements acmez.Solver.
func (m manualSolver) Present(_ context.Context, c acmeprotocol.Challenge) error {
	record := ChallengeRecord{Name: c.DNS01TXTRecordName() + ".", Value: c.DNS01KeyAuthorization()}
	m.acme.manager.Log.Info("a certificate order is waiting for a DNS record", "name", record.Name,
		"type", "TXT", "value", record.Value)
	m.acme.mu.Lock()
	defer m.acme.mu.Unlock()
	m.acme.pending[c.Identifier.Value] = record
	return nil
}

// Wait implements acmez.Waiter. It returns when the record is visible or ctx ends.
func (m manualSolver) Wait(ctx context.Context, c acmeprotocol.Challenge) error {
	for {
		values, err := m.acme.manager.Resolver.LookupTXT(ctx, c.DNS01TXTRecordName())
		if err == nil && slices.Contains(values, c.DNS01KeyAuthorization()) {
			return nil
		}
		if !clock.Sleep(ctx, manualPoll) {
			return ctx.Err()
		}
	}
}

// CleanUp implements acmez.Solver.
func (m manualSolver) CleanUp(_ context.Context, c acmeprotocol.Challenge) error {
	m.acme.mu.Lock()
	defer m.acme.mu.Unlock()
	delete(m.acme.pending, c.Identifier.Value)
	return nil
}

// waiting returns the records that this node's orders are waiting for.
func (a *ACME) waiting() []ChallengeRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	records := []ChallengeRecord{}
	for _, r := range a.pending {
		records = append(records, r)
	}
	slices.SortFunc(records, func(a, b ChallengeRecord) int {
		return strings.Compare(a.Name, b.Name)
	})
	return records
}
