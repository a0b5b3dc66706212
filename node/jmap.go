package node

import (
	"trivet/internal/jmap"
	"trivet/internal/jmap/jmappush"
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
	n.jmapPush = jmappush.New(jmappush.Config{Server: s, Store: n.Store, Connections: n.connections,
		Logger: n.Log, Now: n.Now, Sender: n.notifier.Sender})
	s.Add(n.jmapPush.Modules()...)
	return s
}
