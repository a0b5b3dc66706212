package smtp

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/rule"
	"trivet/storage"
)

// fromOutside delivers from another server and returns the codes after EHLO's.
func (f *fixture) fromOutside(t *testing.T, text string) string {
	t.Helper()
	got := codes(talk(t, f.incoming, "EHLO c.example\r\n"+text+"QUIT\r\n"))
	return strings.TrimSuffix(strings.TrimPrefix(got, "220 250 "), " 221")
}

// addresses returns the recipients in the queue.
func (f *fixture) addresses(t *testing.T) string {
	t.Helper()
	var all []string
	for _, e := range f.queued(t) {
		all = append(all, e.Address)
	}

	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestForwarding(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.store.SetForward(t.Context(), storage.Forward{Address: "bob@example.org", Targets: []string{"me@far.example"}}))

	text := "Subject: hello\r\nDate: 1 Nov 2026 12:00 +0000\r\nMessage-ID: <1@x>\r\n\r\nx"
	if got := f.fromOutside(t, send("ann@elsewhere.example", "bob@example.org alice@example.org", text)); got != "250 250 250 354 250" {
		t.Fatalf("got %v, want 250 250 250 354 250", got)
	}

	queue := f.queued(t)
	if len(queue) != 1 || queue[0].Address != "me@far.example" || len(inbox(t, f.store, "bob@example.org")) != 0 || len(inbox(t, f.store, "alice@example.org")) != 1 {
		t.Fatalf("queue %+v, want only me@far.example, and a copy for alice but not for bob", queue)
	}

	sender := queue[0].Message.Sender
	if !strings.HasPrefix(sender, "SRS0=") || !strings.HasSuffix(sender, "=elsewhere.example=ann@example.org") {
		t.Errorf("sender %s, want ann's address rewritten by SRS", sender)
	}

	body := f.body(t, queue[0])
	if !strings.HasPrefix(body, "Received: ") || !strings.Contains(body, "\r\nDelivered-To: bob@example.org\r\n"+text+"\r\n") {
		t.Errorf("body %q, want Received and Delivered-To before the message", body)
	}

	// A returning message is a loop, a bounce goes to the original sender, and other mail to the
	// rewritten address is refused.
	_, back, _ := strings.Cut(body, "Delivered-To")
	for _, test := range []struct{ name, text, want string }{
		{"loop", send("x@far.example", "bob@example.org", "Delivered-To"+back), "250 250 354 554"},
		{"failure", send("", sender, "Subject: failed\r\n\r\nx"), "250 250 354 250"},
		{"failure in capitals", send("", strings.ToUpper(sender), "Subject: failed too\r\n\r\nx"), "250 250 354 250"},
		{"not null", "MAIL FROM:<x@far.example>\r\nRCPT TO:<" + sender + ">\r\n", "250 550"},
		{"forged", "MAIL FROM:<>\r\nRCPT TO:<" + strings.Replace(sender, "=ann@", "=eve@", 1) + ">\r\n", "250 550"},
		{"cut short", "MAIL FROM:<>\r\nRCPT TO:<SRS0=x@example.org>\r\n", "250 550"},
	} {
		if got := f.fromOutside(t, test.text); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}

	queue = f.queued(t)
	if len(queue) != 3 || queue[1].Address != "ann@elsewhere.example" || queue[1].Message.Sender != "" {
		t.Errorf("a failure went to %+v", queue[1:])
	}

	f.must(f.store.SetDomainPolicy(t.Context(), storage.Domain{Name: "example.org", CatchAll: "alice@example.org"}))
	for text, want := range map[string]string{
		send("", sender, "Subject: beside a catch-all\r\n\r\nx"):    "250 250 354 250",
		"MAIL FROM:<x@far.example>\r\nRCPT TO:<" + sender + ">\r\n": "250 550",
	} {
		if got := f.fromOutside(t, text); got != want {
			t.Errorf("beside a catch-all: %s, want %s", got, want)
		}
	}

	if n := len(inbox(t, f.store, "alice@example.org")); n != 1 {
		t.Errorf("the catch-all account got %d messages for the rewritten address", n-1)
	}
}

