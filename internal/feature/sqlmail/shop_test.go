package sqlmail

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"trivet/internal/mail/inbound"
	"trivet/internal/mail/submit"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// shop is ann's database, which sends as orders and as chief. Its mail goes to cy.
type shop struct {
	*storagetest.Fixture
	service                *Service
	worker                 *worker
	ann, orders, chief, cy storage.Account
	notices                map[string]string // by occasion
}

func newShop(t *testing.T, dialect string) *shop {
	f := &shop{Fixture: storagetest.NewFixture(t), notices: map[string]string{}}
	translator := pgwire.New(pgwire.Config{Databases: f.Store})
	t.Cleanup(func() { translator.Shutdown(context.Background()) })
	f.SetSQLTranslator(translator.Translate)
	logger := slog.New(slog.DiscardHandler)
	submitter := submit.New(submit.Config{Hostname: "mail.example.org",
		Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store, Clock: f.Clock.Now, Logger: logger})
	f.service = New(Config{Store: f.Store, Logger: logger, Now: f.Clock.Now,
		UnsubscribeURL: func(context.Context, Suppression) (string, error) { return "https://example.org/leave", nil },
		Notify: func(_ context.Context, occasion, to, _, text string) error {
			f.notices[occasion] = to + ": " + text
			return nil
		},
		Submitter: func() *submit.Service { return submitter }})
	f.ann, f.cy = f.AddAccount("ann@example.org"), f.AddAccount("cy@customer.example")
	f.orders, f.chief = f.AddAccount("orders@example.org"), f.AddAccount("chief@example.org")
	database, err := f.CreateDatabaseIn(t.Context(), dialect, "shop", f.ann.Address, 0)
	f.Must(err)
	f.worker = &worker{Service: f.service, database: database.ID}
	f.connect(Send, f.orders.Address, f.chief.Address)
	return f
}

func (f *shop) connect(role Role, addresses ...string) {
	f.T.Helper()
	f.Must(f.service.Connect(f.T.Context(), Operator, "shop", role, addresses))
}

// run makes one pass of the named tasks, or of all. Their errors become the problems of the status.
func (f *shop) run(names ...string) {
	for _, t := range tasks {
		if names == nil || slices.Contains(names, t.name) {
			(&pass{worker: f.worker}).do(f.T.Context(), t)
		}
	}
}

func (f *shop) sql(text string, args ...storage.SQLValue) [][]storage.SQLValue {
	f.T.Helper()
	rows, err := f.SQL(f.ann, "shop", text, args...)
	f.Must(err)
	return rows
}

// insert adds a row for each sender; "" leaves the choice to the outbox.
func (f *shop) insert(senders ...string) {
	f.T.Helper()
	for _, sender := range senders {
		f.sql("INSERT INTO mail_outbox (recipient, subject, text, sender) VALUES (?, 'Order', 'Thanks', ?)",
			f.cy.Address, orNull(sender))
	}
}

func (f *shop) wantColumn(query, want string) {
	f.T.Helper()
	var values []string
	for _, row := range f.sql(query) {
		values = append(values, text(row[0]))
	}
	if got := strings.Join(values, " "); got != want {
		f.T.Errorf("%s: got %q, want %q", query, got, want)
	}
}

// want runs all tasks, and checks the states of the rows and the authors of cy's messages.
func (f *shop) want(states string, authors ...string) {
	f.T.Helper()
	f.run()
	f.wantColumn("SELECT state FROM mail_outbox ORDER BY id", states)
	var got []string
	for _, item := range f.AllItems(f.Inbox(f.cy), 0) {
		raw := f.Body(item.MessageID)
		m, err := inbound.Read(bytes.NewReader(raw), int64(len(raw)))
		f.Must(err)
		got = append(got, m.From)
	}
	if !slices.Equal(got, authors) {
		f.T.Errorf("mail from %q, want %q", got, authors)
	}
}

// wantTrouble runs all tasks, and checks whether doctor would name the database.
func (f *shop) wantTrouble(want bool) {
	f.T.Helper()
	f.run()
	names, _, err := f.service.Troubled(f.T.Context())
	f.Must(err)
	if slices.Contains(names, "shop") != want {
		status, _ := f.service.Status(f.T.Context(), Operator, "shop")
		f.T.Errorf("troubled is not %v: %+v", want, status)
	}
}
