package node

import (
	"trivet/internal/jmap"
)

// newJMAPServer returns the JMAP server with its modules.
func (n *Node) newJMAPServer() *jmap.Server {
	s := jmap.New(jmap.Config{
		Store:   n.Store,
		Logger:  n.Log,
		Auth:    n.authenticator.Load,
		Barrier: n.ReadBarrier,
		Observe: n.metrics.JMAPCall,
	})
	return s
}