// A user's message to a forwarded address is queued together with the other recipients.
func TestForwardingOfSubmissions(t *testing.T) {
	f := newFixture(t, nil)
	_, err := f.store.CreateAlias(t.Context(), "far@example.org", []string{"me@far.example", "alice@example.org"})
	f.must(err)

	if got := f.session(t, send("alice@example.org", "far@example.org", "From: alice@example.org\r\n\r\nx")); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	queue := f.queued(t)
	if len(queue) != 1 || queue[0].Message.Sender != "alice@example.org" || len(inbox(t, f.store, "alice@example.org")) != 1 {
		t.Errorf("queue %+v, want one entry from alice, and a copy in her inbox", queue)
	}
}

// A rule redirects a copy, and its owner keeps the message.
func TestForwardingByFilter(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)

	set := func(to string) {
		f.must(f.store.SetFilters(t.Context(), bob.ID, []storage.Filter{{Subject: "invoice", Forward: to}, {From: "alice", Seen: true}}))
	}

	f.giveKey(t, "example.org")
	set("Books@far.example")
	for _, subject := range []string{"Invoice 7", "other"} {
		if got := f.session(t, send("alice@example.org", "bob@example.org", "From: alice@example.org\r\nSubject: "+subject+"\r\n\r\nx")); got != "250 250 354 250" {
			t.Fatalf("got %v, want 250 250 354 250", got)
		}
	}

	queue := f.queued(t)
	if len(queue) != 1 || queue[0].Address != "books@far.example" || queue[0].Message.Sender != "alice@example.org" || len(inbox(t, f.store, "bob@example.org")) != 2 {
		t.Fatalf("queue %+v, want one entry from alice to books@far.example, while bob keeps his copy", queue)
	}

	body := f.body(t, queue[0])
	if !strings.Contains(body, "\r\nDelivered-To: bob@example.org\r\n") {
		t.Errorf("body %q, want it to contain %q", body, "\r\nDelivered-To: bob@example.org\r\n")
	}
	if len(f.signedBy(t, body)) != 1 {
		t.Errorf("body %q, want it signed for its author", body)
	}

	// Redirect to a local account. A message already redirected for bob is not redirected again.
	set("alice@example.org")
	for i, header := range []string{"", "Delivered-To: bob@example.org\r\n"} {
		if got := f.session(t, send("alice@example.org", "bob@example.org", header+"From: alice@example.org\r\nSubject: invoice\r\n\r\nx")); got != "250 250 354 250" {
			t.Fatalf("got %v, want 250 250 354 250", got)
		}
		if got := len(inbox(t, f.store, "alice@example.org")); got != 1 || len(inbox(t, f.store, "bob@example.org")) != 3+i {
			t.Errorf("alice has %d, want 1, while bob keeps each message", got)
		}
	}

	if len(f.queued(t)) != 1 {
		t.Error("more was queued")
	}
}

func TestForwardingByFilterToAGroup(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)
	team := storage.Group{Address: "team@example.org", Owner: "alice@example.org",
		Members: []string{"alice@example.org"}}
	f.must(f.store.CreateGroup(t.Context(), team))
	f.must(f.store.SetPreference(t.Context(), bob.ID, "language", "de"))
	filters := []storage.Filter{{Subject: "invoice", Forward: team.Address}}
	f.must(f.store.SetFilters(t.Context(), bob.ID, filters))

	for i, c := range []struct {
		to      string
		senders storage.GroupSenders
		alice   int
		refused int
	}{
		{"bob@example.org", storage.SendersAnyone, 1, 0},
		{"bob@example.org team@example.org", storage.SendersAnyone, 2, 0},
		{"bob@example.org", storage.SendersListed, 2, 1},
	} {
		team.Senders = c.senders
		f.must(f.store.SetGroup(t.Context(), team))
		text := "From: cat@far.example\r\nSubject: invoice\r\n\r\n" + c.senders.String() + c.to
		f.fromOutside(t, send("cat@far.example", c.to, text))

		member := inbox(t, f.store, "alice@example.org")
		owner := inbox(t, f.store, bob.Address)
		refused := f.queued(t) // for the owner's daily notice
		if len(member) != c.alice || len(owner) != i+1 || len(refused) != c.refused {
			t.Fatalf("%+v: the member has %d, the filter's owner %d, the queue %d", c, len(member), len(owner), len(refused))
		}
	}

	// The refusal of a colleague's message is told at once.
	f.session(t, send("alice@example.org", bob.Address, "From: alice@example.org\r\nSubject: invoice\r\n\r\nx"))
	owner := inbox(t, f.store, bob.Address)
	if len(owner) != 5 {
		t.Fatalf("the filter's owner has %d messages, want four letters and a notice", len(owner))
	}

	notice := strings.ReplaceAll(owner[4], "=\r\n", "") // soft line breaks
	for _, want := range []string{"Subject: Nicht an team@example.org weitergeleitet", "Subject: invoice",
		"You may not send to this group"} {
		if !strings.Contains(notice, want) {
			t.Errorf("no %q in\n%s", want, notice)
		}
	}
}

