package assistant

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/mail"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// fixture has an administrator, Ann, and a user, Bob, who owns the databases shop and notes.
type fixture struct {
	*storagetest.Fixture
	server   *Server
	ann, bob storage.Account
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	ctx := t.Context()
	f := &fixture{Fixture: storagetest.NewFixture(t)}
	f.SetLevel(storage.Level)
	f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store, Logger: slog.Default()}).Translate)
	f.server = &Server{Store: f.Store, Mail: mail.New(mail.Config{Store: f.Store, Index: f.MailIndex}),
		Issuer: issuer.New(f.Store, time.Now), Log: slog.Default(), Barrier: func(context.Context) error { return nil }}
	f.Must(f.SetSetting(ctx, "openid.issuer", []byte("https://mail.example.org")))
	f.Must(f.Assistants.Allow(ctx))

	var err error
	f.bob = f.AddAccount("bob@example.org")
	f.ann, err = f.CreateAccount(ctx, storage.NewAccount{Address: "ann@example.org", Admin: true, Verifier: auth.NoPassword()})
	f.Must(err)

	f.database("postgresql", "shop", `CREATE TYPE state AS ENUM ('open', 'paid');
		CREATE TABLE customer (id serial PRIMARY KEY, email text NOT NULL);
		CREATE TABLE orders (customer int REFERENCES customer, state state);
		COMMENT ON COLUMN customer.email IS 'for invoices';
		INSERT INTO customer (email) VALUES ('pat@example.net')`)
	f.database("sqlite", "notes", `CREATE TABLE customer (id INTEGER PRIMARY KEY, email TEXT NOT NULL, parent REFERENCES customer (id));
		INSERT INTO customer (email) VALUES ('pat@example.net')`)
	f.database("auto", "mixed", "SELECT 1")

	session, err := f.OpenSQL(ctx, storage.SQLUser{Operator: true, Translated: true}, "mixed", "")
	f.Must(err)
	defer session.Close()
	f.Must(storagetest.ErrorOf(selectRows(ctx, session, "CREATE TABLE customer (id serial PRIMARY KEY, email text)")))
	return f
}

func (f *fixture) database(dialect, name, script string) {
	f.T.Helper()
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(f.T.Context(), dialect, name, f.bob.Address, 0)))
	f.MustSQL(f.bob, name, script)
}

// deliver adds a message to the account's one conversation, and returns its id.
func (f *fixture) deliver(to storage.Account, subject, text string) string {
	inbox := f.Inbox(to)
	f.MustDeliver(fmt.Appendf(nil, "From: Pat <pat@example.net>\r\nTo: %s\r\nSubject: %s\r\nMessage-ID: <%d@%d>\r\n"+
		"References: <root@example.net>\r\n\r\n%s\r\n", to.Address, subject, inbox.UIDNext, to.ID, text), to)
	return fmt.Sprintf(idFormat, inbox.ID, inbox.UIDNext)
}

// client is an assistant with a token.
type client struct {
	*fixture
	id    int64
	token string
}

func (f *fixture) connect(a storage.Account, databases ...string) client {
	var choice Choice
	for _, name := range databases {
		if name == storage.MailDatabase {
			choice.Mail = true
			continue
		}
		d, err := f.DatabaseByName(f.T.Context(), name)
		f.Must(err)
		choice.Databases = append(choice.Databases, d.ID)
	}

	id, token, err := f.Assistants.AddToken(f.T.Context(), a.ID, "helper", choice.Scope())
	f.Must(err)
	return client{f, id, token}
}

func (c client) post(url, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, url, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json, text/event-stream")

	w := httptest.NewRecorder()
	c.server.ServeHTTP(w, r)
	return w
}

const endpoint = "https://mail.example.org/mcp"

// call is a tool with its arguments.
type call struct {
	Name      string `json:"name"`
	Arguments any    `json:"arguments"`
}

var listing = call{"list_databases", struct{}{}}

func describing(name string) call  { return call{"describe_tables", describeInput{Database: name}} }
func asking(name, sql string) call { return call{"query", queryInput{Database: name, SQL: sql}} }
func searching(words string) call  { return call{"search_mail", searchInput{Query: words}} }
func reading(id string) call       { return call{"read_conversation", conversationInput{ID: id}} }

// expect makes a call, and returns the text of its result or error, which must have all of wanted.
func (c client) expect(in call, wanted ...string) string {
	c.T.Helper()
	request, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": in})
	c.Must(err)

	w := c.post(endpoint, string(request))
	got := fmt.Sprint(w.Code, " ", w.Body)
	var answer struct {
		Result struct{ Content []struct{ Text string } }
	}
	if json.Unmarshal(w.Body.Bytes(), &answer) == nil && len(answer.Result.Content) > 0 {
		got = answer.Result.Content[0].Text
	}

	for _, want := range wanted {
		if !strings.Contains(got, want) {
			c.T.Errorf("%v = %.1000s, want %s", in, got, want)
		}
	}
	return got
}
