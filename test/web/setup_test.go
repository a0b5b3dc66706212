package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// firstRun sets a node up and starts it. The link to its first run is for this machine.
func firstRun(t *testing.T, flags ...string) (n *harness.Node, begin string) {
	t.Helper()
	n = &harness.Node{T: t, Data: t.TempDir(), Flags: flags, Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "https": freeport.Addr(t)}}
	var made struct {
		URL      string `json:"url"`
		LocalURL string `json:"local_url"`
	}
	out := n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", "mail."+domain, "--listen", n.ListenFlag())
	if err := json.Unmarshal(out, &made); err != nil || !strings.HasPrefix(made.URL, "https://mail."+domain+":") || !strings.HasPrefix(made.LocalURL, "http://"+n.At("http")+"/setup/begin/") {
		t.Fatalf("%v: %s", err, out)
	}
	n.Start()
	t.Cleanup(n.Stop)
	return n, made.LocalURL
}

// jsQR is a reader of QR codes as a phone has it, for a browser.
const jsQR = "jsqr@1.4.0"

// scan reads the QR code on a page.
func scan(b *browser.Browser) string {
	b.T.Helper()
	reader, err := os.ReadFile(filepath.Join(harness.NPMPackage(b.T, jsQR), "node_modules", "jsqr", "dist", "jsQR.js"))
	if err != nil {
		b.T.Fatal(err)
	}
	b.Until("document.querySelector('img.code').naturalWidth > 100")
	b.Do("load the reader", chromedp.Evaluate[chromedp.Void](string(reader)))
	text, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string](`(picture => {
		const canvas = document.createElement("canvas"), {naturalWidth: w, naturalHeight: h} = picture;
		canvas.width = w; canvas.height = h;
		const paper = canvas.getContext("2d");
		paper.drawImage(picture, 0, 0);
		return jsQR(paper.getImageData(0, 0, w, h).data, w, h)?.data ?? "";
	})(document.querySelector("img.code"))`))
	if err != nil {
		b.T.Fatal(err)
	}
	return text
}

// Somebody sets a node up, opens the link that the command printed, chooses a password, publishes the DNS records, which the page ticks off by
// itself, sends a message elsewhere and gets one from there, and scans what sets a phone up; then without script.
func TestBrowserSetup(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	friend := w.Sink("elsewhere.example")
	n, begin := firstRun(t, "--resolver", w.DNS, "--deliver-to-private", "on", "--delivery-port", w.Port)
	b := browser.New(t, n)
	const next = "another horse battery staple"
	path := begin[strings.Index(begin, "/setup/"):]
	b.Open(path)
	b.Text("This link works once")
	b.Shots("setup-begin")
	b.Do("begin", chromedp.SetValue("[name=new]", next), chromedp.SetValue("[name=again]", next), browser.Click("main button.primary"))
	b.Text("DNS records of " + domain)
	b.Text("There is none: mail for " + domain + " is not delivered here")
	b.Shots("setup-domain")
	b.Open("/admin")
	b.Text("Finish the setup")
	b.Absent("self-signed")
	b.Shots("setup-overview")
	b.Turn("take the first step", browser.Click(".todo li:first-child a"))
	b.Text("Add these at your DNS provider")
	w.Record(domain + ". 60 IN MX 10 mx.old.example.")
	b.Text("Mail goes to mx.old.example instead") // by itself, as all that follows
	w.Forget(domain + ".")
	w.Record(domain + ". 60 IN MX 10 mail." + domain + ".")
	b.Gone("mx.old.example")
	const right = "document.querySelectorAll('.ticks .tick.ok').length"
	before, err := chromedp.Run(b.Ctx, chromedp.Evaluate[int](right))
	if err != nil {
		t.Fatal(err)
	}
	w.Record("_dmarc." + domain + `. 60 IN TXT "v=DMARC1; p=quarantine; rua=mailto:postmaster@` + domain + `"`)
	w.Record("_smtp._tls." + domain + `. 60 IN TXT "v=TLSRPTv1; rua=mailto:postmaster@` + domain + `"`)
	b.Until(fmt.Sprintf("%s === %d", right, before+2)) // by itself
	b.Shots("setup-domain-ticked")

	b.Do("next", browser.Click(`main a.primary[href="/setup/message"]`), chromedp.WaitVisible("[name=to]"))
	b.Text("No external mail has arrived yet")
	b.Do("send", chromedp.SetValue("[name=to]", "friend@elsewhere.example"), browser.Click("form[action='/setup/message'] button"))
	b.Text("Delivery status")
	b.Text("accepted by the receiving server") // by itself
	if got := friend.Got(); len(got) != 1 {
		t.Errorf("elsewhere, %d messages arrived", len(got))
	}
	arrive(n, "friend@elsewhere.example", "admin@"+domain)
	b.Do("shows up", chromedp.WaitVisible(`//section[@aria-live]//strong[.="friend@elsewhere.example"]`)) // by itself
	b.Shots("setup-message")
	w.Address("blocked.example") // nobody listens there
	b.Do("send in vain", chromedp.SetValue("[name=to]", "x@blocked.example"), browser.Click("form[action='/setup/message'] button"))
	b.Text("Set up a smarthost")
	b.Shots("setup-blocked")
	b.Open("/setup/phone")
	b.Text("autoconfig." + domain)
	b.Shots("setup-phone")
	link := scan(b)
	if want := "https://mail." + domain; !strings.HasPrefix(link, want) {
		t.Errorf("the code leads to %q, not to %s", link, want)
	}
	status, profile, _ := n.Caller(t).Ask(link[strings.Index(link, "/apple"):])
	if status != http.StatusOK || !strings.Contains(profile, "com.apple.mail.managed") || !strings.Contains(profile, "admin@"+domain) {
		t.Errorf("the profile: %d\n%s", status, profile)
	}

	b.WithoutScript()
	b.Open("/setup/message")
	b.Text("friend@elsewhere.example")
	b.Open("/setup")
	b.Text("Check again")
	b.Open(path)
	b.Text("This link was used")
	b.Shots("setup-over")
	b.LogOut()
	b.LogIn("admin@"+domain, next)
	isIn(b)
}

// arrive hands a short message in from outside.
func arrive(n *harness.Node, from, to string) {
	n.T.Helper()
	n.Hand(from, to, fmt.Sprintf("From: <%s>\r\nTo: <%s>\r\nDate: Sun, 22 Nov 2026 10:00:00 +0000\r\nMessage-ID: <1@elsewhere.example>\r\nSubject: hello\r\n\r\nHello.\r\n", from, to))
}