func TestGroups(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")
	f.must(f.store.CreateGroup(t.Context(), storage.Group{Address: "team@example.org", Name: `The "A" team`, Owner: "alice@example.org",
		Senders: storage.SendersMembers, Members: []string{"alice@example.org", "bob@example.org", "cat@far.example"}, Listed: []string{"boss@far.example"}}))

	text := func(from string) string {
		return "From: " + from + "\r\nTo: team@example.org\r\nSubject: " + from + "\r\n\r\nx"
	}

	if got := f.session(t, send("alice@example.org", "team@example.org", text("alice@example.org"))); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	box := inbox(t, f.store, "bob@example.org")
	queue := f.queued(t)
	if len(box) != 1 || len(inbox(t, f.store, "alice@example.org")) != 1 || len(queue) != 1 || queue[0].Address != "cat@far.example" {
		t.Fatalf("bob %q, queue %+v, want one copy each for bob, alice and cat@far.example", box, queue)
	}

	for _, want := range []string{"Return-Path: <alice@example.org>\r\n", "\r\nDelivered-To: team@example.org\r\n", "\r\nList-Id: \"The \\\"A\\\" team\" <team.example.org>\r\n",
		"\r\nList-Post: <mailto:team@example.org>\r\n", "\r\nList-Unsubscribe: <mailto:alice@example.org?subject=unsubscribe%20team@example.org>\r\n", "\r\nPrecedence: list\r\n"} {
		if !strings.Contains(box[0], want) {
			t.Errorf("no %q in %q", want, box[0])
		}
	}

	_, signed, _ := strings.Cut(box[0], "DKIM-Signature:")
	if got := f.signedBy(t, "DKIM-Signature:"+signed); !slices.Equal(got, []string{"example.org"}) {
		t.Errorf("signed by %v, want example.org", got)
	}

	for _, test := range []struct{ name, text, want string }{
		{"member elsewhere", send("cat@far.example", "team@example.org", text("Cat <CAT@far.example>")), "250 250 354 250"},
		{"listed", send("boss@far.example", "team@example.org", text("boss@far.example")), "250 250 354 250"},
		{"member here who has not logged in", send("bob@example.org", "team@example.org", text("bob@example.org")), "250 250 354 550"},
		{"stranger", send("eve@far.example", "team@example.org", text("eve@far.example")), "250 250 354 550"},
		{"stranger in the name of a member", send("eve@far.example", "team@example.org", text("cat@far.example")), "250 250 354 550"},
		{"member in the name of a stranger", send("cat@far.example", "team@example.org", text("eve@far.example")), "250 250 354 550"},
		{"no author", send("cat@far.example", "team@example.org", "Subject: x\r\n\r\nx"), "250 250 354 550"},
		{"loop", send("cat@far.example", "team@example.org", "Delivered-To: team@example.org\r\n"+text("cat@far.example")), "250 250 354 554"},
	} {
		if got := f.fromOutside(t, test.text); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}

	if n := len(inbox(t, f.store, "bob@example.org")); n != 3 {
		t.Errorf("bob has %d messages, want 3", n)
	}

	f.must(f.store.SetGroup(t.Context(), storage.Group{Address: "team@example.org", Owner: "alice@example.org", Senders: storage.SendersAnyone, Members: []string{"bob@example.org"}}))
	if got := f.fromOutside(t, send("", "team@example.org", text("eve@far.example"))); got != "250 250 354 250" {
		t.Errorf("open to anyone: %s, want 250 250 354 250", got)
	}
	if box := inbox(t, f.store, "bob@example.org"); !strings.HasPrefix(box[len(box)-1], "Return-Path: <>\r\n") {
		t.Errorf("a report has a sender: %.60q, want the prefix %q", box[len(box)-1], "Return-Path: <>\r\n")
	}
}

