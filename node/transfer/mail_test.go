package transfer

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"trivet/imap/migrate"
	"trivet/internal/feature/mirror/link"
	mirrorpart "trivet/internal/feature/mirror/part"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/nodetest"
	"trivet/storage"
)

func TestImportStartsOnlyIfItIsKnownToDoubleNoMirror(t *testing.T) {
	t.Parallel()
	const started = "the import has started"

	streams := http.NewServeMux()
	mirrorpart.Feature(nodetest.Replica(t)).Streams(streams)
	current := streams.ServeHTTP

	for name, c := range map[string]struct {
		mirrors       http.HandlerFunc
		account, want string
	}{
		"no mirror":  {current, "admin", started},
		"no account": {current, "nobody", started},
		"an election": {func(w http.ResponseWriter, _ *http.Request) {
			control.Respond(w, nil, &storage.Error{Op: "reach the cluster", Kind: storage.KindUnavailable})
		}, "admin", "reach the cluster"},
		"a lost connection": {func(w http.ResponseWriter, _ *http.Request) {
			control.AcceptUpgrade(w, link.Protocol, func(conn net.Conn) { conn.Close() })
		}, "admin", "the connection to the node ended"},
	} {
		mux := http.NewServeMux()
		mux.Handle(link.Path, c.mirrors)
		mux.HandleFunc(control.PathMailboxes, func(w http.ResponseWriter, _ *http.Request) { control.Respond(w, nil, errors.New(started)) })

		dir := datadir.Dir(t.TempDir())
		socket, err := control.Listen(dir)
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: mux}
		go server.Serve(socket)
		defer server.Close()

		m := MailImport{To: Account{Address: c.account + "@example.org"}, Journal: dir.Path("journal")}
		if _, err := m.Run(t.Context(), dir, &migrate.IMAP{User: "ann"}, Silent{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
