package sender

import (
	"testing"

	"trivet/internal/base/textutil"
	"trivet/spam"
)

// All messages in this file are made up.

// untrained returns the filter of a new node, to which every sender is new.
func untrained() *spam.Filter {
	h, store := host(DefaultSettings()), &fake{}
	return &spam.Filter{
		Checks:   []spam.Check{&Guard{Host: h, Store: store, Rates: &Rates{}}},
		Personal: []spam.Personal{&Acquaintance{Host: h, Store: store}},
	}
}

// judgeNew returns the verdict of an untrained node on a first contact. Unless change says
// otherwise, SPF and DMARC pass.
func judgeNew(t *testing.T, author, fields, body string, change func(*spam.Message)) spam.Verdict {
	m := mailFrom(t, author, fields, body)
	m.Domain, m.Organization, m.Trial = textutil.DomainOf(m.Sender()), textutil.DomainOf(m.Sender()), true
	if change != nil {
		change(m)
	}
	return untrained().Judge(t.Context(), m)[0]
}

const (
	htmlType   = "Content-Type: text/html\r\n"
	listFields = "List-Id: Users <users.lists.example>\r\nList-Post: <mailto:users@lists.example>\r\n"
)

// throughList makes a message arrive from a list that broke its signature.
func throughList(m *spam.Message) {
	m.MailFrom = "users-bounces@lists.example"
	m.Authentication = spam.Authentication{SPF: "pass", DMARC: "fail",
		DKIM: []spam.Signature{{Result: "fail"}}}
}

const invitation = `--b
Content-Type: text/html

<a href="https://www.google.com/url?q=https%3A%2F%2Fzoom.us%2Fj%2F1&amp;sa=D">https://zoom.us/j/1</a>
Join by phone: +1 202 555 0100 <a href="https://calendar.google.com/event?eid=1">Yes</a>
--b
Content-Type: text/calendar; method=REQUEST

BEGIN:VCALENDAR
DESCRIPTION:https://teams.live
 .com/meet/1
END:VCALENDAR
--b--
`

// Honest mail must stay a weak sign away from Junk, which begins at 2.2 points.
func TestHonestMailHasRoom(t *testing.T) {
	for _, test := range []struct {
		name, author, fields, body string
		change                     func(*spam.Message)
	}{
		{"address as a link", "Lena Berg <lena@firm.test>", htmlType,
			`The drawing, please. <a href="http://lena@firm.test">lena@firm.test</a>`, nil},
		{"invitation", "Jo Lee <jo@gmail.com>", "Subject: Invitation: Lunch (ann@test.example)\r\n" +
			"Content-Type: multipart/alternative; boundary=b\r\n", invitation, nil},
		{"post to a list", "Jo Lee <jo@gmail.com>", listFields, "Log: https://bit.ly/1", throughList},
		{"our user's post to a list", "Bo <bo@test.example>",
			listFields + "Reply-To: users@lists.example\r\n", "Hello", throughList},
		{"shell script", "Jo Lee <jo@firm.test>", "Content-Type: text/plain; name=rotate\r\n",
			"#!/bin/sh\n", nil},
		{"forwarded", "Jo Lee <jo@firm.test>", "", "Hello", func(m *spam.Message) { m.SPF = "fail" }},
		{"badly named server", "Jo Lee <jo@firm.test>", "", "Hello", func(m *spam.Message) {
			m.ReverseResult = "permerror"
			m.Helo = "office"
		}},
		{"mailing service", "Shop <news@shop.test>", "", "Hello", func(m *spam.Message) {
			m.Reverse = "mta-192-2-7.sparkpostmail.com"
			m.Authentication = spam.Authentication{SPF: "none"}
		}},
	} {
		if v := judgeNew(t, test.author, test.fields, test.body, test.change); v.Points > 1.4 {
			t.Errorf("%s: %.1f points: %v", test.name, v.Points, v.Reasons)
		}
	}
}

func TestAuthenticatedSpamGoesToJunk(t *testing.T) {
	const bulk = htmlType + "List-Unsubscribe: <https://qpgarden.test/leave>\r\n"
	const link = ` <a href="https://www.qpgarden.test/1">Start</a>`
	for _, test := range [][3]string{
		{"WaImart <a@qpgarden.test>", htmlType, "Hello" + link},
		{"Jo <a@qpgarden.test>", htmlType + "Subject: News from C0STC0\r\n", "Hello" + link},
		{"Care Team <a@qpgarden.test>", bulk, "Your points expire today." + link},
		{"Member Perks <a@qpgarden.test>", htmlType, "You have been selected. Claim your drill." + link},
		{"PayPal <a@qpgarden.test>", listFields, "A list is no excuse for this."},
	} {
		listed := func(m *spam.Message) { m.MailFrom = "bounces@lists.example" }
		if v := judgeNew(t, test[0], test[1], test[2], listed); v.Action != spam.Junk {
			t.Errorf("%q: %v: %v", test, v.Action, v.Reasons)
		}
	}
}

func TestListFieldsAloneChangeNothing(t *testing.T) {
	for name, change := range map[string]func(*spam.Message){
		"another reverse path": func(m *spam.Message) { m.MailFrom = "a@elsewhere.example" },
		"SPF fails":            func(m *spam.Message) { m.SPF = "fail" },
	} {
		forged := func(m *spam.Message) { throughList(m); change(m) }
		if v := judgeNew(t, "jo@gmail.com", listFields, "https://bit.ly/1", forged); v.Action != spam.Junk {
			t.Errorf("%s: %v: %v", name, v.Action, v.Reasons)
		}
	}
}

func TestOneFactCountsOnce(t *testing.T) {
	for _, test := range [][4]string{
		{"WaImart <a@b.example>", "Subject: Walmart\r\n", "", "phishing.brand"},
		{"a@b.example", htmlType, `<a href="https://c.example">paypal.com</a>`, "phishing.link-brand"},
		{`"help@paypal.com for Jo" <a@b.example>`, "", "", "phishing.display-address"},
		{"a@t3st.example", "", "https://t3st.example", "phishing.look-alike"},
		{"a@b.example", "Content-Type: text/html; name=a.html\r\n", "<html><script>", "attachment.html-script"},
	} {
		v := judgeNew(t, test[0], test[1], test[2], nil)
		if !hasReason(v, test[3]) || len(v.Reasons) != 3 { // and dmarc.pass, sender.first
			t.Errorf("%q: %v", test, v.Reasons)
		}
	}
}

func TestWeakerSignNeverLowersAPost(t *testing.T) {
	const author = "PayPal <jo@firm.test>"
	alone := judgeNew(t, author, listFields, "Hello", throughList)
	both := judgeNew(t, author, listFields+"Subject: 𝐌𝐢𝐧𝐮𝐭𝐞𝐬\r\n", "Hello", throughList)

	if !hasReason(both, "phishing.brand") || !hasReason(both, "sign.styled-letters") || both.Points < alone.Points-0.01 {
		t.Errorf("got %.1f points for %v; want both signs, and at least %.1f", both.Points, both.Reasons, alone.Points)
	}
}
