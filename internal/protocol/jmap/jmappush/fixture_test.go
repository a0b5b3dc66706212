package jmappush

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"trivet/auth"
	"trivet/internal/base/work"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/storage/storagetest"
	"trivet/webpush"
)

// fixture has the type Count, whose state is the number of messages that Ann has got, and the type
// Fixed. {{push}} is the URL of a push service.
type fixture struct {
	*jmaptest.Fixture
	service   *Service
	delivered int
	posts     chan post
	status    atomic.Int32 // of the push service
	follows   atomic.Bool  // the node is not the leader
}

type post struct {
	*http.Request
	body []byte
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{Fixture: jmaptest.New(t), posts: make(chan post, 100)}
	f.status.Store(http.StatusCreated)
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.WriteHeader(int(f.status.Load()))
		f.posts <- post{r, body}
	}))
	t.Cleanup(receiver.Close)
	f.Vars["push"] = receiver.URL
	key, err := webpush.NewKey(auth.NewSecret())
	f.Must(err)
	f.service = New(Config{Server: f.Server, Store: f.Store, Connections: f.Connections, Logger: f.Logger,
		Now: f.Clock.Now, Sender: func(context.Context) (webpush.Sender, error) {
			return webpush.Sender{Transport: receiver.Client().Transport, Key: key, Now: time.Now}, nil
		}})
	f.Server.Add(append(f.service.Modules(), jmap.Module{URI: "urn:test", Accounts: jmap.OwnAccount(nil),
		States: map[string]jmap.StateFunc{
			"Fixed": func(context.Context, *jmap.User, int64) (string, error) { return "0", nil },
			"Count": func(ctx context.Context, _ *jmap.User, account int64) (string, error) {
				a, err := f.Account(ctx, account)
				return strconv.FormatInt(a.UsedMessages, 10), err
			},
		}})...)
	worker := work.Worker{Leads: func() bool { return !f.follows.Load() }}
	f.Go(func(ctx context.Context) { worker.Run(ctx, f.service.Jobs()...) })
	return f
}

func (f *fixture) deliver() {
	f.delivered++
	f.MustDeliver(storagetest.RawMessage(f.delivered, 200), f.Ann.Account)
}

func (f *fixture) match(data []byte, pattern string) {
	f.T.Helper()
	var value any
	f.Must(json.Unmarshal(data, &value))
	if err := f.Vars.Match(pattern, value); err != nil {
		f.T.Fatalf("%v in %s", err, data)
	}
}

// counted returns the pattern of a StateChange that has only the latest Count.
func (f *fixture) counted() string {
	return `{"@type": "StateChange", "changed": {"{{ann}}": {"Count": "` + strconv.Itoa(f.delivered) + `", "*": "-"}, "*": "-"}}`
}

// phone returns a client with an app password of Ann's, and the function that revokes it.
func (f *fixture) phone() (_ *jmaptest.Client, revoke func()) {
	ctx, address := f.T.Context(), f.Ann.Account.Address
	credentials, err := f.Credentials(ctx, address)
	f.Must(err)
	verifier, err := auth.NewVerifierLike("for the phone", credentials.Verifier)
	f.Must(err)
	f.Must(f.AddAppPassword(ctx, address, "phone", "jmap", verifier))
	c := jmaptest.NewClient(f.T, f.URL, address, "for the phone")
	c.Vars = f.Vars
	return c, func() { f.Must(f.RemoveAppPassword(ctx, address, "phone")) }
}
