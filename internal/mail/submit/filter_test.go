package submit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/sieve"
	"trivet/internal/testkit/need"
	"trivet/rule"
	"trivet/spam"
	"trivet/spf"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

func (f *fixture) script(a storage.Account, source string) {
	f.T.Helper()
	f.Must(f.Sieve.Put(f.T.Context(), a.ID, "main",
		`require ["`+strings.Join(sieve.Extensions(), `", "`)+`"];`+source))
	f.Must(f.Sieve.Activate(f.T.Context(), a.ID, "main"))
}

// arrival is a message from cat@far.example.
type arrival struct {
	from   string // the envelope sender; empty: the author
	to     string // local parts; empty: ann
	fields string
	body   string // empty: one that no other message has
	screen func(*Message)
}

func (f *fixture) try(a arrival) error {
	ctx := f.T.Context()
	from, _ := envelope.ParseAddress(cmp.Or(a.from, "cat@far.example"))
	t, err := f.service.Begin(ctx, NewID(), Source{Helo: "far.example", Protocol: "ESMTP"}, Sender{Path: from})
	f.Must(err)

	for local := range strings.FieldsSeq(cmp.Or(a.to, "ann")) {
		to, _ := envelope.ParseAddress(local + "@example.org")
		f.Must(t.AddRecipient(ctx, &Recipient{Path: to}))
	}

	lines := f.service.NewLineChecker(false)
	m, err := t.Read(ctx, &checkedReader{strings.NewReader(a.fields + "From: cat@far.example\r\n" +
		"To: ann@example.org\r\nSubject: offer\r\nMessage-ID: <1@far.example>\r\n\r\n" +
		cmp.Or(a.body, t.id) + crlf), &lines}, &lines)
	f.Must(err)
	defer m.Close()

	if a.screen != nil {
		a.screen(m)
	}

	f.Must(t.Route(ctx, m))
	return t.Deliver(ctx, m)
}

func (f *fixture) receive(a arrival) {
	f.T.Helper()
	f.Must(f.try(a))
}

// want checks the mailbox and flags of each stored message, and the queued recipients.
func (f *fixture) want(want string) {
	f.T.Helper()
	var got []string
	for _, a := range []storage.Account{f.ann, f.bob} {
		boxes, err := f.Mailboxes(f.T.Context(), a.ID)
		f.Must(err)
		for _, box := range boxes {
			for _, item := range f.AllItems(box, 0) {
				got = append(got, a.Address[:3]+":"+box.Name+strings.Join(item.Flags.Names(nil), "")+item.Keywords)
			}
		}
	}

	for _, entry := range f.Queued(storage.QueueFilter{}) {
		got = append(got, entry.Address)
	}

	slices.Sort(got)
	if strings.Join(got, " ") != want {
		f.T.Errorf("got %v, want %s", got, want)
	}
	f.Sound()
}

func (f *fixture) inboxText(a storage.Account, i int) string {
	return string(f.Body(f.AllItems(f.Inbox(a), 0)[i].MessageID))
}

func (f *fixture) queuedText() string {
	return string(f.Body(f.Queued(storage.QueueFilter{})[0].Message.MessageID))
}

// wantText checks that a text has some parts, and lacks those that start with "!".
func (f *fixture) wantText(text string, parts ...string) {
	f.T.Helper()
	for _, part := range parts {
		if rest, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, rest) == lacks {
			f.T.Errorf("want %q in\n%s", part, text)
		}
	}
}

func (f *fixture) causes() (all string) {
	traces, err := f.SearchTraces(f.T.Context(), mailtrace.Query{Account: f.ann.ID})
	f.Must(err)
	for _, trace := range traces {
		for _, o := range trace.Outcomes {
			all += fmt.Sprintf("[%s %s:%d]", o.Cause, o.Filter, o.Position)
		}
	}
	return all
}

func junk(m *Message) { m.Authentication = &Authentication{Quarantine: true} }

