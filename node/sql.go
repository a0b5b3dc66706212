package node

import (
	"context"
	"errors"
	"time"

	"trivet/auth"
	"trivet/node/config"
	"trivet/pgwire"
)

// translateSQL makes HTTP, the console and applications speak PostgreSQL's SQL with the databases
// of that dialect.
func (n *Node) translateSQL() {
	n.translator = pgwire.New(pgwire.Config{Databases: n.Store, Logger: n.Log, Version: n.Version,
		SpoolDir: n.Dir.Path("local/spool"), Disk: n.Store.SQLEngine().Disk})
	n.Store.SetSQLTranslator(n.translator.Translate)
}

// sqlServices returns the SQL services of the control socket and of the sql listener. It also gives the
// store its means to wait for the leader, forward to it, and check the nodes' disks.
func (n *Node) sqlServices(open config.Listeners, authenticator *auth.Authenticator) []service {
	n.Store.SetSQLBarrier(n.SQLBarrier)
	n.Store.SetSQLElsewhere(n.AskSQL, n.Raft.FollowsLeader)
	n.Store.SetSQLDisks(int64(n.Settings.DiskReserve), n.freeBytes)

	own := pgwire.New(pgwire.Config{
		Databases: n.Store,
		Logger:    n.Log,
		Version:   n.Version,
		Trusted:   true,
		Follows:   n.Raft.FollowsLeader,
		SpoolDir:  n.Dir.Path("local/spool"),
		Disk:      n.Store.SQLEngine().Disk,
	})

	stop := func(ctx context.Context) error {
		return errors.Join(own.Shutdown(ctx), n.translator.Shutdown(ctx))
	}

	services := []service{{"control sql", n.sqlConns, own.Serve, stop}}
	if l := open[config.ListenSQL]; l != nil {
		server := pgwire.New(pgwire.Config{
			Databases:      n.Store,
			Node:           n.Raft,
			Follows:        n.Raft.FollowsLeader,
			Auth:           authenticator,
			TLS:            n.certs.Keyring.Server(),
			Logger:         n.Log,
			Version:        n.Version,
			MaxConnections: config.OrUnlimited(n.Settings.SQLConnections),
			MaxPerUser:     config.OrUnlimited(n.Settings.SQLConnectionsPerAccount),
			SpoolDir:       n.Dir.Path("local/spool"),
			Disk:           n.Store.SQLEngine().Disk,
		})

		services = append(services, service{config.ListenSQL, guarded{l, n.guard}, server.Serve,
			server.Shutdown})
	}
	return services
}

// diskReportAge is how long the last report of a node's free space counts.
const diskReportAge = 10 * time.Second

// freeBytes returns the free disk space of the nodes that answer, by name.
func (n *Node) freeBytes(ctx context.Context) map[string]int64 {
	members, _ := n.Raft.Members(ctx) // fails only when the log is closed, which refuses all writes
	free := map[string]int64{}
	for _, m := range members {
		measured := m.FreeBytes > 0 || m.Full
		if measured && m.LastContact >= 0 && m.LastContact < diskReportAge {
			free[m.ID] = int64(m.FreeBytes)
		}
	}
	return free
}
