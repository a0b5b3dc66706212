package sender

import (
	"testing"

	"trivet/spam"
)

func failDMARC(m *spam.Message) { m.Authentication = spam.Authentication{SPF: "pass", DMARC: "fail"} }

func TestContactFormNamesItsVisitor(t *testing.T) {
	for _, test := range []struct {
		from    string
		change  func(*spam.Message)
		want    spam.Action
		reasons string
	}{
		{"form@test.example", nil, spam.Accept, "dmarc.pass sender.first"},
		{"form@test.example", failDMARC, spam.Junk, "dmarc.fail phishing.reply-to sender.first"},
		{`"test.example" <post@forms.test>`, nil, spam.Accept, "dmarc.pass phishing.own-name sender.first"},
		{`"test.example" <eve@yahoo.com>`, nil, spam.Junk, "dmarc.pass phishing.own-name sender.first sign.reply-freemail"},
		{`"Jo at test.example" <jo@evil.test>`, nil, spam.Junk, "dmarc.pass phishing.own-name sender.first sign.reply-freemail"},
		{"post@forms.test", nil, spam.Accept, "dmarc.pass sender.first sign.reply-freemail"},
	} {
		v := judgeNew(t, test.from, "Reply-To: omar@gmail.com\r\n", "Can you repair a table?", test.change)
		if got := namesOf(v.Reasons); v.Action != test.want || got != test.reasons {
			t.Errorf("%s: got %v for %s, want %v for %s", test.from, v.Action, got, test.want, test.reasons)
		}
	}
}