func forged(m *Message) {
	m.Authentication = &Authentication{SPF: spf.Fail, Field: []byte("Authentication-Results: mx; spf=fail\r\n")}
}

func TestScriptActions(t *testing.T) {
	need.FullRun(t)
	const (
		toDan, toAnn, toBob = `redirect "dan@far.example";`, `redirect "ann@example.org";`, `redirect "bob@example.org";`
		answers             = `vacation "away"; notify "mailto:dan@far.example";`
	)
	both := arrival{to: "ann bob"}
	for name, test := range map[string]struct {
		ann, bob    string
		arrival     arrival
		want, trace string
	}{
		"no action": {want: "ann:INBOX", trace: "[script-keep main:0]"},
		"several folders": {ann: "\n" + `fileinto :create :flags "\\Seen x" "A/B"; fileinto "inbox"; keep;
			fileinto :specialuse "\\Trash" "Bin";`, arrival: both,
			want: `ann:A/B\Seenx ann:INBOX ann:Trash bob:INBOX`, trace: "[script main:2]"},
		"envelope and body": {ann: `if allof(body :contains "needle", envelope :detail :matches "to" "*") {
			fileinto :create "${1}"; }`, arrival: arrival{to: "bob+a ann+shop", body: "needle"},
			want: "ann:shop bob:INBOX"},
		"discard":        {ann: "discard;", trace: "[script-discard main:1]"},
		"junk is kept":   {ann: "keep;" + answers, arrival: arrival{screen: junk}, want: "ann:Junk"},
		"junk is filed":  {ann: `fileinto "INBOX";`, arrival: arrival{screen: junk}, want: "ann:INBOX"},
		"usual name":     {ann: `fileinto "Spam";`, want: "ann:Junk"},
		"junk stays":     {ann: toDan, arrival: arrival{screen: junk}, want: "ann:Junk"},
		"redirect":       {ann: toDan, want: "dan@far.example", trace: "[script-redirect main:1]"},
		"redirect twice": {ann: toBob, bob: toDan, want: "dan@far.example"},
		"to itself":      {ann: toAnn + "discard;", want: "ann:INBOX", trace: "[script-unsent main:1]"},
		"to nobody":      {ann: `redirect "no@example.org";`, want: "ann:INBOX no@example.org"},
		"local loop":     {ann: toBob, bob: toAnn, want: "ann:INBOX"},
		"mutual loop":    {ann: toBob, bob: toAnn, arrival: both, want: "ann:INBOX bob:INBOX"},
		"remote loop":    {ann: toDan, arrival: arrival{fields: "Delivered-To: ann@example.org\r\n"}, want: "ann:INBOX"},
		"one rejects": {ann: `reject "no";`, arrival: both, want: "bob:INBOX cat@far.example",
			trace: "[script-reject main:1]"},
		"forged sender": {ann: `vacation "away";`, bob: `reject "no";`, arrival: arrival{to: "ann bob", screen: forged},
			want: "ann:INBOX"},
		"answers": {ann: answers, want: "ann:INBOX cat@far.example dan@far.example"},
		"automatic mail": {ann: answers, bob: `reject "no";`, want: "ann:INBOX",
			arrival: arrival{to: "ann bob", fields: "Auto-Submitted: auto-replied\r\n"}},
		"notifies itself": {ann: `notify "mailto:ann@example.org";`, want: "ann:INBOX ann:INBOX"},
		"blind copy":      {bob: `vacation "away";`, arrival: arrival{to: "bob"}, want: "bob:INBOX"},
		"other addresses": {bob: `vacation :addresses "Ann@example.org" "away";`, arrival: arrival{to: "bob"},
			want: "bob:INBOX cat@far.example"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.script(f.ann, test.ann)
			f.script(f.bob, test.bob)
			f.receive(test.arrival)
			f.want(test.want)
			f.wantText(f.causes(), test.trace)
		})
	}
}

