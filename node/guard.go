package node

import (
	"context"
	"net"
	"time"

	"trivet/auth"
	"trivet/internal/feature"
	banpart "trivet/internal/feature/ban/part"
)

// guardConfig returns the rate limits and ban thresholds from the settings.
func (n *Node) guardConfig() auth.GuardConfig {
	c := auth.DefaultGuard()
	s := n.Settings
	c.Offences = int(s.BanOffences)
	c.BanTime = time.Duration(s.BanTime)
	c.Connections = int(s.ConnectionRate)
	c.Commands = int(s.CommandRate)
	c.MaxDelay = time.Duration(s.Tarpit)
	c.Node = string(s.Node)
	c.Logger = n.Log
	c.Now = n.Now
	return c
}

// guarded is a listener that closes the connections that the guard refuses. It is used for
// protocols that send no reply in that case.
type guarded struct {
	net.Listener
	guard *auth.Guard
}

// Accept implements net.Listener.
func (l guarded) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.guard.Admit(context.Background(), conn.RemoteAddr()) == nil {
			return conn, nil
		}
		conn.Close()
	}
}

func (n *Node) guardFeature() feature.Part {
	return banpart.Feature(n.sites, n.authenticator.Load, func(ctx context.Context) { n.guard.Run(ctx) })
}
