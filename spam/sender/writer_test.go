package sender

import (
	"fmt"
	"slices"
	"testing"

	"trivet/internal/base/textutil"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage"
)

func TestContactWritesThroughAService(t *testing.T) {
	const nora = "nora@field.test"
	for _, test := range []struct {
		from, replyTo string
		proven        bool
		want          spam.Action
		points        float64 // for the name
	}{
		{"post@invoices.test", nora, true, spam.Accept, 0.5},
		{"notifications@forge.test", "", true, spam.Accept, 1.5},
		{"post@invoices.test", nora + ", eve@evil.test", true, spam.Accept, 1.5},
		{"post@invoices.test", "eve@yahoo.com", true, spam.Junk, 1.5},
		{"post@invoices.test", nora, false, spam.Junk, 2.5},
		{"eve@gmail.com", "", true, spam.Junk, 2.5},
		{"eve@gmail.com", nora, true, spam.Junk, 2.5},
		{"eve@gmail.com", "eve@yahoo.com", true, spam.Junk, 2.5},
	} {
		m := mailFrom(t, "Nora Field <"+test.from+">", "Reply-To: "+test.replyTo+"\r\n", "Here is number 42.")
		m.Domain = textutil.DomainOf(test.from)
		if !test.proven {
			m.Authentication = spam.Authentication{SPF: "pass", DMARC: "none"}
		}

		store := &fake{contacts: []storage.KnownSender{{Address: nora, Name: threat.PlainName("Nora Field")}}}
		f := untrained()
		f.Personal = []spam.Personal{&Acquaintance{Host: host(DefaultSettings()), Store: store}}

		v := f.Judge(t.Context(), m)[0]
		named := func(r spam.Reason) bool { return r.Name == reasonKnownName && r.Points == test.points }
		if v.Action != test.want || !slices.ContainsFunc(v.Reasons, named) {
			t.Errorf("%+v: got %v for %v", test, v.Action, v.Reasons)
		}
	}
}

func TestSenderUnderAContactsNameStaysUnknown(t *testing.T) {
	for reason, want := range map[string]int{"dmarc.pass": 1, reasonKnownName: 0} {
		m := mailFrom(t, "Nora Field <post@invoices.test>", "", "")
		accepted := spam.Verdict{Recipient: m.Recipients[0], Action: spam.Accept,
			Reasons: []spam.Reason{{Name: "sender.first"}, {Name: reason}}}

		a := &Acquaintance{Ledger: &Ledger{}}
		err := a.Review(t.Context(), m, []spam.Verdict{accepted})
		if got := len(a.Ledger.senders); err != nil || got != want {
			t.Errorf("%s: %d senders are remembered (%v), want %d", reason, got, err, want)
		}
	}
}

func TestRescueMakesNoWriterKnown(t *testing.T) {
	const form = "form@forms.test"
	for fields, want := range map[string]bool{"": true, "Reply-To: max@rank.test\r\n": false} {
		m := mailFrom(t, form, fields, "Hello.")
		m.Domain = textutil.DomainOf(form)
		to := m.Recipients[0]

		store := &fake{known: map[string]storage.SenderKnown{fmt.Sprint(to.Account, " ", form): storage.SenderReleased}}
		reasons, err := (&Acquaintance{Store: store}).CheckFor(t.Context(), m, to)
		if err != nil || hasReason(spam.Verdict{Reasons: reasons}, "sender.known") != want {
			t.Errorf("%q: got %v (%v), want sender.known: %t", fields, reasons, err, want)
		}
	}
}
