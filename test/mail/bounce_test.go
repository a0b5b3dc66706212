package mail

import (
	"bytes"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"

	"trivet/storage/message"
	"trivet/test/internal/harness"
)

// sendsTo waits until a sink has a message with a text, and returns it.
func sendsTo(n *harness.Node, s *harness.Sink, text string) string {
	n.T.Helper()
	at := -1
	n.Wait("sending "+text, func() bool {
		at = slices.IndexFunc(s.Got(), func(m harness.SinkMessage) bool { return strings.Contains(m.Data, text) })
		return at >= 0
	})
	return s.Got()[at].Data
}

// germanBrowser logs in to the web, and returns how to post further forms.
func germanBrowser(n *harness.Node, account string) (post func(path string, form url.Values)) {
	jar, _ := cookiejar.New(nil) // it has no errors
	post = func(path string, form url.Values) {
		n.T.Helper()
		r, err := http.NewRequest("POST", "http://"+n.At("http")+path,
			strings.NewReader(form.Encode()))
		if err != nil {
			n.T.Fatal(err)
		}
		r.Header.Set("Accept-Language", "de")
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		response, err := (&http.Client{Jar: jar, Timeout: patience}).Do(r)
		if err != nil || response.StatusCode != http.StatusOK {
			n.T.Fatalf("%s: %+v, %v", path, response, err)
		}
		response.Body.Close()
	}
	post("/login", url.Values{"address": {account}, "password": {password}})
	return post
}

// TestBouncesOfForwards: however mail was forwarded and however late it fails, its sender hears of
// it in a message that strict servers accept, and the catch-all does not.
func TestBouncesOfForwards(t *testing.T) {
	t.Parallel()
	const bea = "bea@stranger.example"
	w := harness.NewWorld(t)
	stranger := w.Sink("stranger.example")
	w.Sink("far.example", harness.Replying(map[string]string{
		"EHLO": "250 no 8BITMIME", "RCPT TO:<gone": "550 5.1.1 who?",
		"RCPT TO:<busy": "450 later"}))
	n := w.Appliance("one.example", "ann", "bob", "cat", "dan")
	ahead := n.WithClock()
	n.Command("", "domain", "set", "one.example", "--catch-all", "ann@one.example")
	n.Command("", "forward", "add", "bob@one.example", "gone@far.example")
	n.Step("filter", func(*testing.T) {
		germanBrowser(n, "cat@one.example")("/mail/settings/filters",
			url.Values{"do": {"add"}, "subject": {"filtered"}, "forward": {"gone@far.example"}, "where": {"discard"}})
		n.MustReceive(bea, "cat@one.example", "filtered", "")
		sendsTo(n, stranger, "Undelivered: filtered")
	})
	n.Step("colleague", func(t *testing.T) {
		const dan = "dan@one.example"
		for _, to := range []string{"bob@one.example", "cat@one.example"} { // a forward and a rule
			subject := "filtered-by-" + to[:3]
			if _, err := n.Submit(dan, harness.PlainMessage(dan, to, subject), [2]string{}, to); err != nil {
				t.Fatal(err)
			}
			if got := n.Arrives(dan, subject); strings.Contains(got, "far.example") || !strings.Contains(got, "Final-Recipient: rfc822; "+to) {
				t.Errorf("got a bounce that names the target, want one about %s:\n%s", to, got)
			}
		}
	})
	n.Step("colleague writes in UTF-8", func(t *testing.T) {
		const dan, to = "dan@one.example", "bob+café@one.example"
		if _, err := n.Submit(dan, harness.PlainMessage(dan, "bob@one.example", "accented"), [2]string{}, to); err != nil {
			t.Fatal(err)
		}
		if got := n.Arrives(dan, "accented"); strings.Contains(got, "far.example") || !strings.Contains(got, "bob+caf") {
			t.Errorf("got a bounce that names the target, want one about %s:\n%s", to, got)
		}
	})
	n.Step("expired address", func(t *testing.T) {
		n.Command("", "alias", "add", "slow@one.example", "busy@far.example")
		n.MustReceive(bea, "slow@one.example", "held", "")
		rewritten := ""
		n.Wait("holding it", func() bool {
			n.Command("", "queue", "hold", "--to", "busy@far.example")
			list := n.Command("", "queue", "list", "--state", "held")
			_, rewritten, _ = strings.Cut(string(list), `"sender":"`)
			rewritten, _, _ = strings.Cut(rewritten, `"`)
			return rewritten != ""
		})
		n.Stop()
		ahead("720h")
		n.Start()
		if err := n.Inbound("", rewritten, harness.PlainMessage(bea, rewritten, "late")); err == nil {
			t.Errorf("%s is accepted after a month", rewritten)
		}
		n.Command("", "queue", "remove", "--state", "held")
		sendsTo(n, stranger, "Undelivered: held")
	})
	n.Step("long 8-bit header", func(t *testing.T) {
		field := "X-Note: ü\r\n" + strings.Repeat(" ", 100) + strings.Repeat("x", 1000) + "\r\n"
		n.MustReceive(bea, "bob@one.example", "odd", field)
		if bounce := sendsTo(n, stranger, "Undelivered: odd"); !message.ShortLines([]byte(bounce)) {
			t.Errorf("the bounce has long lines: %q", bounce)
		}
	})
	if got := n.InboxOf("ann@one.example"); len(got) > 0 {
		t.Errorf("the catch-all has %q", got)
	}
}

// TestBouncesExplain: bounces and delay warnings name the real cause, in the account's language.
func TestBouncesExplain(t *testing.T) {
	t.Parallel()
	const ann, uwe = "ann@one.example", "uwe@one.example"
	w := harness.NewWorld(t)
	w.Sink("far.example", harness.Replying(map[string]string{
		"RCPT TO:<full": "552 5.2.2 over quota", "RCPT TO:<later": "452 4.2.2 over quota",
		"RCPT TO:<many": "552 5.5.3 too many", "RCPT TO:<wary": "550 spam message rejected"}))
	n := w.Appliance("one.example", "ann", "uwe")
	ahead := n.WithClock()
	n.Step("full mailbox", func(*testing.T) {
		germanBrowser(n, uwe)
		n.MustSubmit(uwe, "full@far.example", "full", "")
		n.Arrives(uwe, "Das Postfach ist voll.")
	})
	n.Step("no status code", func(*testing.T) {
		n.MustSubmit(ann, "wary@far.example", "wary", "")
		n.Arrives(ann, "Undelivered: wary", "as spam")
	})
	n.Step("verbatim reply", func(*testing.T) {
		n.MustSubmit(ann, "many@far.example", "many", "")
		n.Wait("listing the reply", func() bool {
			list := n.Command("", "queue", "list", "--state", "due")
			return bytes.Contains(list, []byte("552 5.5.3 too many"))
		})
	})
	n.Step("delay", func(*testing.T) {
		n.MustSubmit(ann, "later@far.example", "later", "")
		n.Wait("deferring it", func() bool {
			return n.Queue("--to", "later@far.example").Recipients[0].Attempts > 0
		})
		n.Stop()
		ahead("5h")
		n.Start()
		n.Arrives(ann, "Delayed: later", "mailbox is full", "In-Reply-To: <later@one.example>")
	})
}