func TestScriptsJudgeEachRecipient(t *testing.T) {
	need.FullRun(t)
	const (
		ifOld = `if envelope :detail "to" "old" `
		ifTag = `if envelope :detail :matches "to" "*" `
		byTag = ifTag + `{ fileinto :create "${1}"; }`
	)
	for name, test := range map[string]struct{ script, to, want string }{
		"one is discarded":  {ifOld + `{ discard; }`, "ann+old ann", "ann:INBOX"},
		"all are discarded": {`discard;`, "ann+old ann", ""},
		"alias":             {`if envelope :localpart "to" "bills" { fileinto "Archive"; }`, "bills ann", "ann:Archive ann:INBOX"},
		"a folder for each": {byTag, "ann+one ann+two ann+one bob", "ann:one ann:two bob:INBOX"},
		"the same folder":   {byTag, "ann+one bills+one ann+inbox ann", "ann:INBOX ann:one"},
		"flags are joined":  {ifTag + `{ addflag "${1}"; }`, "ann+a ann+b", "ann:INBOXa b"},
		"no duplicate":      {`if duplicate { discard; stop; }` + byTag, "ann+one ann+two", "ann:one ann:two"},
		"one is rejected":   {ifOld + `{ reject "no"; }`, "ann+old ann", "ann:INBOX cat@far.example"},
		"reject, discard":   {ifOld + `{ reject "no"; } else { discard; }`, "ann+old ann", "cat@far.example"},
		"reject, vacation": {ifOld + `{ reject "no"; } else { vacation "away"; }`, "ann+old ann",
			"ann:INBOX cat@far.example cat@far.example"},
		"one is redirected": {ifOld + `{ redirect "dan@far.example"; }`, "ann+old ann", "ann:INBOX dan@far.example"},
		"one redirect":      {`set "d" "dan"; redirect "${d}@far.example";`, "ann+a ann+b", "dan@far.example"},
		"one reply":         {`vacation "away";`, "ann+a ann+b", "ann:INBOX cat@far.example"},
		"one fails":         {ifTag + `{ fileinto "${1}"; }`, "ann+Archive ann+gone", "ann:Archive ann:INBOX ann:INBOX"},
		"one is edited":     {ifOld + `{ addheader "X" "y"; }`, "ann+old ann", "ann:INBOX"},
		"different edits":   {ifTag + `{ addheader "X" "${1}"; }` + byTag, "ann+a ann+b ann", "ann:INBOX ann:a ann:b"},
		"over the quota":    {byTag, "ann+a ann+b ann+c ann+d", "ann:INBOX ann:INBOX"},
	} {
		for range 2 {
			t.Run(name+"/"+test.to, func(t *testing.T) {
				f := newFixture(t)
				f.Must(storagetest.ErrorOf(f.CreateAlias(t.Context(), "bills@example.org", []string{f.ann.Address})))
				f.Exec("UPDATE account SET quota_messages = 3")
				f.service.cfg.Limits.Hourly.Messages = 1
				f.script(f.ann, test.script)
				f.receive(arrival{to: test.to})
				f.want(test.want)
			})

			reversed := strings.Fields(test.to)
			slices.Reverse(reversed)
			test.to = strings.Join(reversed, " ")
		}
	}
}

func TestRejectionNamesEachRecipient(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `if envelope :detail :matches "to" "*" { reject "no ${1}"; }`)
	f.wantText(fmt.Sprint(f.try(arrival{to: "ann+b ann+a"})), "filter: no a")
	f.receive(arrival{to: "ann+b ann ann+a"})
	f.want("ann:INBOX cat@far.example")
	f.wantText(f.queuedText(), "rfc822; ann+a@", "rfc822; ann+b@", "!rfc822; ann@", "no a", "no b")
}

func TestRulesActOnceForSeveralRecipients(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetFilters(t.Context(), f.ann.ID, []storage.Filter{{Subject: "offer", Flag: true, Forward: "dan@far.example"}}))
	f.receive(arrival{to: "ann+a ann"})
	f.want(`ann:INBOX\Flagged dan@far.example`)
}

