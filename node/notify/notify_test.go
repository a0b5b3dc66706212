package notify

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/node/nodetest"
	"trivet/storage"
	"trivet/web"
)

// fixture is a browser that has subscribed at a mock of a push service.
type fixture struct {
	*Notifier
	device storage.PushSubscription
	pushes chan struct{}
	gone   atomic.Bool
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Notifier: New(nodetest.Replica(t)), pushes: make(chan struct{}, 100)}
	mock := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		f.pushes <- struct{}{}
		if f.gone.Load() {
			w.WriteHeader(http.StatusGone)
		}
	}))
	t.Cleanup(mock.Close)
	f.transport = mock.Client().Transport
	ctx, store, hash := t.Context(), f.replica.Store, sha256.Sum256(nil)
	admin, err := store.Resolve(ctx, "admin@example.org")
	must(t, err)
	account := admin.Accounts[0].ID
	must(t, store.CreateWebSession(ctx, hash, storage.WebSession{Account: account}, time.Hour))
	session, _, err := store.WebSession(ctx, hash)
	must(t, err)
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	must(t, err)
	f.device = storage.PushSubscription{Account: account, Session: session.ID,
		Endpoint: mock.URL, PublicKey: key.PublicKey().Bytes(), Secret: make([]byte, 16)}
	must(t, f.Subscribe(ctx, f.device))
	<-f.pushes
	return f
}

func TestNotifyIsBounded(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	for range 2 * maxPerAccount {
		f.Notify(f.device.Account, Notification{Title: web.Verbatim("Lunch")})
	}
	if len(f.jobs) != maxPerAccount {
		t.Fatalf("%d are pending", len(f.jobs))
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for range maxPerAccount {
			<-f.pushes
		}
	}()
	f.Run(ctx)
	if f.pending.total != 0 || len(f.pending.taken) != 0 {
		t.Errorf("%d are still counted: %v", f.pending.total, f.pending.taken)
	}
}

func TestLogoutEndsNotifications(t *testing.T) {
	f := newFixture(t)
	must(t, f.replica.Store.EndWebSessions(t.Context(), f.device.Account, 0))
	must(t, f.deliver(t.Context(), job{account: f.device.Account}))
	if len(f.pushes) != 0 {
		t.Error("a browser that logged out was notified")
	}
}

func TestGoneSubscriptionIsRemoved(t *testing.T) {
	f := newFixture(t)
	f.gone.Store(true)
	for range 2 {
		must(t, f.deliver(t.Context(), job{account: f.device.Account}))
	}
	if len(f.pushes) != 1 {
		t.Errorf("%d pushes, want 1", len(f.pushes))
	}
}

func TestPrivateEndpointIsRefused(t *testing.T) {
	f := newFixture(t)
	err := New(f.replica).Subscribe(t.Context(), f.device) // the mock is on loopback
	if err == nil || !strings.Contains(err.Error(), "egress-allow") {
		t.Errorf("got %v", err)
	}
}

func TestNewMailIsAnnouncedOnce(t *testing.T) {
	f := newFixture(t)
	var got []string
	w := mailWatcher{replica: f.replica, notify: func(_ int64, n Notification) {
		got = append(got, n.Title.String()+": "+n.Body.String())
	}}
	deliver := func(subject string, age time.Duration) {
		raw := "From: =?utf-8?q?Zo=C3=AB?= <zoe@example.net>\r\nSubject: " + subject + "\r\n\r\n"
		content, err := f.replica.Store.Prepare(t.Context(), strings.NewReader(raw))
		must(t, err)
		defer content.Close()
		_, err = f.replica.Store.Deliver(t.Context(), storage.Delivery{
			Transaction: sha256.Sum256([]byte(raw)), Content: content,
			Received: time.Now().Add(-age), Recipients: []int64{f.device.Account}})
		must(t, err)
		w.poll(t.Context())
	}
	deliver("before the start", 0)
	deliver("new", 0)
	deliver("imported", 48*time.Hour)
	if !slices.Equal(got, []string{"Zoë: new"}) {
		t.Errorf("got %q", got)
	}
}

func TestLongTextsFit(t *testing.T) {
	long := web.Verbatim(strings.Repeat("<", 5000))
	payload, err := Notification{Title: long, Body: long}.payload("en")
	const firefoxOnAndroid = 2800 // it takes less than webpush.MaxPayload
	if err != nil || len(payload) > firefoxOnAndroid {
		t.Errorf("%d bytes, %v", len(payload), err)
	}
}
