package assistant

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/mail"
	"strings"
	"testing"

	"trivet/internal/auth/oauth"
	"trivet/internal/feature/assistant/state"
	"trivet/internal/mail/compose"
	"trivet/storage/storagetest"
)

func TestResults(t *testing.T) {
	f := newFixture(t)
	f.MustSQL(f.bob, "notes", "CREATE TABLE gone (a); CREATE VIEW broken AS SELECT * FROM gone; DROP TABLE gone")
	first := f.deliver(f.bob, "order", "hello")
	for range 10 {
		f.deliver(f.bob, "Re: order", strings.Repeat("many words\r\n", 1000))
	}

	const whole, cut = `"truncated":false`, `"truncated":true`
	const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n"
	c := f.connect(f.bob, "mail", "shop", "notes")
	for in, wanted := range map[call][]string{
		listing:             {`"dialect":"sqlite","name":"notes"`, `"dialect":"postgresql","name":"mail"`, whole},
		describing("shop"):  {"public.orders", "open, paid", "for invoices", "REFERENCES customer(id)", `"not_null":true`, whole},
		describing("notes"): {"PRIMARY KEY (id)", "FOREIGN KEY (parent) REFERENCES customer(id)", `"problem":"no such table`},
		describing("mail"):  {"mail.message", "from_address", whole},

		{"describe_tables", describeInput{"shop", "ORD", 1}}: {`"tables":[]`},

		asking("shop", "(SELECT 1)"): {one, "https://mail.example.org/sql/shop?sql=%28SELECT+1%29", `"type":"integer"`},
		asking("shop", `SELECT 9007199254740993, 1.10, true, NULL, '\x01'::bytea, date '2026-05-01'`): {
			`[["9007199254740993","1.10",true,null,"AQ==","2026-05-01"]]`},
		asking("notes", "SELECT 9e999, 0.5"):                                   {`[["+Inf",0.5]]`},
		asking("notes", endless):                                               {"[100]]", cut},
		asking("shop", "SELECT generate_series(1, 100)"):                       {"[100]]", whole},
		asking("shop", "SELECT repeat('ä', 99999)"):                            {`ä…"`, cut, "substr"},
		asking("shop", "SELECT repeat('a', 7000) FROM generate_series(1, 50)"): {"these 9 rows", cut},
		asking("shop", "SELECT * FROM customers"):                              {"42P01", "describe_tables"},
		{"query", queryInput{Database: "shop", SQL: "SELECT 1", Limit: 1001}}:  {"from 1 to 1000"},
		{"query", struct{}{}}:                                                  {"missing", "sql"},

		asking("shop", "SELECT 7 FROM (SELECT 1) a JOIN (SELECT 2) b"): {"42601", "the join of b has no ON or USING", "CROSS JOIN"},

		searching("hello from:pat to:me"):              {`"id":"` + first, `"preview":"hello"`, "/mail/search?q=hello", whole},
		searching("from:(pat OR kim)"):                 {"not understood", "from:a OR from:b"},
		searching("subject:(roof offer)"):              {"not understood"},
		searching("hell*"):                             {`"id":"` + first},
		searching("after:yesteryear"):                  {"not understood", "after:2026-05-01"},
		{"search_mail", searchInput{"words", 3, 2}}:    {"offset 5", cut},
		{"search_mail", searchInput{"words", 3, 7}}:    {whole},
		{"search_mail", searchInput{"in:inbox", 3, 0}}: {"offset 3", cut},

		reading(first):        {`"text":"hello`, "/mail/b/" + first, "has 11 messages; go on with offset 7", cut},
		reading(first + "99"): {"no such message"},

		{"read_conversation", conversationInput{first, 11}}: {"below 11"},
	} {
		if got := c.expect(in, wanted...); len(got) > maxResult+1000 {
			t.Errorf("%v has %d bytes, want about %d at most", in, len(got), maxResult)
		}
	}
}

func readingFile(id string, position, offset uint32) call {
	return call{"read_attachment", attachmentInput{id, position, offset}}
}

