package mail

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/skip2/go-qrcode"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// firstDayKind is a kind of mail in testdata/first-day.txtar, which describes the fields.
type firstDayKind struct{ label, name, proof, listing, sender, text string }

var (
	firstDayAuthor = regexp.MustCompile(`^From: .*<(.*)>`)
	firstDayCode   = regexp.MustCompile(`\{qr (.*)\}`)
)

func firstDayKinds(t *testing.T) (kinds []firstDayKind) {
	archive, err := txtar.ParseFile("testdata/first-day.txtar")
	if err != nil {
		t.Fatal(err)
	}
	draw := func(mark string) string {
		png, err := qrcode.Encode(firstDayCode.FindStringSubmatch(mark)[1], qrcode.Low, 150)
		if err != nil {
			t.Fatal(err)
		}
		return base64.StdEncoding.EncodeToString(png)
	}
	for _, f := range archive.Files {
		text := strings.ReplaceAll(string(f.Data), "{to}", "ann@"+domain)
		k := firstDayKind{text: firstDayCode.ReplaceAllStringFunc(text, draw)}
		if _, err := fmt.Sscan(f.Name, &k.label, &k.name, &k.proof, &k.listing); err != nil {
			t.Fatal(f.Name, err)
		}
		k.sender = firstDayAuthor.FindStringSubmatch(k.text)[1]
		kinds = append(kinds, k)
	}
	return kinds
}

// firstDayRecords is the DNS of the senders and of the block lists. Kind i sends from 127.1.i.1.
func firstDayRecords(kinds []firstDayKind) (records []string) {
	add := func(format string, args ...any) {
		records = append(records, fmt.Sprintf(format, args...))
	}
	published := map[string]bool{}
	for i, k := range kinds {
		_, host, _ := strings.Cut(k.sender, "@")
		if k.proof != "none" && !published[host] {
			add(`%s. IN TXT "v=spf1 ip4:127.1.0.0/16 -all"`, host)
		}
		if k.proof == "dmarc" && !published[host] {
			add(`_dmarc.%s. IN TXT "v=DMARC1; p=none"`, host)
		}
		published[host] = true
		switch k.listing {
		case "zen":
			add("1.%d.1.127.zen.spamhaus.org. IN A 127.0.0.3", i)
		case "refused":
			add("1.%d.1.127.zen.spamhaus.org. IN A 127.255.255.254", i)
			add("1.%d.1.127.psbl.surriel.com. IN A 127.0.0.255", i)
		case "psbl":
			add("1.%d.1.127.psbl.surriel.com. IN A 127.0.0.2", i)
		case "dbl":
			add("%s.dbl.spamhaus.org. IN A 127.0.1.4", host)
		}
	}
	return records
}

// firstDay sends each kind of ham 20 times and each kind of phishing once, and checks what reaches
// the inbox.
func firstDay(t *testing.T, n *harness.Node, kinds []firstDayKind, leastPercent int) {
	sent, lost := map[string]int{}, map[string]int{}
	copies := map[string]int{"ham": 20, "phishing": 1}
	for i, k := range kinds {
		c := dialFrom(t, fmt.Sprintf("127.1.%d.1", i), n.At("smtp"))
		for serial := range copies[k.label] {
			raw := fmt.Appendf(nil, "Message-ID: <%d@%s.%s>\n%s", serial, k.name, k.label, k.text)
			_, err := c.Post(k.sender, raw, [2]string{}, "ann@"+domain)
			if err != nil && !strings.Contains(err.Error(), " spam") {
				t.Fatal(k.name, err)
			}
		}
		c.Close()
	}
	inbox := strings.Join(stored(n, "INBOX"), "")
	for _, k := range kinds {
		missing := copies[k.label] - strings.Count(inbox, "@"+k.name+"."+k.label+">")
		sent[k.label] += copies[k.label]
		lost[k.label] += missing
		if (missing > 0) == (k.label == "ham") {
			t.Logf("misjudged: %s %s", k.label, k.name)
		}
	}
	t.Logf("kept from the inbox: %v of %v", lost, sent)
	if lost["ham"]*500 > sent["ham"] || lost["phishing"]*100 < leastPercent*sent["phishing"] {
		t.Errorf("want at most 1 in 500 of ham and at least %d %% of phishing", leastPercent)
	}
}

func firstDayNode(t *testing.T, kinds []firstDayKind) *harness.Node {
	n, _ := harness.NewTLSNode(t, "--resolver", harness.NewZone(t, firstDayRecords(kinds)...).Address)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	return n
}

// A node that has learned nothing and asks no list; then the operator adds a brand.
func TestFirstDay(t *testing.T) {
	t.Parallel()
	kinds := firstDayKinds(t)
	n := firstDayNode(t, kinds)
	firstDay(t, n, kinds, 60)
	for _, change := range []string{"add", "remove"} {
		n.Command("", "spam", "heuristics", change, "brands", "Town Bank: town.example")
		out := string(n.Command("From: Town Bank <a@b.example>\r\n\r\n", "spam", "check", "-"))
		if strings.Contains(out, "says it is from Town Bank") != (change == "add") {
			t.Errorf("after %s: %s", change, out)
		}
	}
	if _, err := n.Try("", "spam", "heuristics", "add", "brand", "x"); err == nil {
		t.Error("an entry for an unknown list is taken")
	}
}

// The wizard switches the lists on, and the webmail warns of a sign in words.
func TestBrowserFirstDayWithLists(t *testing.T) {
	t.Parallel()
	kinds := firstDayKinds(t)
	n := firstDayNode(t, kinds)
	b := browser.New(t, n)
	b.Open("/setup/lists")
	b.LogIn("admin@"+domain, password)
	for _, list := range []string{"Spamhaus ZEN", "Spamhaus DBL", "PSBL"} {
		b.Follow("Use " + list)
		b.Text("Stop using " + list)
	}
	b.Shots("setup-lists")
	firstDay(t, n, kinds, 85)

	b.Open("/admin/spam/checks")
	b.Send("sign-add", "Entry added", "entry", "Town Bank: town.example")
	n.Command("", "spam", "policy", "admin@"+domain, "--junk", "1")
	raw := []byte("From: Town Bank <a@b.example>\nSubject: Your card\n\nHello\n")
	c := dialFrom(t, "127.0.0.1", n.At("smtp"))
	if _, err := c.Post("a@b.example", raw, [2]string{}, "admin@"+domain); err != nil {
		t.Fatal(err)
	}
	b.Open("/mail")
	b.Follow("Your card")
	b.Text("says it is from Town Bank, but comes from b.example")
}
