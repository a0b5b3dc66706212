package webhook

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"trivet/egress"
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/feature/webhook/state"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// fixture has ann's hook for all her mail, and for the table orders of bob's database.
type fixture struct {
	*storagetest.Fixture
	service  *Service
	ann, bob storage.Account
	secrets  []string // each must verify a request
	notices  []string
	requests chan request
	statuses chan int // of the next answers; then 200
	last     request
}

type request struct {
	header http.Header
	body   []byte
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t), requests: make(chan request, 500), statuses: make(chan int, 2)}
	receiver := httptest.NewServer(f)
	t.Cleanup(receiver.Close)
	var dialer egress.Dialer
	f.Must(dialer.Allow.Set("127.0.0.1"))
	f.service = New(Config{Store: f.Store, Egress: &dialer, Now: f.Clock.Now,
		Notify: func(_ context.Context, h Hook) error {
			f.notices = append(f.notices, h.Notice)
			return nil
		}})
	f.ann, f.bob = f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", f.bob.Address, 0)))
	f.grant("own")
	f.MustSQL(f.bob, "shop", "CREATE TABLE orders (id INTEGER PRIMARY KEY); CREATE TABLE other (id)")
	secret, err := f.service.Add(t.Context(), f.ann, Request{"crm", receiver.URL + "/token", MailEvents, "shop", []string{"orders"}, false})
	f.Must(err)
	f.secrets = []string{secret}
	return f
}

func (f *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	f.requests <- request{r.Header, body}
	select {
	case status := <-f.statuses:
		w.Header().Set("Location", "/elsewhere")
		if status == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "3600")
		}
		http.Error(w, "not\x1b\xffnow", status)
	default:
	}
}

func (f *fixture) grant(privilege string) {
	f.Must(storagetest.ErrorOf(f.GrantDatabase(f.T.Context(), "shop", f.ann.Address, privilege)))
}

func (f *fixture) hook() Hook {
	h, err := f.Webhooks.Named(f.T.Context(), f.ann.ID, "crm")
	f.Must(err)
	return h
}

func (f *fixture) order(ids ...int64) {
	for _, id := range ids {
		f.MustSQL(f.bob, "shop", "INSERT INTO orders VALUES (?)", id)
	}
}

func (f *fixture) resume() {
	f.Must(f.service.Change(f.T.Context(), Change{Key: f.hook().Key, Resume: true}))
}

// expect delivers what is due, which must be one signed request with the words of each text.
func (f *fixture) expect(texts ...string) {
	f.T.Helper()
	f.Must(f.service.Deliver(f.T.Context(), f.hook()))
	if len(f.requests) != len(texts) {
		f.T.Fatalf("%d requests for %q; %+v", len(f.requests), texts, f.hook())
	}
	for _, text := range texts {
		f.last = <-f.requests
		for word := range strings.FieldsSeq(text) {
			if !strings.Contains(string(f.last.body), word) {
				f.T.Errorf("no %s in %.1000s", word, f.last.body)
			}
		}
		for _, secret := range f.secrets {
			verifier, err := standard.NewWebhook(secret)
			f.Must(err)
			f.Must(verifier.VerifyIgnoringTimestamp(f.last.body, f.last.header))
		}
	}
}

func (f *fixture) expectNotices(want ...string) {
	f.T.Helper()
	if !slices.Equal(f.notices, want) {
		f.T.Errorf("notices %q, want %q", f.notices, want)
	}
}

func (f *fixture) receive(to storage.Account, raw string, junk bool) {
	f.Must(storagetest.ErrorOf(f.Deliver(f.T.Context(), storage.Delivery{Content: f.Content([]byte(raw)), Junk: junk,
		Transaction: [32]byte{byte(len(f.Log.Entries))}, Recipients: []int64{to.ID}, Received: f.Clock.Now(),
		Trail: &storage.Trail{Sender: "cy@far.test"}})))
}

func TestRescuedJunkIsOneEvent(t *testing.T) {
	f := newFixture(t)
	move := func(from, to string) {
		id := func(name string) int64 {
			return f.Count(fmt.Sprintf("SELECT id FROM mailbox WHERE account_id = %d AND name = '%s'", f.ann.ID, name))
		}
		f.Must(storagetest.ErrorOf(f.Move(t.Context(), id(from), []storage.Range{{First: 1, Last: 9}}, id(to))))
	}
	f.receive(f.ann, "Subject: order\r\n\r\nwanted\r\n", true)
	move("Junk", "Trash")
	f.order(1)
	move("Trash", "INBOX")
	move("INBOX", "Junk")
	move("Junk", "Archive")
	f.order(2)
	f.expect(`"id":1`, `mail.received "text":"wanted "sender":"cy@far.test"`, `"id":2`)
	f.Sound()
}