func TestReadsWhatTheUserSees(t *testing.T) {
	f := newFixture(t)
	var workbook bytes.Buffer
	archive := zip.NewWriter(&workbook)
	cells, err := archive.Create("xl/sharedStrings.xml")
	f.Must(err)
	fmt.Fprint(cells, "<si><t>Window seat</t></si>")
	f.Must(archive.Close())

	m := compose.Message{From: mail.Address{Address: "air@example.net"}, Date: f.Clock.Now(), Body: compose.Mixed(
		compose.Alternative(compose.Text("Your program cannot show this message."), compose.HTML("<p>Gate B12</p>")),
		compose.Attachment("seats.xlsx", "application/octet-stream", compose.Data(workbook.Bytes())),
		compose.Attachment("terms.txt", "text/plain", compose.Data([]byte(strings.Repeat("a", maxValue)+"end"))),
		compose.Attachment("ticket.pdf", "application/pdf", compose.Data([]byte("%PDF"))))}
	raw, err := m.Bytes()
	f.Must(err)
	f.MustDeliver(raw, f.bob)

	id := fmt.Sprintf(idFormat, f.Inbox(f.bob).ID, 1)
	c := f.connect(f.bob, "mail")
	c.expect(reading(id), `"text":"Gate B12\n\n[Left out: the file \"seats.xlsx`)
	c.expect(readingFile(id, 1, 0), `"text":"[Left out: rows`, `\n\nWindow seat"`, `"truncated":false`)
	c.expect(readingFile(id, 2, 0), "go on with offset 8000")
	c.expect(readingFile(id, 2, maxValue), `"text":"end"`)
	c.expect(readingFile(id, 2, 2*maxValue), "give an offset below")
	c.expect(readingFile(id, 3, 0), "no text can be read")
	c.expect(readingFile(id, 4, 0), "no attachment")
}

func TestOptionalArguments(t *testing.T) {
	f := newFixture(t)
	c := f.connect(f.bob, "mixed")
	with := func(name string, value any) call {
		return call{"query", map[string]any{"database": "mixed", "sql": "SELECT 1", name: value}}
	}

	c.expect(with("limit", nil), one)
	c.expect(with("dialect", "postgresql"), "choose auto or sqlite")
	c.expect(with("zone", "Moon"), "unknown time zone")
	c.expect(asking("mixed", "PRAGMA table_info(customer)"), "email")
}

func TestRefusedRequests(t *testing.T) {
	f := newFixture(t)
	c := f.connect(f.bob, "mail")
	const ping = `{"jsonrpc":"2.0","id":1,"method":"ping"}`
	expect := func(what string, c client, url, body string, want int) {
		t.Helper()
		if w := c.post(url, body); w.Code != want {
			t.Errorf("%s: %d %s, want %d", what, w.Code, w.Body, want)
		}
	}

	expect("a ping", c, endpoint, ping, http.StatusOK)
	expect("plaintext", c, "http://mail.example.org/mcp", ping, http.StatusForbidden)
	expect("a batch", c, endpoint, " ["+ping+"]", http.StatusBadRequest)
	expect("a long body", c, endpoint, ping+strings.Repeat(" ", maxBody), http.StatusRequestEntityTooLarge)
	for _, token := range []string{"", "x", c.token + "x", c.token + ".x"} {
		expect("a wrong token", client{f, 0, token}, endpoint, ping, http.StatusUnauthorized)
	}

	f.server.count(f.bob.ID, maxRunning)
	expect("a busy account", c, endpoint, ping, http.StatusTooManyRequests)
	expect("another account", f.connect(f.ann, "mail"), endpoint, ping, http.StatusOK)

	f.Must(f.SetDisabled(t.Context(), f.bob.Address, true))
	expect("a disabled account", c, endpoint, ping, http.StatusUnauthorized)

	f.Must(f.Identities.RemoveClient(t.Context(), oauth.AssistantClient))
	expect("turned off", c, endpoint, ping, http.StatusNotFound)

	f.server.Barrier = func(context.Context) error { return errors.New("no majority") }
	expect("cut off", c, endpoint, ping, http.StatusServiceUnavailable)

	f.SetLevel(15)
	if err := f.Assistants.Allow(t.Context()); err == nil {
		t.Error("assistants are allowed beside older nodes, want an error")
	}
}

func TestRecordedCalls(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	c := f.connect(f.bob, "mail")
	calls := func() []state.Call {
		all, err := f.Assistants.Calls(ctx, f.bob.ID, c.id)
		f.Must(err)
		return all
	}

	record := state.Call{Account: f.bob.ID, Assistant: c.id}
	for range state.MaxCalls {
		f.Must(f.Assistants.Record(ctx, record))
	}
	c.expect(asking("shop", "SELECT\n1 < 2"))
	c.expect(searching("from:Cat@example.org"))
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(ctx, f.AddAccount("cat@example.org").Address, "", false)))

	got := calls()
	if len(got) != state.MaxCalls || got[0].Arguments != "erased" || got[0].Failed ||
		got[1].Arguments != "database: shop; sql: SELECT 1 < 2" || !got[1].Failed {
		t.Errorf("%d calls begin with %+v, want %d, an erased search and a failed query", len(got), got[:2], state.MaxCalls)
	}

	f.Must(storagetest.ErrorOf(f.Identities.RevokeDevices(ctx, f.bob.ID, c.id)))
	f.Must(f.Housekeep(ctx))
	if err := f.Assistants.Record(ctx, record); err == nil || len(calls()) > 0 {
		t.Errorf("after the revocation: %d calls and %v, want none and an error", len(calls()), err)
	}
}
