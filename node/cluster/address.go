package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"trivet/node/health"
	"trivet/raft"
	"trivet/web"
)

// addressTimeout limits a node's attempt to reach itself.
const addressTimeout = time.Second

// CheckAddress returns an error if this node has no leader, and its cluster address does not lead to it.
// With a leader it is not tried, because NAT may keep a node from reaching its own public address.
func (m *Membership) CheckAddress(ctx context.Context) error {
	own := m.identity.current.Load()
	if own == nil || !m.listens() || !errors.Is(m.Raft.Ready(), raft.ErrNoQuorum) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()

	dialer := tls.Dialer{Config: &tls.Config{
		ServerName:         clusterServerName,
		InsecureSkipVerify: true, // VerifyConnection accepts only this node's certificate
		VerifyConnection: func(state tls.ConnectionState) error {
			if !state.PeerCertificates[0].Equal(own.certificate) {
				return errors.New("another server answers there")
			}
			return nil
		},
	}}
	conn, err := dialer.DialContext(ctx, "tcp", m.address())
	if err != nil {
		return fmt.Errorf("this node cannot be reached at its cluster-address %s: %w", m.address(), err)
	}

	conn.Close()
	return nil
}

func (m *Membership) addressFindings(ctx context.Context) []health.Finding {
	err := m.CheckAddress(ctx)
	if err == nil {
		return nil
	}
	return []health.Finding{{Check: health.Say("cluster-address"), Status: health.Fail, Found: web.Verbatim(err.Error()),
		Advice: health.Say("cluster-address-advice", m.Dir.SettingsFile())}}
}