func TestWithheldJunkEndsWithTheLastHook(t *testing.T) {
	const count = "SELECT count(*) FROM webhook_event WHERE webhook_id = 0"
	f := newFixture(t)
	f.receive(f.ann, "Subject: offer\r\n\r\nunwanted\r\n", true)
	before := f.Count(count)
	f.Must(f.Webhooks.Remove(t.Context(), f.hook().Key))
	if after := f.Count(count); before != 1 || after != 0 {
		t.Errorf("%d events were withheld, and %d are left", before, after)
	}
}

func TestEvents(t *testing.T) {
	f := newFixture(t)
	f.receive(f.ann, "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n\r\nhello\r\n", false)
	f.receive(f.ann, "Subject: spam\r\n\r\n", true)
	f.receive(f.bob, "Subject: private\r\n\r\n", false)
	f.order(1<<60 + 1)
	f.MustSQL(f.bob, "shop", "INSERT INTO other VALUES (1); BEGIN; DELETE FROM orders; ROLLBACK; DROP TABLE other")
	f.receive(f.ann, "Subject: large\r\n\r\n"+strings.Repeat(strings.Repeat("x", 900)+"\r\n", 2400), false)
	f.expect(`mail.received "subject":"Grüße" "text":"hello "sender":"cy@far.test"`,
		`rows.changed "database":"shop" "op":"insert" 1152921504606846977`, `"op":"unknown"`, `"truncated":true`)
	if len(f.last.body) > 3*maxText {
		t.Errorf("a large message makes %d bytes", len(f.last.body))
	}
	f.Must(f.RemoveAccount(t.Context(), f.ann.Address))
	f.order(2)
	f.ExpireRemovals()
	f.Sound()
	if f.Count("SELECT count(*) FROM webhook_attempt") != 0 {
		t.Error("the log outlives its account")
	}
}

func TestRetryKeepsOrderAndID(t *testing.T) {
	f := newFixture(t)
	f.order(1, 2)
	ids := map[string]bool{}
	for i, wait := range []time.Duration{5 * time.Second, 10 * time.Second, time.Hour} {
		f.statuses <- []int{500, 307, 429}[i]
		f.expect(`"id":1`)
		ids[f.last.header.Get("webhook-id")] = true
		f.Clock.Advance(wait * 8 / 10)
		f.expect()
		f.Clock.Advance(wait * 2 / 10)
	}
	f.expect(`"id":1`, `"id":2`)
	f.Must(f.service.Send(t.Context(), f.hook(), 1))
	f.expect(`"id":1`)
	log, err := f.Webhooks.Log(t.Context(), f.hook().Key)
	ids[f.last.header.Get("webhook-id")] = true
	if len(ids) != 1 || len(log) != 6 || log[5].Detail != "not ?now" {
		t.Errorf("ids %v, log %+v, %v", ids, log, err)
	}
}

func TestGivingUpAndSkipping(t *testing.T) {
	f := newFixture(t)
	f.order(1, 2)
	for range giveUpAfter {
		f.statuses <- 500
		f.expect(`"id":1`)
		f.Clock.Advance(state.LongestWait)
	}
	f.expect()
	f.resume()
	f.statuses <- http.StatusGone
	f.expect(`"id":1`)
	f.expectNotices(state.ProblemFailing, state.ProblemGivenUp, state.ProblemGone)
	f.Must(f.service.Skip(t.Context(), f.hook(), 1))
	if f.service.Skip(t.Context(), f.hook(), 1) == nil {
		t.Error("a second click skips another event")
	}
	f.expect()
	f.resume()
	f.expect(`"id":2`)
}

func TestWaitingEventsNeedRights(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	for i, c := range []struct{ stop, undo func() }{
		{func() { f.grant("") }, func() { f.grant("read") }},
		{func() { f.Must(f.SetDisabled(ctx, f.ann.Address, true)) }, func() { f.Must(f.SetDisabled(ctx, f.ann.Address, false)) }},
		{func() { f.Must(storagetest.ErrorOf(f.StandAlone(ctx))) }, func() {}},
	} {
		f.order(int64(i))
		c.stop()
		f.expect()
		c.undo()
		f.resume()
		f.expect(fmt.Sprint(`"id":`, i))
	}
	f.order(9)
	f.Must(f.DropDatabase(ctx, "shop"))
	f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "shop", f.ann.Address, 0)))
	f.expect()
	f.expectNotices(state.ProblemDenied, state.ProblemDenied)
}

func TestActivationLeavesAPauseAfterARestore(t *testing.T) {
	for _, level := range []int{gatestate.InheritLevel - 1, gatestate.InheritLevel} {
		f := newFixture(t)
		f.SetLevel(level)
		f.Must(storagetest.ErrorOf(f.StandAlone(t.Context())))
		f.Must(f.service.Change(t.Context(), Change{Key: f.hook().Key, Pause: true}))

		f.SetLevel(storage.Level)
		f.Must(f.Store.Gate.NoteActivation(t.Context(), gatestate.Release))
		if !f.hook().Paused {
			t.Errorf("paused at level %d: the hook runs, want it paused", level)
		}
	}
}