func TestFolderNamesOfOtherServers(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `if header :matches "x" "*" { if mailboxexists "${1}" { fileinto "${1}"; } }`)
	f.receive(arrival{fields: "X: a.b\r\n"})

	for _, name := range []string{"a.b", "a/b", "Lists/Büro"} {
		f.Must(storagetest.ErrorOf(f.CreateMailbox(t.Context(), f.ann.ID, name, "")))
	}

	for _, name := range []string{"a.b", "INBOX.Lists.B&APw-ro", "INBOX/Lists"} {
		f.receive(arrival{fields: "X: " + name + crlf})
	}

	f.Must(f.RenameMailbox(t.Context(), f.ann.ID, "a.b", "c"))
	f.receive(arrival{fields: "X: a.b\r\n"})
	f.want("ann:INBOX ann:Lists ann:Lists/Büro ann:a/b ann:c")
}

func TestMailboxIDsAreTheOwners(t *testing.T) {
	f := newFixture(t)
	for _, a := range []storage.Account{f.ann, f.bob} {
		f.script(a, `fileinto :mailboxid "M`+strconv.FormatInt(f.Inbox(f.bob).ID, 36)+`" "Archive";`)
	}
	f.receive(arrival{to: "ann bob"})
	f.want("ann:Archive bob:INBOX")
}

func TestRulesComeFirst(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `fileinto "Archive";`)
	for _, do := range []rule.Verb{rule.Flag, rule.Stop, rule.Trash} {
		f.Must(f.SetRules(t.Context(), f.ann.ID,
			[]rule.Rule{{If: rule.Condition{Test: rule.Over}, Then: []rule.Action{{Do: do}}}}))
		f.receive(arrival{})
	}

	f.want(`ann:Archive\Flagged ann:INBOX ann:Trash\Seen`)
}

func TestFiltersRunOnce(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	f.script(f.ann, `fileinto "Archive"; fileinto "Drafts";`)
	f.Must(f.SetFilters(ctx, f.bob.ID, []storage.Filter{{Subject: "hello", Flag: true, Forward: "dan@far.example"}}))
	all, err := f.service.Prepare(ctx, f.request(hello, f.ann.Address, f.bob.Address))
	f.Must(err)
	defer closeContents(all)

	f.script(f.ann, "discard;")
	f.Must(f.SetFilters(ctx, f.bob.ID, nil))
	f.Must(f.DeleteMailbox(ctx, f.ann.ID, "Drafts")) // the inbox stands in for it
	f.Must(storagetest.ErrorOf(f.DeliverAll(ctx, all)))
	f.want(`ann:Archive ann:INBOX bob:INBOX\Flagged dan@far.example`)
}

func TestFailureKeepsTheMessageAndTellsTheOwner(t *testing.T) {
	for source, problem := range map[string]string{
		"redirect \"dan@far.example\";\ninclude \"gone\";": "the included script",
		"discard;\nfileinto \"Gone\";":                     "there is no folder",
		"\nnotify \"mailto:no@example.org\";":              "the notification to no@",
	} {
		f := newFixture(t)
		f.script(f.ann, source)
		for _, body := range []string{"first", "first", "second"} { // the retry has no notice
			f.receive(arrival{body: body})
		}

		f.want("ann:INBOX ann:INBOX ann:INBOX")
		f.wantText(f.inboxText(f.ann, 1), `"main" failed`, "Line 2: "+problem, "Subject: offer")
		f.wantText(fmt.Sprint(f.Sieve.LastFailure(t.Context(), f.ann.ID)), problem)
		f.script(f.ann, "")
		f.wantText(fmt.Sprint(f.Sieve.LastFailure(t.Context(), f.ann.ID)), "!"+problem)
	}
}

