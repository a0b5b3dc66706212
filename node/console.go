package node

import (
	"net/http"
	"net/netip"

	"trivet/internal/feature"
	"trivet/internal/pgsql/mailview"
	"trivet/node/config"
	"trivet/node/transfer"
	"trivet/raft"
	"trivet/storage"
	"trivet/web/automation"
	"trivet/web/dbmail"
	"trivet/web/sql"
)

// mountConsole mounts the SQL console.
func (n *Node) mountConsole() error {
	queries := map[string][]sql.NamedQuery{}
	for _, q := range storage.MailQueries() {
		named := sql.NamedQuery{
			Name:   "sql.question-" + q.Name,
			SQL:    q.SQL,
			Params: map[string]string{},
		}

		for _, p := range q.Parameters {
			named.Params[p.Name] = p.Default
		}
		queries[storage.MailDatabase] = append(queries[storage.MailDatabase], named)

		named.SQL = q.PostgreSQL
		queries[mailview.PostgreSQLDatabase] = append(queries[mailview.PostgreSQLDatabase], named)
	}

	files, err := transfer.NewConsoleFiles(n.Replica)
	if err != nil {
		return err
	}

	console, err := sql.NewConsole(n.shell, consoleStore{n.Store, n}, files, n.freshness, queries)
	if err != nil {
		return err
	}

	n.sqlAPI.ExportBy(console)
	console.ScheduleBy(n.automation.Schedules)
	console.RestoreBy(n.backups.Console())
	return nil
}

// consoleStore adds the node's address to the store.
type consoleStore struct {
	*storage.Store
	node *Node
}

// SQLAddress returns the name and port that SQL clients connect to. The port is 0 if there is no listener.
func (s consoleStore) SQLAddress() (host string, port int) {
	if l := s.node.Listening()[config.ListenSQL]; l != nil {
		address, _ := netip.ParseAddrPort(l.Addr().String()) // it listens on TCP
		port = int(address.Port())
	}
	return s.node.PublicName(), port
}

// freshness reports how up to date this node's copy of the state is.
func (n *Node) freshness() sql.Freshness {
	s := n.Raft.Status()
	return sql.Freshness{
		Node:   s.ID,
		Index:  s.Applied,
		Age:    s.Heard,
		Leader: s.Role == raft.RoleLeader,
		Alone:  n.Raft.Single(),
	}
}

func (n *Node) consoleFeature() feature.Part {
	return feature.Part{
		Name:     "SQL over HTTP",
		Handlers: func() map[string]http.Handler { return n.sqlAPI.Handlers() },
		None:     feature.Operations | feature.Findings | feature.Jobs,
	}
}

func (n *Node) mountAutomation() error {
	automation.Mount(automation.Config{Shell: n.shell, Store: n.Store, Webhooks: n.automation.Webhooks,
		Schedules: n.automation.Schedules, NoteChange: n.journal.NoteChange})
	return nil
}

func (n *Node) mountDatabaseMail() error {
	dbmail.Mount(dbmail.Config{Shell: n.shell, Store: n.Store, Service: n.dbmail.Service, Memory: n.Memory,
		Auth: n.authenticator.Load, NoteChange: n.journal.NoteChange})
	return nil
}