func TestOverflowIsReported(t *testing.T) {
	f := newFixture(t)
	f.Exec("UPDATE webhook SET pending = ?", state.MaxBacklog-1)
	f.order(1, 2, 3, 4)
	f.Exec("UPDATE webhook SET pending = pending - ?", state.MaxBacklog-1)
	f.order(5)
	f.expect(`"id":1`, `webhook.overflow "dropped":3`, `"id":5`)
	f.expectNotices(state.ProblemOverflow)
	for range state.MaxAttempts {
		f.Must(f.service.Send(t.Context(), f.hook(), 0))
	}
	f.expect(slices.Repeat([]string{state.Test}, state.MaxAttempts)...)
	if n := f.Count("SELECT count(*) FROM webhook_attempt"); n != state.MaxAttempts || f.hook().Dropped != 3 {
		t.Errorf("%d attempts; %+v", n, f.hook())
	}
}

func TestRotation(t *testing.T) {
	f := newFixture(t)
	secret, err := f.service.Rotate(t.Context(), f.hook())
	f.Must(err)
	f.secrets = append(f.secrets, secret)
	f.order(1)
	f.expect("")
	f.Clock.Advance(rotationTime)
	f.secrets = f.secrets[1:]
	f.order(2)
	f.expect("")
	if strings.Contains(f.last.header.Get("webhook-signature"), " ") {
		t.Error("the old secret still signs")
	}
}

func TestRefusals(t *testing.T) {
	f := newFixture(t)
	eve, url := f.AddAccount("eve@example.org"), f.hook().URL
	refused := func(a storage.Account, r Request, want string) {
		if _, err := f.service.Add(t.Context(), a, r); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v", r, err)
		}
	}
	refused(eve, Request{Name: "a", URL: url, Database: "shop"}, "grant access")
	refused(f.ann, Request{Name: "a", URL: url, Database: "shop", Tables: []string{"ordres"}}, "no table")
	refused(f.ann, Request{Name: "crm", URL: url, Events: MailEvents}, "another name")
	refused(eve, Request{Name: "a", URL: url, Events: []string{"mail"}}, "unknown event")
	refused(eve, Request{Name: "a", URL: "ftp" + url[4:], Events: MailEvents}, "http or https")

	f.service.Egress.Allow = nil
	refused(eve, Request{Name: "a", URL: url, Events: MailEvents}, "not allowed")
	f.order(1)
	f.expect()
	if log, err := f.Webhooks.Log(t.Context(), f.hook().Key); len(log) != 1 || strings.Contains(log[0].Detail, "token") {
		t.Errorf("log %+v, %v", log, err)
	}
}

func TestOnly2xxDelivers(t *testing.T) {
	f := newFixture(t)
	for status, delivers := range map[int]bool{200: true, 201: true, 202: true, 204: true, 299: true,
		300: false, 302: false, 304: false, 400: false, 404: false, 503: false} {
		f.order(int64(status))
		row := fmt.Sprint(`"id":`, status)
		f.statuses <- status
		f.expect(row)
		f.Clock.Advance(time.Hour)
		if !delivers {
			f.expect(row)
		}
		f.expect()
	}
}

func TestTablesMatchByWholeName(t *testing.T) {
	f := newFixture(t)
	for _, table := range []string{"orders_private", "orde", "old_orders"} {
		f.MustSQL(f.bob, "shop", "CREATE TABLE "+table+" (id INTEGER PRIMARY KEY)")
		f.expect(`"op":"unknown"`)
		f.MustSQL(f.bob, "shop", "INSERT INTO "+table+" VALUES (1)")
		f.expect()
	}
}

func TestErasureClearsOthersEvents(t *testing.T) {
	f := newFixture(t)
	eve := f.AddAccount("eve@example.org")
	const fromEve = "From: Eve <Eve@example.org>\r\nSubject: sick note\r\n\r\n"
	f.receive(f.ann, fromEve, false)
	f.receive(f.ann, "From: steve@example.org\r\nSubject: lunch\r\n\r\n", false)
	f.expect("sick", "lunch")
	f.receive(f.ann, fromEve, false)
	const count = `SELECT count(*) FROM (SELECT data FROM webhook_attempt UNION ALL SELECT data FROM webhook_event)
		WHERE data LIKE `
	if n := f.Count(count + `'%"eve@%sick%'`); n != 2 {
		t.Fatalf("%d events name her before the erasure", n)
	}
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), eve.Address, "", false)))
	if f.Count(count+`'%"eve@%' OR data LIKE '%sick%'`) != 0 || f.Count(count+"'%steve@%lunch%'") != 1 {
		t.Error("the erasure has left her events, or cleared another person's")
	}
	f.expect("mail.received")
}