func TestDuplicateCountsOnlyCommittedDeliveries(t *testing.T) {
	f := newFixture(t)
	const source = `if duplicate :seconds 60 { redirect "dan@far.example"; }`
	f.script(f.ann, source+"reject \"Go\naway\";")
	f.wantText(fmt.Sprint(f.try(arrival{})), "filter: Go away")
	f.script(f.ann, source)
	f.receive(arrival{body: "retried"})
	f.receive(arrival{body: "retried"})
	f.want("ann:INBOX")
	f.receive(arrival{})
	f.wantText(f.Queued(storage.QueueFilter{})[0].Message.Sender, "SRS0=")
	f.Clock.Advance(2 * time.Minute)
	f.receive(arrival{})
	f.want("ann:INBOX ann:INBOX dan@far.example")
}

func TestDecisionWaitsWithItsMessage(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `if duplicate { discard; } else { fileinto "Archive"; }`)
	f.Exec("UPDATE account SET quota_bytes = 10 WHERE id = ?", f.ann.ID)
	f.receive(arrival{to: "ann bob"})
	f.want("ann@example.org bob:INBOX")
	f.Exec("UPDATE account SET quota_bytes = 0")
	f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), storage.Delivery{Recipients: []int64{f.ann.ID},
		Content: f.Content([]byte(f.queuedText())), Trail: &storage.Trail{Via: queue.ViaQueue}})))
	f.want("ann:Archive ann@example.org bob:INBOX")
}

func TestCopiesCountAgainstTheQuota(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `fileinto "Archive"; fileinto "Trash"; fileinto "Sent";`)
	f.Exec("UPDATE account SET quota_messages = 2")
	f.receive(arrival{to: "ann bob"})
	f.want("ann:INBOX ann:INBOX bob:INBOX")
	f.wantText(f.causes(), "[script-failed main:1]")
}

func TestScriptsFileTheServersOwnMail(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `if body :contains "hello" { fileinto "Archive"; }`)
	f.script(f.bob, `redirect "dan@far.example";`)
	f.MustDeliver([]byte(hello), f.ann, f.bob)
	f.want("ann:Archive bob:INBOX")
}

func TestVacationOfAScript(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetVacation(t.Context(), storage.Vacation{Address: f.ann.Address, Text: "from the settings"}))
	f.script(f.ann, `discard; vacation :seconds 60 :subject "Grüße" :from "bob@example.org" :mime text:
Content-Type: text/html; charset=utf-8
From: bob@example.org

<p>away, in Köln</p>
.
;`)
	f.receive(arrival{})
	f.receive(arrival{})
	f.want("cat@far.example")
	f.wantText(f.queuedText(), "Subject: =?", "text/html", "auto-replied", "!bob@", "!ö")
	f.Clock.Advance(2 * time.Minute)
	f.receive(arrival{})
	f.script(f.ann, "discard;") // the reply of the settings works beside a script
	f.receive(arrival{})
	f.want("cat@far.example cat@far.example cat@far.example")
}

func TestEditsReachOnlyTheOwnersCopy(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, "deleteheader \"subject\"; addheader \"Subject\" \"new\nBcc: x\"; redirect :copy \"dan@far.example\";")
	f.receive(arrival{to: "ann bob", body: "text"})
	f.want("ann:INBOX bob:INBOX dan@far.example")
	f.wantText(f.inboxText(f.ann, 0), "Received:", "Subject: new Bcc: x\r\n", "!offer", "\r\n\r\ntext")
	f.wantText(f.inboxText(f.bob, 0)+f.queuedText(), "!Subject: new")
	f.wantText(f.causes(), "script-keep", "!script-edited")
}

func TestRedirectFollowsItsTarget(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	f.script(f.ann, `redirect "Bob@example.org";`)
	f.script(f.bob, `if not duplicate { fileinto "Archive"; }`)
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(ctx, f.bob.Address, "rob@example.org")))
	f.Must(f.RemoveAlias(ctx, f.bob.Address))
	f.receive(arrival{})
	f.want("bob:Archive")

	f.Must(f.RemoveAccount(ctx, "rob@example.org"))
	f.ExpireRemovals()
	if n := f.Count("SELECT count(*) + (SELECT count(*) FROM sieve_mark) FROM sieve_script"); n != 1 {
		t.Errorf("%d rows are left, want only Ann's script", n)
	}
	f.bob = f.AddAccount("bob@example.org") // somebody else
	f.script(f.ann, `redirect "Bob@example.org"; # edited`)
	f.receive(arrival{})
	f.want("ann:INBOX ann:INBOX")
}

