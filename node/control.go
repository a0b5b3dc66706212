package node

import (
	"net"
	"net/http"

	"trivet/auth"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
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
	mux.Handle("/", control.Handler(n.explained(n.operations()), func(operation, subject string, err error) {
		n.journal.NoteChange(journal.OperatorName, operation, subject, err)
	}))

	mux.HandleFunc("POST /"+control.OpRelease, func(w http.ResponseWriter, _ *http.Request) {
		control.Respond(w, control.Release{Version: n.Version, Level: storage.Level}, nil)
	})
	mux.HandleFunc(control.PathSQL, n.upgradeToSQL)
	mux.HandleFunc(control.PathMailboxes, n.upgradeToIMAP)
	for _, f := range n.features {
		if f.Streams != nil {
			f.Streams(mux)
		}
	}
	return control.WithProfiles(mux)
}