func TestVacation(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")
	f.must(f.store.SetVacation(t.Context(), storage.Vacation{Address: "bob@example.org", Text: "Bin im Urlaub – bis bald.\n.\nBob\n"}))

	n := 0
	try := func(from, header string) {
		t.Helper()
		n++
		if got := f.fromOutside(t, send(from, "bob@example.org", fmt.Sprintf("%sMessage-ID: <%d@x>\r\n\r\nx", header, n))); got != "250 250 354 250" {
			t.Fatalf("%s: %s, want 250 250 354 250", from, got)
		}
	}

	to := "To: Bob <bob@example.org>\r\n"
	for name, test := range map[string]struct{ from, header string }{
		"null sender":      {"", to},
		"not addressed":    {"a1@far.example", "To: list@far.example\r\n"},
		"list":             {"a2@far.example", to + "List-Id: <x.y>\r\n"},
		"bulk":             {"a3@far.example", to + "Precedence: Bulk\r\n"},
		"automatic":        {"a4@far.example", to + "Auto-Submitted: auto-replied; x\r\n"},
		"asked not to":     {"a5@far.example", to + "X-Auto-Response-Suppress: DR, OOF\r\n"},
		"owner-":           {"owner-a6@far.example", to},
		"-request":         {"a7-request@far.example", to},
		"daemon":           {"MAILER-DAEMON@far.example", to},
		"noreply":          {"noreply@far.example", to},
		"rewritten sender": {"SRS0=a=b=c.example=d@far.example", to},
		"himself":          {"bob@example.org", to},
		"unknown of ours":  {"nobody@example.org", to},
	} {
		try(test.from, test.header)
		if got := f.addresses(t); got != "" {
			t.Fatalf("%s was answered: %s, want none", name, got)
		}
	}

	try("Cat@far.example", "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\nAuto-Submitted: no\r\n"+to)
	try("cat@FAR.example", to)
	try("eve@far.example", "Subject: =?utf-8?q?x=0D=0ABcc:_victim@far.example?=\r\nMessage-ID: <a\x0bb>\r\n"+to)
	try("dan@far.example", "Cc: bob+x@example.org\r\nX-Auto-Response-Suppress: DR, RN, NRN\r\n")

	if got := f.addresses(t); got != "Cat@far.example dan@far.example eve@far.example" {
		t.Fatalf("answered: %s, want Cat@far.example dan@far.example eve@far.example", got)
	}

	queue := f.queued(t)
	text := f.body(t, queue[0])
	for _, want := range []string{"DKIM-Signature: ", "\r\nFrom: <bob@example.org>\r\nTo: <Cat@far.example>\r\nSubject: =?utf-8?q?Auto:_Gr=C3=BC=C3=9Fe?=\r\n",
		"\r\nIn-Reply-To: <14@x>\r\nReferences: <14@x>\r\nAuto-Submitted: auto-replied (vacation)\r\n", "\r\n\r\nBin im Urlaub =E2=80=93 bis bald.\r\n.\r\nBob\r\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in %q", want, text)
		}
	}

	if forged := f.body(t, queue[1]); strings.Contains(strings.ToLower(forged), "\r\nbcc:") || strings.Contains(forged, "\x0b") {
		t.Errorf("a field was smuggled into %q", forged)
	}
	if got := f.signedBy(t, text); !slices.Equal(got, []string{"example.org"}) {
		t.Errorf("signed by %v, want example.org", got)
	}
	if m := queue[0].Message; m.Sender != "" {
		t.Errorf("an answer to the answer would go to %q, want none", m.Sender)
	}
	if got := f.session(t, send("alice@example.org", "bob@example.org", "From: alice@example.org\r\n"+to+"\r\nx")); got != "250 250 354 250" {
		t.Fatalf("got %v, want 250 250 354 250", got)
	}

	if box := inbox(t, f.store, "alice@example.org"); len(box) != 1 || !strings.Contains(box[0], "Auto-Submitted: auto-replied") {
		t.Errorf("alice has %q, want one automatic reply", box)
	}
}

