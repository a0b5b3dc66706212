package node

import (
	"context"
	"net"
	"net/http"

	"trivet/auth"
	sieveadmin "trivet/internal/mail/sieve/part"
	"trivet/internal/storage/restore"
	"trivet/node/backups"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/node/sites"
	"trivet/storage"
	"trivet/web/admin"
)

// upgradeToIMAP upgrades a control socket connection to an IMAP session of the requested account.
func (n *Node) upgradeToIMAP(w http.ResponseWriter, r *http.Request) {
	server := n.imap.Load()
	if server == nil {
		control.Respond(w, nil, &storage.Error{
			Op:   "open the mailboxes",
			Kind: storage.KindUnavailable,
			Hint: "the node is starting; try again in a moment",
		})
		return
	}
	account := r.URL.Query().Get("account")
	credentials, err := n.Store.Credentials(r.Context(), account)
	if err != nil {
		control.Respond(w, nil, &storage.Error{
			Op:   "open the mailboxes of " + account,
			Kind: storage.KindOf(err),
			Hint: "see 'trivet account list'",
		})
		return
	}
	who := auth.Identity{AccountID: credentials.AccountID, Address: credentials.Address}
	control.AcceptUpgrade(w, control.UpgradeIMAP, func(conn net.Conn) { server.ServeAs(conn, who) })
}

// upgradeToSQL upgrades a control socket connection to an SQL session with operator rights.
func (n *Node) upgradeToSQL(w http.ResponseWriter, _ *http.Request) {
	control.AcceptUpgrade(w, control.UpgradeSQL, n.sqlConns.push)
}

// controlRoutes returns the HTTP handler of the control socket.
func (n *Node) controlRoutes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", control.Handler(n.operations(), func(operation, subject string, err error) {
		n.journal.NoteChange(journal.OperatorName, operation, subject, err)
	}))
	n.privacy.Route(mux)
	mux.HandleFunc(control.PathSQL, n.upgradeToSQL)
	n.calendars.Routes(mux)
	mux.HandleFunc(control.PathMailboxes, n.upgradeToIMAP)
	mux.HandleFunc("POST "+backups.PathStream, n.backups.ServeState)
	mux.HandleFunc("POST "+backups.PathTier, n.backups.ServeTier)
	mux.HandleFunc("POST "+sites.PathDeploy, n.sites.ServeDeploy)
	mux.HandleFunc("POST "+restore.PathDeployment, sites.RestoreHandler(n.sites))
	return control.WithProfiles(mux)
}

// operations returns the operations of all parts by name. The control socket and the administration
// pages both use them.
func (n *Node) operations() map[string]control.Operation {
	return control.Merge(
		map[string]control.Operation{
			"activity.list": control.Op(func(
				context.Context, control.Nothing,
			) ([]admin.Sample, error) {
				return n.metrics.Activity(n.Now()), nil
			}),
			"disk.reserve.show": control.Op(func(context.Context, control.Nothing) (int64, error) {
				return int64(n.Settings.DiskReserve), nil
			}),
		},
		n.cluster.Operations(),
		n.integrity.Operations(),
		n.certs.Operations(),
		n.zones.Operations(),
		n.directory.Operations(),
		n.sso.Operations(),
		sieveadmin.Operations(n.Store, n.ReadBarrier),
		n.automated.Operations(),
		n.dbmail.Operations(),
		n.fetching.Operations(),
		n.provision.Operations(),
		n.privacy.Operations(),
		n.outbound.Operations(),
		moveIn{n}.operations(),
		n.calendars.Operations(),
		n.reports.Operations(),
		n.spam.Operations(),
		n.backups.Operations(),
		n.tiering.Operations(),
		n.sites.Operations(),
		n.apps.Operations(),
		n.access.Operations(),
		n.manifest.Operations(),
		n.doctor.Operations(),
		n.alerts.Operations(),
		n.jobs.Operations(),
	)
}
