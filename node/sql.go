package node

import (
	"trivet/auth"
	"trivet/node/config"
	"trivet/pgwire"
)

// sqlServices returns the SQL services of the control socket and of the sql listener.
func (n *Node) sqlServices(open config.Listeners, authenticator *auth.Authenticator) []service {
	n.Store.SetSQLBarrier(n.ReadBarrier)
	n.Store.SetSQLElsewhere(n.AskSQL, n.Raft.FollowsLeader)
	own := pgwire.New(pgwire.Config{
		Databases: n.Store,
		Logger:    n.Log,
		Version:   n.Version,
		Trusted:   true,
		SpoolDir:  n.Dir.Path("local/spool"),
	})
	services := []service{{"control sql", n.sqlConns, own.Serve, own.Shutdown}}
	if l := open[config.ListenSQL]; l != nil {
		server := pgwire.New(pgwire.Config{
			Databases:      n.Store,
			Auth:           authenticator,
			TLS:            n.certs.Keyring.Server(),
			Logger:         n.Log,
			Version:        n.Version,
			MaxConnections: config.OrUnlimited(n.Settings.SQLConnections),
			MaxPerUser:     config.OrUnlimited(n.Settings.SQLConnectionsPerAccount),
			SpoolDir:       n.Dir.Path("local/spool"),
		})
		services = append(services, service{config.ListenSQL, guarded{l, n.guard}, server.Serve,
			server.Shutdown})
	}
	return services
}
