package submit

import (
	"strings"
	"testing"

	"trivet/rule"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

// withAliases returns a fixture in which bills@ leads to Ann, and team@ to Ann and Bob.
func withAliases(t *testing.T) *fixture {
	f := newFixture(t)
	f.Must(storagetest.ErrorOf(f.CreateAlias(t.Context(), "bills@example.org", []string{f.ann.Address})))
	f.Must(storagetest.ErrorOf(f.CreateAlias(t.Context(), "team@example.org", []string{f.ann.Address, f.bob.Address})))
	return f
}

func (f *fixture) flagBills() {
	f.Must(f.SetRules(f.T.Context(), f.ann.ID, []rule.Rule{{Then: []rule.Action{{Do: rule.Flag}},
		If: rule.Condition{Test: rule.Contains, Headers: []string{"X-Original-To"}, Value: "bills@"}}}))
}

func TestFiltersSeeTheirOwnRecipients(t *testing.T) {
	for _, delimiter := range []string{"+", "-"} {
		f := withAliases(t)
		f.Must(f.SetDomainPolicy(t.Context(), storage.Domain{Name: "example.org", Delimiter: delimiter}))
		f.flagBills()

		for _, a := range []storage.Account{f.ann, f.bob} {
			f.script(a, `if address :detail "Delivered-To" "shop" { fileinto :create "Shop"; }
				if header :contains "X-Original-To" "bills@" { fileinto :create "Bills"; }`)
		}

		f.receive(arrival{to: "ann" + delimiter + "shop bills bob"})
		f.want(`ann:Bills\Flagged ann:Shop\Flagged bob:INBOX`)
	}
}

func TestStoredFieldsRevealNoOtherRecipient(t *testing.T) {
	f := withAliases(t)
	f.receive(arrival{to: "bills+x"})
	f.wantText(f.inboxText(f.ann, 0), "\nX-Original-To: bills+x@example.org\r\nDelivered-To: ann+x@example.org\r\n")
	f.receive(arrival{to: "bills bob"})
	f.Must(f.service.Send(t.Context(), f.request(hello, "bills@example.org", "dan@far.example")))
	f.wantText(f.inboxText(f.bob, 0)+f.queuedText(), "!bills", "!Delivered-To")
}

func TestStoredFieldsAreNoLoop(t *testing.T) {
	f := withAliases(t)
	f.receive(arrival{to: "bills"})
	f.Must(f.service.Redirect(t.Context(), f.request(f.inboxText(f.ann, 0), "dan@far.example")))
	if f.service.Redirect(t.Context(), f.request(f.queuedText(), "dan@far.example")) == nil {
		t.Error("the message was redirected again")
	}
}

func TestVacationIsFromTheWrittenAddress(t *testing.T) {
	for _, script := range []string{"", `vacation "away";`, `vacation :from "bob@example.org" "away";`} {
		f := withAliases(t)
		f.Must(f.SetVacation(t.Context(), storage.Vacation{Address: f.ann.Address, Text: "away"}))
		f.script(f.ann, script)
		f.receive(arrival{to: "team Bills"})
		f.wantText(f.queuedText(), "bills@example.org", "!ann@")
	}
}

// deliverWaiting does what the queue does once Ann's mailbox has space.
func (f *fixture) deliverWaiting() {
	f.Must(storagetest.ErrorOf(f.Deliver(f.T.Context(), storage.Delivery{Recipients: []int64{f.ann.ID},
		Content: f.Content([]byte(f.queuedText())), Trail: &storage.Trail{Via: queue.ViaQueue}})))
}

func TestRulesRunOnceForAWaitingCopy(t *testing.T) {
	f := withAliases(t)
	f.flagBills()
	f.Exec("UPDATE account SET quota_bytes = 10 WHERE id = ?", f.ann.ID)
	f.receive(arrival{to: "bills bob"})
	f.Exec("UPDATE account SET quota_bytes = 0")
	f.script(f.ann, "discard;")
	f.deliverWaiting()
	f.want(`ann:INBOX\Flagged ann@example.org bob:INBOX`)
}

func TestWaitingCopiesBecomeOneThatFits(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, `fileinto "Archive"; fileinto "Trash";`)
	all, err := f.service.Prepare(t.Context(), f.request(hello, f.ann.Address))
	f.Must(err)
	defer closeContents(all)

	f.Exec("UPDATE account SET quota_messages = 1")
	f.Must(storagetest.ErrorOf(f.DeliverAll(t.Context(), all)))
	f.deliverWaiting()
	f.want("ann:INBOX ann@example.org")
	f.wantText(f.causes(), "script-failed")
}

func TestBareCROfAUserIsRepaired(t *testing.T) {
	f := newFixture(t)
	text := "X-Job: a\rBcc: x\r\r\n" + hello + "10%\r100%\r\r\n\r.\r\nend\r"
	f.Must(f.service.Send(t.Context(), f.request(text, f.bob.Address)))
	got := f.inboxText(f.bob, 0)
	f.wantText(got, "X-Job: a Bcc: x\r\nFrom:", "10% 100%\r\n .\r\nend")
	f.wantText(strings.ReplaceAll(got, crlf, ""), "!\r")
}

func TestOnlyAliasesGiveTheRightToSend(t *testing.T) {
	f := withAliases(t)
	ctx := t.Context()
	f.Must(f.CreateGroup(ctx, storage.Group{Address: "list@example.org", Owner: f.bob.Address, SendAs: true,
		Members: []string{f.bob.Address}}))

	for _, target := range []string{f.bob.Address, "list@example.org"} {
		f.Must(f.SetForward(ctx, storage.Forward{Address: f.ann.Address, Targets: []string{target}}))
		for address, want := range map[string]bool{"team@example.org": true, "list@example.org": true, f.ann.Address: false} {
			if got, err := f.service.sendAs(User{}).Allows(ctx, f.bob.ID, address); got != want {
				t.Errorf("Ann forwards to %s; Bob may send as %s: %v, %v, want %v", target, address, got, err, want)
			}
		}
	}
}

func TestStoredExpressionsKeepTheirMeaning(t *testing.T) {
	f := newFixture(t)
	f.script(f.ann, "keep;")
	f.Exec("UPDATE sieve_script SET source = ?", `require ["regex", "variables", "fileinto"];
		if allof(string :regex "don't" "don\\'t", string :regex "a sale" "\\<sale\\>", string :regex "a <Archive>" "\\<(.*)\\>") {
			fileinto "${1}";
		}`)

	f.receive(arrival{to: "ann"})
	f.want("ann:Archive")
}
