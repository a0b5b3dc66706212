// Package part declares the node's side of mirrors.
package part

import (
	"context"
	"net"
	"net/http"

	"trivet/internal/feature"
	"trivet/internal/feature/mirror/link"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
)

type mirrors struct{ *replica.Replica }

// Feature declares mirrors. Their command is 'trivet import imap --mirror'.
func Feature(r *replica.Replica) feature.Part {
	return feature.Part{
		Name:    "mirrors",
		Streams: func(mux *http.ServeMux) { mux.HandleFunc(link.Path, mirrors{r}.serve) },
		Data:    accountData,
		None:    feature.Operations | feature.Pages | feature.Findings | feature.Jobs,
	}
}

var accountData = feature.Declare(feature.Records("mirror_folder mirror_missing mirror_origin"))

func (m mirrors) serve(w http.ResponseWriter, r *http.Request) {
	account, err := m.account(r.Context(), r.URL.Query().Get("account"))
	if err != nil {
		control.Respond(w, nil, err)
		return
	}

	control.AcceptUpgrade(w, link.Protocol, func(conn net.Conn) { link.Serve(r.Context(), conn, m.Store.Mirror(account)) })
}

// account catches up with the leader, since an earlier pass may have used another node, and returns an account's ID.
func (m mirrors) account(ctx context.Context, address string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, control.Timeout)
	defer cancel()
	if err := m.ReadBarrier(ctx); err != nil {
		return 0, err
	}

	op := "mirror into " + address
	a, err := m.Store.AccountByAddress(ctx, address)
	switch {
	case err != nil:
		return 0, &storage.Error{Op: op, Kind: storage.KindOf(err), Hint: "see 'trivet account list'"}
	case a.Service:
		return 0, control.Invalid(op, "a program's account has no mail")
	}
	return a.ID, nil
}
