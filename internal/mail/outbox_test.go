package mail

import (
	"context"
	"errors"
	"fmt"
	"io"
	netmail "net/mail"
	"strings"
	"testing"
	"time"

	"trivet/format/recipient"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

var errLater = &submit.Error{Code: 451, Text: "Later"}

// problems returns the problem of each entry in a user's outbox.
func (f *fixture) problems(u *User) (all []string) {
	for _, o := range must(f.Store.Outbox(f.ctx, u.Account.ID)) {
		all = append(all, fmt.Sprintf("%q", o.Problem))
	}
	return all
}

func TestDrafts(t *testing.T) {
	f := newFixture(t)
	first := f.draft(f.ann, "ann@example.org", "one")
	m := &compose.Message{Subject: "two", ID: "<one@x>", Date: f.Clock.Now()}
	second := must(f.ann.SaveDraft(f.ctx, m, first))
	f.want("found", must(f.ann.FindDraft(f.ctx, "<one@x>")), second)
	f.wantError("bob's", errorOf(f.bob.FindDraft(f.ctx, "<one@x>")), ErrNoMessage)
	m.Subject = "three"
	must(f.ann.SaveDraft(f.ctx, m, first)) // which is gone
	f.want("drafts", f.contents(f.ann, "Drafts"), "two three")

	f.wantError("replacing ann's", errorOf(f.bob.SaveDraft(f.ctx, m, second)), ErrNoMailbox)
	m.From.Address = "no address"
	f.want("bad sender", storage.KindOf(errorOf(f.ann.SaveDraft(f.ctx, m, second))), storage.KindInvalid)
	f.want("drafts after errors", f.contents(f.ann, "Drafts"), "two three")
}

func TestSubmitNowLaterAndRecall(t *testing.T) {
	f := newFixture(t)
	source := f.put(f.ann, "INBOX", "question", "")
	now := must(f.ann.Submit(f.ctx, Submission{Draft: f.draft(f.ann, "ann@example.org", "now"),
		Source: source, Mark: MarkAnswered}))
	f.submit(f.ann, "later", time.Hour)
	recalled := f.submit(f.ann, "recalled", time.Hour)
	f.after(0)
	f.want("sent at once", f.contents(f.ann, "Sent"), "now")
	f.want("source", must(f.ann.Message(f.ctx, source)).Flags, storage.FlagAnswered)
	f.wantError("too late", errorOf(f.ann.Recall(f.ctx, now)), ErrAlreadySent)
	f.wantError("by bob", errorOf(f.bob.Recall(f.ctx, recalled)), ErrAlreadySent)
	must(f.ann.Recall(f.ctx, recalled))
	f.after(time.Hour)
	f.want("sent", f.contents(f.ann, "Sent"), "now later")
	f.want("drafts", f.contents(f.ann, "Drafts"), "recalled")
	f.want("submissions", len(f.sent), 2)
}

func TestSubmitChecksTheDraft(t *testing.T) {
	f := newFixture(t)
	try := func(m compose.Message) error {
		m.From, m.Date = netmail.Address{Address: "ann@example.org"}, f.Clock.Now()
		return errorOf(f.ann.Submit(f.ctx, Submission{Draft: must(f.ann.SaveDraft(f.ctx, &m, Ref{}))}))
	}
	f.wantError("nobody", try(compose.Message{}), ErrNoRecipients)
	var many []netmail.Address
	for i := range MaxRecipients + 1 {
		many = append(many, netmail.Address{Address: fmt.Sprintf("u%d@x.example", i)})
	}
	f.wantError("too many", try(compose.Message{Bcc: many}), ErrTooManyRecipients)
	for _, typed := range []string{"Bob <bob", "Jörg <j", "a@x.example, Jörg"} {
		err := try(compose.Message{To: many[:1], Fields: []compose.Field{{Name: "Cc", Value: typed}}})
		if _, ok := errors.AsType[*recipient.Error](err); !ok {
			t.Errorf("Cc %q: %v", typed, err)
		}
	}
	f.Must(try(compose.Message{To: many[:2], Cc: many[1:3], Bcc: many[3:MaxRecipients]}))
	f.after(0)
	f.want("recipients", len(f.sent[0].To), MaxRecipients)
}

func TestDelegate(t *testing.T) {
	f := newFixture(t)
	asAnn := func(subject string) error {
		return errorOf(f.bob.Submit(f.ctx, Submission{Draft: f.draft(f.bob, "ann@example.org", subject)}))
	}
	f.want("before", asAnn("refused"), "not your address")
	f.Must(f.ann.Share(f.ctx, Grant{Address: "bob@example.org", Delegate: true}))
	f.want("identity", must(f.bob.Identities(f.ctx)).Has("ann@example.org"), true)
	f.Must(asAnn("sent"))
	f.after(0)
	f.want("account", f.sent[0].User.ID, f.ann.Account.ID)
	f.want("ann's copy", f.contents(f.ann, "Sent"), "sent")
	f.want("bob's copy", f.contents(f.bob, "Sent"), "sent")

	f.Must(asAnn("withdrawn"))
	f.Must(f.ann.Share(f.ctx, Grant{Address: "bob@example.org"}))
	f.after(0)
	f.want("after the withdrawal", f.problems(f.bob), `["not your address"]`)
}

func TestDisabledAccountSendsNothing(t *testing.T) {
	f := newFixture(t)
	f.submit(f.ann, "a", time.Hour)
	f.Must(f.SetDisabled(f.ctx, "ann@example.org", true))
	f.after(time.Hour)
	f.want("problems", f.problems(f.ann), `["The account is disabled."]`)
	f.want("notice", f.contents(f.ann, "INBOX"), "A scheduled message was not sent")
	f.want("submissions", len(f.sent), 0)
}

func TestReaderDoesNotMarkTheSource(t *testing.T) {
	f := newFixture(t)
	source := f.put(f.ann, "INBOX", "question", "")
	f.share(MayRead, "INBOX")
	must(f.bob.Submit(f.ctx, Submission{Draft: f.draft(f.bob, "bob@example.org", "a"),
		Source: source, Mark: MarkForwarded}))
	f.after(0)
	f.want("outbox", f.problems(f.bob), "[]")
	f.want("keywords", must(f.ann.Message(f.ctx, source)).Keywords, "")
}

func TestDeferredMessagesHoldUpNoOthers(t *testing.T) {
	f := newFixture(t)
	f.refusal = errLater
	for i := range sendBatch {
		f.submit(f.ann, fmt.Sprint(i), 0)
	}
	f.after(0)
	f.refusal = nil
	f.submit(f.bob, "next", time.Second)
	f.after(time.Second)
	f.want("sent", f.contents(f.bob, "Sent"), "next")
}

func TestTemporaryRefusalsEndAfterATimeOfTrying(t *testing.T) {
	f := newFixture(t)
	f.submit(f.ann, "a", 0)
	f.refusal = errLater
	f.after(2 * giveUpAfter) // an outage does not count as trying
	f.want("after one attempt", f.problems(f.ann), `[""]`)
	f.after(giveUpAfter + time.Second)
	f.want("in the end", f.problems(f.ann), `["Later"]`)
	f.want("notice", f.contents(f.ann, "INBOX"), "A scheduled message was not sent")
}

// A message that could not leave the outbox would be sent again every hour.
func TestSentMailboxWithoutItsUse(t *testing.T) {
	f := newFixture(t)
	f.Must(f.Store.DeleteMailbox(f.ctx, f.ann.Account.ID, "Sent"))
	must(f.ann.CreateMailbox(f.ctx, "Sent"))
	f.submit(f.ann, "a", 0)
	f.after(0)
	f.want("sent", f.contents(f.ann, "Sent"), "a")
}

func TestAuthorIsToldOfAMissingDraft(t *testing.T) {
	for claimed, want := range map[bool]string{false: "was not sent", true: "may not have been sent"} {
		f := newFixture(t)
		id := f.submit(f.ann, "a", 0)
		if claimed { // by a node that died
			f.Must(f.ClaimOutbox(f.ctx, id, claimTimeout))
		}
		must(f.ann.Delete(f.ctx, must(f.ann.SelectAll(f.ctx, f.mailbox(f.ann, "Drafts")))))
		f.after(time.Hour)
		f.after(time.Hour)
		f.want("notice", f.contents(f.ann, "INBOX"), "A scheduled message "+want)
		f.want("submissions", len(f.sent), 0)
	}
}

func TestNoticeIsInTheAuthorsLanguage(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetPreference(f.ctx, f.ann.Account.ID, "language", "de"))
	f.submit(f.ann, "a", 0)
	must(f.ann.Delete(f.ctx, must(f.ann.SelectAll(f.ctx, f.mailbox(f.ann, "Drafts")))))
	f.after(time.Hour)
	f.want("notice", f.contents(f.ann, "INBOX"), "Eine geplante Nachricht wurde nicht gesendet")
}

