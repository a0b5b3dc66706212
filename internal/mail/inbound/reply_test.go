package inbound

import (
	"strings"
	"testing"
)

const (
	replyHeader = "To: help@example.org\nSubject: Re: Stool\nIn-Reply-To: <1@example.org>\n"
	asHTML      = "Content-Type: text/html\n"
	onMonday    = "On Mon, 3 May 2027 at 10:00, Help <help@example.org> wrote:\n"
)

// ownWords holds texts that look like quotations.
var ownWords = []string{
	"With version 2.1 I get this:\n> setup\n> Error 4711\n\nThanks",
	"> Error 4711\nWhat does that mean?",
	"It fails.\n> Error 4711",
	"The installer wrote:\n> Error 4711",
	"At 10:30 the installer wrote:\n> Error 4711\nWhy?",
	"On 3 May 2027 I ordered:\n> 4711 stools",
	"Please collect them:\n\nFrom: Leeds\nDate: 3 May\nTo: York\n\nOrder 4711",
	"I got this:\n\nFrom: Yard <yard@timber.test>\nDate: 1 Dec\nSubject: Invoice\n\n4711 is due.",
	"I got this:\n\nFrom: yard@timber.test\nDate: 1 Dec\n\n4711 is due. Is that right?",
	"Thanks\n-- \nAnn\n\nP.S. Cancel 4711",
	"Part one\n-- \n" + strings.Repeat("more\n", 20) + "end",
}

func wantReplyText(t *testing.T, raw, want string) {
	t.Helper()
	if got := read(t, raw).ReplyText; got != want {
		t.Errorf("%q:\ngot %q, want %q", raw, got, want)
	}
}

func TestReplyTextKeepsOwnWords(t *testing.T) {
	for _, text := range ownWords {
		wantReplyText(t, "Subject: Stool\n\n"+text, text)
		wantReplyText(t, replyHeader+"\n"+text, text)
		wantReplyText(t, replyHeader+"\n"+text+"\n\n"+onMonday+"> Old", text)
	}
	for header, text := range map[string]string{
		"Subject: Stool\n":                         "Look.\n" + onMonday + "> 4711",
		"Subject: FW: Stool\nIn-Reply-To: <1@x>\n": "Look.\n-----Original Message-----\n4711",
		replyHeader:            "Look.\n-- \nAnn\n---------- Forwarded message ---------\nFrom: a@example.org\nDate: 1 Dec\n\n4711",
		"Subject: Re: Stool\n": onMonday + "> Which order? 4711",
	} {
		wantReplyText(t, header+"\n"+text, text)
	}
	for _, header := range []string{"", replyHeader} {
		wantReplyText(t, header+asHTML+"\n<div>Cancel</div><blockquote><div>4711</div></blockquote>Thanks", "Cancel\n4711\nThanks")
	}
}

func TestReplyTextDropsTheAnsweredMessage(t *testing.T) {
	for _, rest := range []string{
		onMonday + "\n> Old\n\n> Older",
		"On Mon, 3 May 2027 at 10:00, Help <\nhelp@example.org> wrote:\n\n> Old",
		"On Mon, 3 May 2027 at 10:00, Help <help@example.org>\nwrote:\n> Old",
		"Am Mo., 3. Mai 2027 um 10:00 Uhr schrieb Help <\nhelp@example.org>:\n> Alt",
		"Help <\nhelp@example.org> schrieb am Mo., 3. Mai 2027, 10:00:\n> Alt",
		"пн, 3 мая 2027 г. в 10:00, Help <\nhelp@example.org>:\n> Old",
		"Am 03.05.27 um 10:00 schrieb Help:\n> Alt",
		"On Monday, Help wrote:\n> Old",
		"help@example.org wrote:\n> Old",
		"> On 3 May 2027, at 10:00, Help <help@example.org> wrote:\n>\n> Old",
		"________________\nFrom: Help\nSent: Monday\n\nOld",
		"-----Original Message-----\nOld",
		"From: Help <help@example.org>\nReply-To: <help@example.org>\nDate: Monday\n\nOld",
		"Date: Monday\nSubject: Stool\nFrom: Help\n\nOld",
		"*From:* Help <help@example.org>\n*Sent:* Monday\n\nOld",
		"-- \nAnn\n\n" + onMonday + "> Old",
	} {
		wantReplyText(t, replyHeader+"\nYes.\n\n"+rest+"\n", "Yes.")
		wantReplyText(t, replyHeader+"\nOn 4 May at 9:00, yes.\n"+rest+"\n", "On 4 May at 9:00, yes.")
	}
	wantReplyText(t, replyHeader+"\n"+onMonday+"> One?\nA\n> Two?\nIt says:\n> B", "A\nIt says:\n> B")
	wantReplyText(t, replyHeader+"\nHello\n-----Original Message-----\nFrom: Help\n\n> One?\nA\n> Two?\nB", "Hello\nA\nB")
	wantReplyText(t, replyHeader+asHTML+"\n<p>Yes.<div>Help wrote:</div><blockquote>Old</blockquote>Bye", "Yes.\nBye")
}

func TestReplyTextComparesWithTheOriginal(t *testing.T) {
	m := read(t, replyHeader+"\n> Which\n> leg?\nThe third\n> Any error?\nYes\n> Error 4711\n")
	m.Answers("", "<p>Which leg?<p>Any <b>error</b>?")
	if want := "The third\nYes\n> Error 4711"; m.ReplyText != want {
		t.Errorf("got %q, want %q", m.ReplyText, want)
	}
}

func FuzzReplyText(f *testing.F) {
	for _, text := range ownWords {
		f.Add(text+"\n"+onMonday+"> Old\n\n> Older\nA\n> B", "Old")
	}
	f.Fuzz(func(t *testing.T, text, original string) {
		m := read(t, replyHeader+"\n"+text)
		m.Answers(original, "")
		if len(m.ReplyText) > len(m.Text) || m.ReplyText == "" && strings.TrimSpace(m.Text) != "" {
			t.Errorf("%q became %q", m.Text, m.ReplyText)
		}
	})
}
