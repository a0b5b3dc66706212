package sender

import (
	"testing"

	"trivet/internal/base/textutil"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage"
)

func TestContactWritesThroughAService(t *testing.T) {
	const nora = "nora@field.test"
	for _, test := range []struct {
		from, replyTo  string
		proven, warned bool
		want           spam.Action
	}{
		{"post@invoices.test", nora, true, false, spam.Accept},
		{"notifications@forge.test", "", true, true, spam.Accept},
		{"post@invoices.test", nora + ", eve@evil.test", true, true, spam.Accept},
		{"post@invoices.test", "eve@yahoo.com", true, true, spam.Junk},
		{"post@invoices.test", nora, false, true, spam.Junk},
		{"eve@gmail.com", "", true, true, spam.Junk},
		{"eve@gmail.com", nora, true, true, spam.Junk},
		{"eve@gmail.com", "eve@yahoo.com", true, true, spam.Junk},
	} {
		m := mailFrom(t, "Nora Field <"+test.from+">", "Reply-To: "+test.replyTo+"\r\n", "Here is number 42.")
		m.Domain = textutil.DomainOf(test.from)
		if !test.proven {
			m.Authentication = spam.Authentication{SPF: "pass", DMARC: "none"}
		}

		store := &fake{contacts: []storage.KnownSender{{Address: nora, Name: threat.PlainName("Nora Field")}}}
		f := untrained()
		f.Personal = []spam.Personal{&Acquaintance{Host: host(DefaultSettings()), Store: store}}
		if v := f.Judge(t.Context(), m)[0]; v.Action != test.want || hasReason(v, "phishing.known-name") != test.warned {
			t.Errorf("%+v: got %v for %v", test, v.Action, v.Reasons)
		}
	}
}