func TestReceiptIsSentOnce(t *testing.T) {
	f := newFixture(t)
	ref := f.put(f.ann, "INBOX", "a", "", ReceiptField+": Dave <dave@x.example>")
	f.want("first", must(f.ann.SendReceipt(f.ctx, ref, "Read", "It was read.")), true)
	f.want("second", must(f.ann.SendReceipt(f.ctx, ref, "Read", "It was read.")), false)
	if len(f.sent) != 1 || !f.sent[0].NullSender || f.sent[0].To[0] != "dave@x.example" ||
		!strings.Contains(f.sent[0].text, "Original-Message-ID: <a@x>\r\n") {
		t.Errorf("sent %+v", f.sent)
	}
}

func TestIdentities(t *testing.T) {
	f := newFixture(t)
	must(f.CreateAlias(f.ctx, "sales@example.org", []string{"ann@example.org"}))
	all := must(f.ann.Identities(f.ctx))
	all[0].Signature, all[1].Name = "Ann", "Sales"
	for want, bad := range map[error]Identity{
		ErrNoIdentity:       {Address: "bob@example.org"},
		ErrSignatureTooLong: {Address: "sales@example.org", Signature: strings.Repeat("x", MaxSignature+1)},
		ErrInvalidName:      {Address: "sales@example.org", Name: "a\r\nb"},
	} {
		f.wantError(bad.Address, f.ann.UpdateIdentities(f.ctx, all[0], bad), want)
	}
	f.want("after errors", must(f.ann.Identities(f.ctx))[0].Signature, "")
	f.Must(f.ann.UpdateIdentities(f.ctx, all...))
	sales, _ := must(f.ann.Identities(f.ctx)).Find("SALES@example.org")
	f.want("name", sales.From().Name, "Sales")
	f.want("inherited signature", sales.DefaultSignature, "Ann")
	f.want("bob's identities", len(must(f.bob.Identities(f.ctx))), 1)
}