func TestOddAddressesStopNobodyElsesMail(t *testing.T) {
	f := newFixture(t)
	sent := uint32(0)
	for _, address := range []string{"a@[192.0.2.1]", "a@[IPv6:2001:db8::1]", `"a b>"@far.example`, "ü@bücher.example",
		"a@b", "a@-_.example", `"a b"@example.org`, "a@xn--0.example", strings.Repeat("a", 240) + "@far.example"} {
		for _, source := range []string{`set "a" ` + strconv.Quote(address) + `; redirect "${a}";`,
			`redirect "dan@far.example";`, `reject "${hex:00 0d ff}";`, `vacation :mime "ü";`} {
			f.script(f.ann, source)
			a := arrival{to: "ann bob"}
			if !strings.HasPrefix(source, "set") {
				a.from = address
			}
			if err := f.try(a); err != nil {
				t.Errorf("%s from %q: %#v", source, a.from, err)
			}

			sent++
		}
	}

	if n := f.Inbox(f.bob).Messages; n != sent {
		t.Errorf("Bob got %d of %d messages", n, sent)
	}
}

func TestScriptsCannotEvadeTheArchive(t *testing.T) {
	f := newFixture(t)
	f.Must(f.Archive.SetRetention(t.Context(), "example.org", 30))
	for _, source := range []string{"discard;", `addflag "\\Draft";`, `deleteheader "subject";`} {
		f.script(f.ann, source)
		f.receive(arrival{})
	}

	if n := f.Count(`SELECT count(*) FROM archived JOIN message m ON m.id = message_id
		WHERE instr(CAST(envelope AS TEXT), 'offer')`); n != 3 {
		t.Errorf("%d of 3 messages are archived as they were sent, want 3", n)
	}
	f.Sound()
}

func TestScriptsSeeEachCopyAndTheirOwnVerdict(t *testing.T) {
	f := newFixture(t)
	f.Must(f.CreateGroup(t.Context(), storage.Group{Address: "team@example.org", Owner: f.ann.Address,
		Senders: storage.SendersAnyone, Members: []string{f.ann.Address, f.bob.Address}}))

	for _, a := range []storage.Account{f.ann, f.bob} {
		f.script(a, `if exists "x-spam-flag" { stop; } redirect :copy "dan@far.example";
			if allof(duplicate, exists "list-id") { fileinto "Trash"; }`)
	}

	f.receive(arrival{to: "ann team", screen: func(m *Message) {
		m.Spam.Verdicts = []spam.Verdict{{Recipient: spam.Recipient{Account: f.bob.ID}, Action: spam.Junk}}
	}})
	f.want("ann:INBOX ann:Trash bob:Junk dan@far.example")
}

func TestComputedRedirectsCountAsSentMail(t *testing.T) {
	f := newFixture(t)
	f.service.cfg.Limits.Hourly.Messages = 1
	f.script(f.ann, `set "d" "far.example"; redirect "dan@${d}"; redirect "eve@${d}";`)
	f.receive(arrival{to: "ann bob"})
	f.receive(arrival{})
	f.want("ann:INBOX ann:INBOX ann:INBOX bob:INBOX dan@far.example")
}

func TestScriptsCannotMultiplyALargeMessage(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `addheader "X" "y"; redirect "dan@far.example"; redirect "eve@far.example"; keep;`)
	f.Must(f.service.process(t.Context(), f.request(hello, f.ann.Address), func(tx *Transaction, m *Message) error {
		f.Must(tx.Route(t.Context(), m))
		m.structure.Size = maxScriptedBytes
		f.Must(tx.filter(t.Context(), tx.router(m)))
		if len(m.copies) != 3 || !strings.Contains(string(m.copies[2].notice), "not redirected") {
			t.Errorf("got %d copies, want the original, one redirect and a notice", len(m.copies))
		}
		return nil
	}))
}

