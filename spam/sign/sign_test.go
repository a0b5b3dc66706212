package sign

import (
	"encoding/base64"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/skip2/go-qrcode"

	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// find judges a message; raw begins with the value of From.
func find(t testing.TB, l *Lists, raw string) (names []string, points float64) {
	raw = "From: " + raw
	structure, err := message.ScanParts(strings.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	header := []byte(raw[:structure.HeaderSize])
	m := &spam.Message{Header: header, Structure: structure, Author: spam.Authors(header),
		MailFrom: "x@a.example", Recipients: []spam.Recipient{{Address: "ann@here.example"}}}
	body := threat.ReadBody(structure.Root, strings.NewReader(raw))
	body.Links = l.WithoutCountedClicks(m, body.Links)
	proven := m.Sender() != "unproven@a.example"
	for _, r := range l.Find(m, threat.AuthorOf(structure.Envelope, proven), body) {
		names, points = append(names, r.Name), points+r.Points
	}
	slices.Sort(names)
	return names, points
}

const (
	plain     = "x@a.example\n\n"
	typed     = "x@a.example\nContent-Type: "
	bulk      = "List-Unsubscribe: <mailto:leave@a.example>\n\n"
	catalogue = " http://c.example/1 http://c.example/2 http://c.example/3 http://c.example/4" +
		" http://c.example/5 http://c.example/6 http://c.example/7"
	html = typed + "text/html\n\n"
)

func withCode(t testing.TB, text string, pixels int) string {
	png, err := qrcode.Encode(text, qrcode.Medium, pixels)
	if err != nil {
		t.Fatal(err)
	}
	return typed + "image/png\nContent-Transfer-Encoding: base64\n\n" +
		base64.StdEncoding.EncodeToString(png)
}

// examples returns made-up messages, each with the signs that it has.
func examples(t testing.TB) [][2]string {
	return [][2]string{
		{"PayPal Support <x@a.example>", "phishing.brand"},
		{"P a y P a l <x@paypal.com.a.example>", "phishing.brand"},
		{"iCloud <x@icloud.com>", "phishing.brand"},
		{"PayPal <x@mail.paypal.co.uk>\n\nVerify your account", ""},
		{"PayPal <x@paypal-notice.example>", ""},
		{"PayPal <x@paypal.tk>", "sign.suffix"},
		{"A. Norton <x@gmail.com>", ""},
		{"x@a.example\nList-Id: <a>\n\nClaim your gift: https://a.list-manage.com", ""},
		{plain + "Claim your gift: https://a.list-manage.com", "sign.lure"},
		{"Apple Valley School <x@a.example>", ""},
		{"x@a.example\nSubject: Your DHL parcel", "sign.brand-mention"},
		{"x@a.example\nSubject: P\u0430ssw\u200bord", "phishing.disguised-letters"},
		{"x@a.example\nSubject: Отчёт за май, PDF и Excel", ""},
		{"x@a.example\nSubject: 𝐎𝐟𝐟𝐞𝐫", "sign.styled-letters"},
		{plain + "VERIFY your\naccount", "sign.lure"},
		{plain + "Verify your account at https://www.a.example", ""},
		{"x@t.onmicrosoft.com", "sign.tenant"},
		{"Prize, <x@a.example>", "sign.broken-from"},
		{`PayPal <"x@paypal.com">`, "phishing.brand sign.broken-from"},
		{"unproven@a.example\n\nYou have won, claim now: http://b.example",
			"phishing.lures"},
		{"x@𝗮.example", "sign.broken-from"},
		{"x@a.xyz", "sign.suffix"},
		{"x@a.example\nReply-To: y@yahoo.fr", "sign.reply-freemail"},
		{"x@a.example\nTo: undisclosed-recipients:;", "sign.undisclosed"},
		{html + `<a href="https://b.example">paypal.com</a>`, "phishing.link-brand"},
		{html + `<a href="https://u.list-manage.com">paypal.com</a>`, ""},
		{plain + "https://bit.ly/x", "sign.shortener"},
		{plain + "https://bit.ly/x https://a.example", ""},
		{plain + "https://x.pages.dev", "sign.hosting"},
		{plain + "https://www.google.de/url?q=x", "sign.redirect"},
		{plain + "https://www.google.de/maps", ""},
		{plain + "https://b.top", "sign.link-suffix"},
		{plain + "https://b.example/#YW5uQGhlcmUuZXhhbXBsZQ==", "sign.link-recipient"},
		{plain + "https://b.example/unsub?ann@here.example", ""},
		{html + `<a href="https://b.example"><img src=x></a>`, "sign.picture"},
		{withCode(t, "https://bit.ly/x", 200), "sign.qr sign.shortener"},
		{withCode(t, "https://bit.ly/x", 1025), ""},
		{withCode(t, "TICKET 17", 200), ""},
		{typed + "text/calendar", ""},
		{typed + "text/calendar\n\nSUMMARY:Payment failed", "sign.calendar sign.lure"},
		{plain + "For a refund of $499 call +1 (202) 555-0100", "sign.phone"},
		{plain + "Regards, +1 (202) 555-0100", ""},

		{"WaImart Rewards <x@a.example>", "phishing.brand"},
		{"C0STC0 <x@a.example>", "phishing.brand"},
		{"Arnazon Support <x@a.example>", "phishing.brand"},
		{"PayPa1 <x@a.example>", "phishing.brand"},
		{"Ler\u03bfy Merlin <x@a.example>", "phishing.brand"},
		{"Jo <x@a.example>\nSubject: Your NetfIix bill", "phishing.disguised-letters"},
		{"Jo <x@a.example>\nSubject: A compIimentary drill", "phishing.disguised-letters sign.lure"},
		{"Jo <x@a.example>\nSubject: Take $1OO.OO", "phishing.disguised-letters"},
		{"Jo <x@paypa1-help.example>", "phishing.disguised-letters"},
		{plain + "https://www.arnazon.example", "phishing.disguised-letters"},
		{"Anna Klama <x@a.example>\nSubject: McIntyre, LinkedIn, GIS, LNG, Win10 and getItem", ""},
		{"Lidi <x@a.example>", ""},
		{"PayPal <x@paypal-notice.example>\n\nVerify your account: https://paypal-notice.example",
			"phishing.brand sign.lure"},
		{"Walgreens <x@reviews.example>\n\nhttps://walgreens.com" + catalogue, ""},
		{"Walgreens <unproven@a.example>\n\nhttps://walgreens.com" + catalogue, "phishing.brand"},
		{"Tea Shop <x@tea.example>\nSubject: Shipped with DHL", ""},
		{"Jo <x@gmail.com>\nSubject: Netflix tonight?", ""},
		{"Jo <x@gmail.com>\n\nYour Norton was renewed for $399. Call +1 202 555 0100",
			"sign.brand-mention sign.phone"},

		{"Care Team <x@a.example>\n" + bulk + "Your points expire: https://a.example/1",
			"sign.lure sign.throwaway"},
		{"Member Rewards <x@member-rewards.example>\n" + bulk + "Claim your kit: https://member-rewards.example",
			"sign.lure sign.throwaway"},
		{"Corner Cafe <x@cornercafe.example>\n" + bulk + "Your points expire: https://cornercafe.example", ""},
		{"Editor <x@a.example>\n" + bulk + "Your points expire: https://a.example" + catalogue, ""},
		{"Jo Lee <x@a.example>\n\nThe licence has expired: https://a.example/1", "sign.lure"},
		{"Jo <qXvTzRkW@a.example>", "sign.random-address"},
		{"Jo <hschwartz+4e0f49a6@a.example>", ""},
		{"Jo <JoMcDonald@a.example>", ""},
		{"Loan        Desk <x@a.example>", "sign.padded-name"},
		{`"jo.lee--- via Users" <x@a.example>`, ""},
		{html + `<div style="display:none">` + strings.Repeat("garden plan ", 50), "sign.filler"},
		{html + `<div style="display:none">Preview` + strings.Repeat("&zwnj; ", 500), ""},
		{"x@a.example\nSubject: Debt relief", "sign.pitch"},
		{"x@gmail.com\nSubject: Casino night", ""},
		{"x@gmail.com\n\nDear friend, I am the widow of a diplomat", "sign.lure"},
		{plain + "Good day. A deceased client left a consignment, and you are next of kin. God bless",
			"phishing.fraud"},
		{"x@a.example\nSubject: Re: odd mail\nIn-Reply-To: <a@b>\n\n> You have won a casino jackpot", ""},
		{"x@a.example\nSubject: For ann@here.example", "sign.subject-recipient"},
		{plain + "https://203-0-113-7.cloud.example", "sign.hosting"},
		{html + `<a href="https://www.google.com/url?q=https://b.com/1">https://b.com/1</a>`, ""},
		{html + `<a href="https://www.google.com/url?q=https://bit.ly/1">bit.ly/1</a>`, "sign.shortener"},
		{html + `<a href="https://www.google.com/url?q=https://b.com/1">c.com</a>`, "sign.redirect"},
	}
}

func TestSigns(t *testing.T) {
	shown := []string{"sign.note"} // see TestAddedRequestsStillCount
	for _, e := range examples(t) {
		names, _ := find(t, Shipped(), e[0]+"\n\n")
		if got := strings.Join(names, " "); got != e[1] {
			t.Errorf("%.90q: %q, want %q", e[0], got, e[1])
		}
		shown = append(shown, names...)
	}
	for _, name := range Names() {
		if _, counted := weights()[name]; !counted || !slices.Contains(shown, name) {
			t.Errorf("%s lacks a row in counts.txt, or an example", name)
		}
	}
}

func TestAddedEntries(t *testing.T) {
	l, err := NewLists(Entries{"brands": {"Town Bank: town.example", "PayPal: a.example"}})
	if err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]int{"Town Bank <x@a.example>": 1,
		"PayPal <x@a.example>": 0, "PayPal <x@paypal.com>": 0} {
		if names, _ := find(t, l, from+"\n\n"); len(names) != want {
			t.Errorf("%s: %v", from, names)
		}
	}
	for _, bad := range []Entries{{"brands": {"Bank"}}, {"brands": {": a.example"}},
		{"hosters": {"https://a.example"}}, {"hosters": {""}}, {"lures": {"!"}},
		{"lures": {strings.Repeat("a", MaxEntry+1)}},
		{"lures": slices.Repeat([]string{"a"}, MaxEntries+1)}} {
		if _, err := NewLists(bad); err == nil {
			t.Errorf("%.40v is taken", bad)
		}
	}
}

func TestAddedRequestsStillCount(t *testing.T) {
	const note = "x@gmail.com\n\nI need a favour."
	l, err := NewLists(Entries{"requests": {"a favour"}})
	if err != nil {
		t.Fatal(err)
	}
	added, _ := find(t, l, note)
	shipped, _ := find(t, Shipped(), note)
	if !slices.Equal(added, []string{"sign.note"}) || shipped != nil {
		t.Errorf("with the entry %v, without %v", added, shipped)
	}
}

func TestRelatedSignsCountOnce(t *testing.T) {
	_, one := find(t, Shipped(), plain+"https://bit.ly/x")
	names, three := find(t, Shipped(), plain+"https://bit.ly/x https://x.pages.dev https://b.top")
	if len(names) != 3 || math.Abs(three-one) > 1e-9 {
		t.Errorf("%v have %g points, one of them has %g", names, three, one)
	}
}

func FuzzFind(f *testing.F) {
	for _, e := range examples(f) {
		f.Add(e[0])
	}
	f.Add("PayPal <x@a.xyz>\n\nClaim your prize: https://bit.ly/x")
	f.Fuzz(func(t *testing.T, raw string) {
		if names, points := find(t, Shipped(), raw); !(points >= 0 && points < MaxPoints+1e-9) {
			t.Errorf("%v: %g points", names, points)
		}
	})
}

func BenchmarkQRCode(b *testing.B) {
	raw := withCode(b, "https://bit.ly/x", 300)
	for b.Loop() {
		find(b, Shipped(), raw)
	}
}

func TestEveryPhraseIsFound(t *testing.T) {
	l := Shipped()
	for _, list := range []*phrases{&l.brands.names, &l.roles, &l.requests, &l.lures, &l.pitches, &l.frauds} {
		for _, phrase := range slices.Concat(slices.Collect(maps.Values(list.byFirst))...) {
			want := strings.Join(phrase, " ")
			for _, text := range []string{want, "x " + want + " y"} {
				if !slices.Contains(list.find(words(text)), want) {
					t.Errorf("%q is not found in %q", want, text)
				}
			}
		}
	}
}

// FuzzShortcuts checks that what spares work finds the same as the plain way.
func FuzzShortcuts(f *testing.F) {
	for _, e := range examples(f) {
		f.Add(e[0])
	}
	f.Add("Caf\u00e9\u00a0e\u0301 https://a.example/x\u2003™ \xe2 \u0301b W\u0430lmart C0STC0 WaImart Amazon1")
	f.Add("\xf0\u01f400")
	f.Fuzz(func(t *testing.T, text string) {
		var want []string
		for field := range strings.FieldsSeq(text) {
			if !strings.Contains(field, "://") {
				want = append(want, words(field)...)
			}
			if oddSpelling.MatchString(field) && !strings.ContainsFunc(field, mayImitate) {
				t.Errorf("the odd spelling of %q is overlooked", field)
			}
		}
		plainly := strings.Fields(string(appendFolded(nil, text)))
		// At the end of its input, normalisation may pass over a character that follows a broken one.
		if got := words(text); utf8.ValidString(text) && !slices.Equal(got, plainly) {
			t.Errorf("words %q, want %q", got, plainly)
		}
		m := &mail{body: threat.Body{Text: text}}
		if got := m.wordsOutsideLinks(); !slices.Equal(got, want) {
			t.Errorf("words %q, want %q", got, want)
		}
	})
}