// deposed is a Sender whose node loses the leadership while it sends.
type deposed struct {
	*fixture
	endTerm context.CancelFunc
}

func (d deposed) Send(ctx context.Context, r submit.Request) error {
	d.endTerm()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return d.fixture.Send(ctx, r)
}

func TestChangeOfLeaderDelaysNoMessage(t *testing.T) {
	f := newFixture(t)
	f.submit(f.ann, "one", 0)
	f.submit(f.ann, "two", 0)
	term, endTerm := context.WithCancel(f.ctx)
	defer endTerm()
	former := New(Config{Store: f.Store, Sender: deposed{f, endTerm}, Now: f.Clock.Now})
	f.wantError("the former leader", former.sendDue(term), context.Canceled)
	f.want("sent by the former leader", len(f.sent), 1)
	f.after(time.Second)
	f.want("sent", len(f.sent), 2)
	f.want("filed", f.contents(f.ann, "Sent"), "one two")
}

// dying is the store of a node that dies before it can end an entry of the outbox.
type dying struct{ *storage.Store }

func (dying) EndOutbox(context.Context, int64, string) error { return context.Canceled }

func TestAuthorIsToldOfEachRefusalOnce(t *testing.T) {
	f := newFixture(t)
	f.refusal = submit.ErrTooLarge
	id := f.submit(f.ann, "Photos", 0)
	inbox := func() []Ref { return must(f.ann.SelectAll(f.ctx, f.mailbox(f.ann, "INBOX"))).Refs() }
	f.service.store = dying{f.Store}
	f.after(0)
	f.service.store = f.Store
	f.after(2 * claimTimeout)
	f.want("problems", f.problems(f.ann), `["Message too large"]`)
	if n := len(inbox()); n != 1 {
		t.Fatalf("got %d notices, want 1", n)
	}

	m := must(f.ann.Open(f.ctx, inbox()[0]))
	defer m.Close()
	text := string(must(io.ReadAll(io.NewSectionReader(m.Body, 0, m.Body.Size()))))
	if !strings.Contains(text, "Photos") || !strings.Contains(text, "Message too large") {
		t.Errorf("got %q, want the subject and the cause", text)
	}

	must(f.ann.Recall(f.ctx, id))
	f.submit(f.ann, "More photos", 0)
	f.after(time.Minute)
	f.want("notices after another refusal", len(inbox()), 2)
}

func TestAuthorIsToldOfAStop(t *testing.T) {
	for claimed, want := range map[bool]string{false: "was not sent", true: "may not have been sent"} {
		f := newFixture(t)
		id := f.submit(f.ann, "Offer", 0)
		if claimed {
			f.Must(f.ClaimOutbox(f.ctx, id, claimTimeout))
		}

		f.Must(f.service.StopOutgoing(f.ctx, must(f.Outbox(f.ctx, f.ann.Account.ID))[0], "Locked"))
		f.after(2 * claimTimeout)
		f.want("submissions", len(f.sent), 0)
		f.want("problems", f.problems(f.ann), `["Locked"]`)
		f.want("notice", f.contents(f.ann, "INBOX"), "A scheduled message "+want)
	}
}