func TestFetchedMailIsNotRejected(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `reject "no";`)
	all, err := f.service.PrepareFetched(t.Context(), Fetched{User: User{ID: f.ann.ID, Address: f.ann.Address},
		Text: []byte(received + crlf), Screen: func(context.Context, *Transaction, *Message) error { return nil }})
	f.Must(err)
	defer closeContents(all)

	f.Must(storagetest.ErrorOf(f.DeliverAll(t.Context(), all)))
	f.want("ann:INBOX")
}

func TestInterruptedDeliveryIsNoDuplicate(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `if duplicate { discard; stop; } redirect "dan@far.example";`)
	all, err := f.service.Prepare(t.Context(), f.request(hello, f.ann.Address))
	f.Must(err)
	defer closeContents(all)

	// So many recipients make the copies go one by one, and the second fail.
	all[1].Outbound.Recipients = make([]storage.OutboundRecipient, queue.MaxOutbound+1)
	if done, err := f.DeliverAll(t.Context(), all); len(done) != 1 || err == nil {
		t.Fatalf("got %v, %v, want one delivery and an error", done, err)
	}
	if n := f.Count("SELECT count(*) FROM sieve_mark"); n != 0 {
		t.Errorf("%d IDs are tracked, want 0", n)
	}
}

func TestRuleForwardsWhatARuleHasForwarded(t *testing.T) {
	for target, want := range map[string]string{
		"dan@far.example": "ann:INBOX bob:INBOX dan@far.example",
		"ann@example.org": "ann:INBOX bob:INBOX",
	} {
		f := newFixture(t)
		f.Must(f.SetFilters(t.Context(), f.ann.ID, []storage.Filter{{Subject: "offer", Forward: f.bob.Address}}))
		f.Must(f.SetFilters(t.Context(), f.bob.ID, []storage.Filter{{Subject: "offer", Forward: target}}))
		f.receive(arrival{})
		f.want(want)
	}
}

func TestChainedRulesSendOneCopy(t *testing.T) {
	f := newFixture(t)
	f.Must(storagetest.ErrorOf(f.CreateAlias(t.Context(), "bills@example.org", []string{f.ann.Address, f.bob.Address, "dan@far.example"})))
	for _, a := range []storage.Account{f.ann, f.bob} {
		f.Must(f.SetFilters(t.Context(), a.ID, []storage.Filter{{Subject: "offer", Forward: "bills@example.org"}}))
	}
	f.receive(arrival{})
	f.want("ann:INBOX bob:INBOX dan@far.example")
}

func TestWhoHearsOfAFailedRedirect(t *testing.T) {
	proven := func(m *Message) { m.Authentication = &Authentication{SPF: spf.Pass} }
	for _, c := range []struct{ to, owner, sender string }{
		{"ann", "bob@example.org", "=far.example=cat@example.org"},
		{"team", "bob@example.org", "bob@example.org"},
		{"team", "eve@far.example", "=far.example=eve@example.org"},
	} {
		f := newFixture(t)
		f.Must(f.CreateGroup(t.Context(), storage.Group{Address: "team@example.org", Owner: c.owner,
			Senders: storage.SendersAnyone, Members: []string{f.ann.Address}}))
		f.script(f.ann, `redirect "bob@example.org";`)
		f.script(f.bob, `redirect "dan@far.example";`)
		f.receive(arrival{to: c.to, screen: proven})

		got := f.Queued(storage.QueueFilter{})[0]
		if !strings.HasSuffix(got.Message.Sender, c.sender) || got.Original != "rfc822;"+f.ann.Address {
			t.Errorf("%v: %s hears of %s, want a report on ann", c, got.Message.Sender, got.Original)
		}
	}
}
