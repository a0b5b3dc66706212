package submit

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"trivet/spf/dkim"
	"trivet/spf/dmarc"
	"trivet/storage"
)

// sent submits a message as ann and returns what is queued, or else the refusal.
func (f *fixture) sent(text string) string {
	to := NewID() + "@other.example"
	if err := f.service.Send(f.T.Context(), f.request(text, to)); err != nil {
		return err.Error()
	}

	for _, entry := range f.Queued(storage.QueueFilter{}) {
		if entry.Address == to {
			return string(f.Body(entry.Message.MessageID))
		}
	}
	return "nothing was queued"
}

func TestHeadersOfScriptsAreRepaired(t *testing.T) {
	f := newFixture(t)
	const ann, invalid, forged = " <ann@example.org>", "not a list of addresses", "may not send as bob@"
	for _, c := range [][2]string{
		{"From: Smith, Ann" + ann, `From: "Smith, Ann"` + ann},
		{"From: ann@example.org" + ann, `From: "ann@example.org"` + ann},
		{"From: 'ANN@example.org'" + ann, `From: "'ANN@example.org'"` + ann},
		{"From: Backup [db1]: nightly" + ann, `From: "Backup [db1]: nightly"` + ann},
		{"From: Ann @ Home" + ann, `From: "Ann @ Home"` + ann},
		{`From: CORP\ann` + ann, `From: "CORP\\ann"` + ann},
		{`From: "Ann` + ann, `From: "Ann"` + ann},
		{"From: Smith,\r\n Ann" + ann + ";", `From: "Smith, Ann"` + ann + "\r\n"},
		{"From: =?utf-8?q?Smith,_Ann?=" + ann, `From: "Smith, Ann"` + ann},
		{"From: J\xf6rg" + ann, "From: =?utf-8?q?J=C3=B6rg?=\r\n\t<ann@"},
		{"From: Ann Smith ann@example.org", `From: "Ann Smith"` + ann},
		{"From: <<ann@example.org>>", "From:" + ann},
		{"From:", "From:" + ann},
		{"from:  Ann (work)" + ann, "from:  Ann (work)" + ann},
		{"\ufeffFrom: Ann" + ann, "\nFrom: Ann" + ann},
		{"From 1a2b Mon Sep 17 00:00:00 2001\r\nFrom: Ann" + ann, "+0000\r\nFrom: Ann"},
		{"From : Ann" + ann, "From : Ann"},
		{"Reply-To: Sales, EMEA <s@far.example>", `Reply-To: "Sales, EMEA" <s@far.example>`},
		{"To: a@far.example\r\nTo: b@far.example", "To: a@far.example,\r\n b@far.example\r\nFrom"},
		{"MIME-Version: 1.0\r\nX: y\r\nMime-Version: 1.0", "MIME-Version: 1.0\r\nX: y\r\nFrom"},

		{"From: Smith, Bob <bob@example.org>", forged},
		{"From: bob@example.org <bob@example.org>", forged},
		{"From: bob@example.org" + ann, invalid},
		{"From: bob@example.org ann@example.org", invalid},
		{"From: =?utf-8?q?bob=40example.org?=, x" + ann, invalid},
		{"From: <bob@example.org>" + ann, invalid},
		{"From: a, " + strings.Repeat("b", maxRepairedName) + ann, invalid},
		{"Subject: a\r\nSubject: b", "more than one Subject"},
	} {
		if got := f.sent(c[0] + "\r\n\r\ntext\r\n"); !strings.Contains(got, c[1]) {
			t.Errorf("%q: no %q in\n%s", c[0], c[1], got)
		}
	}
}

// oneKey is a resolver in which every selector has the same DKIM key.
type oneKey struct {
	dmarc.Resolver
	record string
}

func (k oneKey) LookupTXT(context.Context, string) ([]string, error) { return []string{k.record}, nil }

func TestResendingForgesNobody(t *testing.T) {
	f := newFixture(t)
	key, err := dkim.GenerateKey(dkim.Ed25519)
	f.Must(err)
	record, err := dkim.Record(key)
	f.Must(err)
	f.service.cfg.Resolver = oneKey{record: record}

	sign := func(domain, text string) string {
		signer, err := dkim.NewSigner([]dkim.PrivateKey{{Domain: domain, Selector: "s", Key: key}}, 0)
		f.Must(err)
		io.WriteString(signer, text)
		fields, err := signer.Fields(time.Now())
		f.Must(err)
		return fields + text
	}

	const (
		resent  = "Resent-From: Ann <ann@example.org>\r\n"
		sender  = "Sender: Ann <ann@example.org>\r\n"
		meeting = "Content-Type: text/calendar; method=REQUEST\r\n"
		rest    = "Date: Mon, 1 Jun 2026 10:00:00 +0000\r\nMessage-ID: <1@far.example>\r\n\r\npay 10\r\n"
		cat     = "From: Cat <cat@far.example>\r\n" + rest
		via     = "From: \"Cat via Ann\" <ann@example.org>\r\nReply-To: \"Cat\" <cat@far.example>\r\n"
	)
	signed := sign("far.example", cat)
	withSender := sign("far.example", "Sender: x@far.example\r\n"+cat)
	for name, c := range map[string][2]string{
		"signed":            {resent + signed, resent + signed},
		"signed Sender":     {resent + withSender, resent + withSender},
		"changed":           {resent + strings.Replace(signed, "pay 10", "pay 99", 1), via + resent + "Date"},
		"signed by another": {resent + sign("ar.example", cat), via},
		"unsigned":          {resent + cat, via},
		"colleague":         {resent + "From: bob@example.org\r\n" + rest, `From: "bob via Ann" <ann@`},
		"own":               {resent + hello, resent + "From: ann@example.org\r\n"},
		"resent by another": {"Resent-From: bob@example.org\r\n" + signed, "may not send as bob@"},
		"not resent":        {signed, "may not send as cat@"},
		"meeting":           {sender + meeting + cat, via + meeting},
		"another's meeting": {"Sender: bob@example.org\r\n" + meeting + cat, "may not send as bob@"},
		"no Sender":         {meeting + cat, "may not send as cat@"},
		"no meeting":        {sender + cat, "may not send as cat@"},
	} {
		if got := f.sent(c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%s: no %q in\n%s", name, c[1], got)
		}
	}
}