func TestDetailsAndCatchAll(t *testing.T) {
	f := newFixture(t, nil)
	ctx := t.Context()
	_, err := f.store.CreateDomain(ctx, "bücher.example")
	f.must(err)
	f.must(f.store.SetDomainPolicy(ctx, storage.Domain{Name: "bücher.example", CatchAll: "alice@example.org"}))

	for _, test := range []struct{ to, params, want string }{
		{"bob+lists@example.org", "", "250 250"},
		{"bob-lists@example.org", "", "250 550"},
		{"any.thing@xn--bcher-kva.example", "", "250 250"},
		{"wer@bücher.example", " SMTPUTF8", "250 250"},
		{"jürgen@bücher.example", " SMTPUTF8", "250 250"},
		{"jürgen@bücher.example", "", "250 250"},
	} {
		if got := f.fromOutside(t, "MAIL FROM:<x@far.example>"+test.params+"\r\nRCPT TO:<"+test.to+">\r\n"); got != test.want {
			t.Errorf("%s: %s, want %s", test.to, got, test.want)
		}
	}
}

func TestForwardingByRawSubject(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)
	filters := []storage.Filter{{Subject: "да", Forward: "books@far.example"}}
	f.must(f.store.SetFilters(t.Context(), bob.ID, filters))

	got := f.session(t, send("alice@example.org", "bob@example.org", "From: alice@example.org\r\n"+
		"Subject: \xc4\xc1\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"+
		"--b\r\nContent-Type: text/plain; charset=koi8-r\r\n\r\nx\r\n--b--"))
	if len(f.queued(t)) != 1 {
		t.Errorf("not forwarded: %s", got)
	}
}

func TestForwardingBySeveralRules(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)

	var rules []rule.Rule
	for _, to := range []string{"books@far.example", "alice@example.org"} {
		rules = append(rules, rule.Rule{
			If:   rule.Condition{Test: rule.Exists, Headers: []string{"X-Invoice"}},
			Then: []rule.Action{{Do: rule.Forward, Value: to}, {Do: rule.Label, Value: "Tax"}},
		})
	}

	f.must(f.store.SetRules(t.Context(), bob.ID, rules))
	for _, field := range []string{"X-Invoice", "X-Other"} {
		text := "From: cat@far.example\r\n" + field + ": 7\r\n\r\nText"
		f.fromOutside(t, send("cat@far.example", bob.Address, text))
	}

	if n := len(inbox(t, f.store, "alice@example.org")); n != 1 {
		t.Errorf("the second rule sent %d copies, want 1", n)
	}
}

func TestMailboxOnASharingServerGetsOneCopy(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nil)
	route := storage.QueueRoute{Domain: "example.org", Host: "old.example", Port: 25, TLS: "none"}
	route.Shared = true
	forward := storage.Forward{Address: "bob@example.org", Targets: []string{"bob@example.org", "dan@example.org"}}
	f.must(f.store.SetRoute(t.Context(), route))
	f.must(f.store.SetForward(t.Context(), forward))

	f.fromOutside(t, "MAIL FROM:<x@far.example>\r\nRCPT TO:<bob@example.org>\r\nRCPT TO:<dan@example.org>\r\n"+
		"DATA\r\nSubject: x\r\n\r\ntext\r\n.\r\n")

	// A forward would add Delivered-To, which the other server takes for a loop.
	queue := f.queued(t)
	if len(queue) != 2 || strings.Contains(f.body(t, queue[0])+f.body(t, queue[1]), "Delivered-To") {
		t.Errorf("queued %+v, want one copy each, without Delivered-To", queue)
	}
}
