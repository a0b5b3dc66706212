package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/smtp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// firstRun sets a node up and starts it. The link to its first run is for this machine.
func firstRun(t *testing.T, flags ...string) (n *node, begin string) {
	t.Helper()
	n = &node{t: t, data: t.TempDir(), flags: flags, listen: map[string]string{"smtp": free(t), "imap": free(t), "http": free(t), "https": free(t)}}
	var made struct {
		URL      string `json:"url"`
		LocalURL string `json:"local_url"`
	}
	out := n.command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", "mail."+domain, "--listen", n.listenFlag())
	if err := json.Unmarshal(out, &made); err != nil || !strings.HasPrefix(made.URL, "https://mail."+domain+":") || !strings.HasPrefix(made.LocalURL, "http://"+n.at("http")+"/setup/begin/") {
		t.Fatalf("%v: %s", err, out)
	}
	n.start()
	t.Cleanup(n.stop)
	return n, made.LocalURL
}

// jsQR is a reader of QR codes as a phone has it, for a browser.
const jsQR = "jsqr@1.4.0"

// scan reads the QR code on a page.
func (b *browser) scan() string {
	b.t.Helper()
	reader, err := os.ReadFile(filepath.Join(npmPackage(b.t, jsQR), "node_modules", "jsqr", "dist", "jsQR.js"))
	if err != nil {
		b.t.Fatal(err)
	}
	b.until("document.querySelector('img.code').naturalWidth > 100")
	b.do("load the reader", chromedp.Evaluate[chromedp.Void](string(reader)))
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`(picture => {
		const canvas = document.createElement("canvas"), {naturalWidth: w, naturalHeight: h} = picture;
		canvas.width = w; canvas.height = h;
		const paper = canvas.getContext("2d");
		paper.drawImage(picture, 0, 0);
		return jsQR(paper.getImageData(0, 0, w, h).data, w, h)?.data ?? "";
	})(document.querySelector("img.code"))`))
	if err != nil {
		b.t.Fatal(err)
	}
	return text
}

// Somebody sets a node up, opens the link that the command printed, chooses a password, publishes the DNS records, which the page ticks off by
// itself, sends a message elsewhere and gets one from there, and scans what sets a phone up; then without script.
func TestBrowserSetup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	friend := w.sink("elsewhere.example")
	n, begin := firstRun(t, "--resolver", w.dns, "--deliver-to-private", "on", "--delivery-port", w.port)
	b := newBrowser(t, n)
	const next = "another horse battery staple"
	path := begin[strings.Index(begin, "/setup/"):]
	b.open(path)
	b.text("This link works once")
	b.shots("setup-begin")
	b.do("begin", chromedp.SetValue("[name=new]", next), chromedp.SetValue("[name=again]", next), chromedp.Click("main button.primary"))
	b.text("DNS records of " + domain)
	b.text("There is none: mail for " + domain + " is not delivered here")
	b.shots("setup-domain")
	w.record(domain + ". 60 IN MX 10 mx.old.example.")
	b.text("Mail goes to mx.old.example instead") // by itself, as all that follows
	w.forget(domain + ".")
	w.record(domain + ". 60 IN MX 10 mail." + domain + ".")
	b.gone("mx.old.example")
	const right = "document.querySelectorAll('.ticks .tick.ok').length"
	before, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](right))
	if err != nil {
		t.Fatal(err)
	}
	w.record("_dmarc." + domain + `. 60 IN TXT "v=DMARC1; p=quarantine; rua=mailto:postmaster@` + domain + `"`)
	w.record("_smtp._tls." + domain + `. 60 IN TXT "v=TLSRPTv1; rua=mailto:postmaster@` + domain + `"`)
	b.until(fmt.Sprintf("%s === %d", right, before+2)) // by itself
	b.shots("setup-domain-ticked")

	b.do("next", chromedp.Click(`main a.primary[href="/setup/message"]`), chromedp.WaitVisible("[name=to]"))
	b.text("No external mail has arrived yet")
	b.do("send", chromedp.SetValue("[name=to]", "friend@elsewhere.example"), chromedp.Click("form[action='/setup/message'] button"))
	b.text("Delivery status")
	b.text("accepted by the receiving server") // by itself
	if got := friend.got(); len(got) != 1 {
		t.Errorf("elsewhere, %d messages arrived", len(got))
	}
	n.arrive("friend@elsewhere.example", "admin@"+domain)
	b.do("shows up", chromedp.WaitVisible(`//*[@data-part="arrivals"]//strong[.="friend@elsewhere.example"]`)) // by itself
	b.shots("setup-message")
	b.open("/setup/phone")
	b.text("autoconfig." + domain)
	b.shots("setup-phone")
	link := b.scan()
	if want := "https://mail." + domain; !strings.HasPrefix(link, want) {
		t.Errorf("the code leads to %q, not to %s", link, want)
	}
	status, profile, _ := n.caller(t).ask(link[strings.Index(link, "/apple"):])
	if status != http.StatusOK || !strings.Contains(profile, "com.apple.mail.managed") || !strings.Contains(profile, "admin@"+domain) {
		t.Errorf("the profile: %d\n%s", status, profile)
	}

	b.withoutScript()
	b.open("/setup/message")
	b.text("friend@elsewhere.example")
	b.open("/setup")
	b.text("Check again")
	b.open(path)
	b.text("This link was used")
	b.shots("setup-over")
	b.do("log out", chromedp.Click("form[action='/logout'] button"), chromedp.WaitVisible("[name=password]"))
	b.logIn("admin@"+domain, next)
	b.isIn()
}

// arrive hands a short message in from outside.
func (n *node) arrive(from, to string) {
	n.t.Helper()
	n.hand(from, to, fmt.Sprintf("From: <%s>\r\nTo: <%s>\r\nDate: Sun, 22 Nov 2026 10:00:00 +0000\r\nMessage-ID: <1@elsewhere.example>\r\nSubject: hello\r\n\r\nHello.\r\n", from, to))
}

// hand hands a message in from outside, without TLS.
func (n *node) hand(from, to, mail string) {
	n.t.Helper()
	c, err := smtp.Dial(n.at("smtp"))
	if err != nil {
		n.t.Fatal(err)
	}
	defer c.Close()
	if err := errors.Join(c.Mail(from), c.Rcpt(to)); err != nil {
		n.t.Fatal(err)
	}
	w, err := c.Data()
	if err != nil {
		n.t.Fatal(err)
	}
	_, err = w.Write([]byte(mail))
	if err := errors.Join(err, w.Close()); err != nil {
		n.t.Fatal(err)
	}
}
