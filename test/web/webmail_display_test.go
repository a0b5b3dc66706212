package web

import (
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// openFrame loads the document of the page's frame by itself, since the page cannot look into it.
func openFrame(b *browser.Browser) (path string) {
	b.T.Helper()
	b.Until(`!!document.querySelector("iframe[data-ready]")`)
	path, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string](`document.querySelector("iframe").src`))
	if err != nil {
		b.T.Fatal(err)
	}
	b.Do("open the frame", chromedp.Navigate(path))
	return path
}

// brightness is an expression for the green channel of an element's colour.
func brightness(selector, property string) string {
	return fmt.Sprintf(`((c) => (c.fillStyle = getComputedStyle($(%q)).%s, c.fillRect(0, 0, 1, 1),
		c.getImageData(0, 0, 1, 1).data[1]))(new OffscreenCanvas(1, 1).getContext("2d"))`, selector, property)
}

// Other people's HTML fits a phone, follows the dark theme, and has its quotations folded.
func TestBrowserMailDisplay(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	const head = "From: a@x.example\nContent-Type: text/html\nSubject: "
	n.Put("admin", "INBOX", 0,
		head+"Re: Thursday\n\nFine.<blockquote type=cite>"+strings.Repeat("<div>old</div>", 30),
		head+"Spring\n\n"+`<table style="width:600px" bgcolor="#eee"><tr><td style="min-width:300px;color:#222">`+
			`Open<td style="min-width:300px" align=right bgcolor="#f80"><b>Book now</b></table>`)
	b := browser.New(t, n)
	b.Open("/mail")
	b.LogIn("admin@"+domain, password)
	b.Text("Thursday")
	b.As(browser.Look{Size: "phone", Theme: "dark", Width: 390}, "display-list")
	holds := func(expression string) { t.Helper(); b.Until(mailProbe(expression)) }
	read := func(subject string) { b.Open("/mail"); holds(`$(".live") && follow("` + subject + `")`) }

	read("Thursday")
	holds(`$("iframe[data-ready]")?.clientHeight < 80`)
	openFrame(b)
	holds(`!$("summary").click()`)
	holds(`box("body").height > 700`)

	read("Spring")
	frame := openFrame(b)
	const fits = `box("b").right <= 390 && box("b").right > 350`
	holds(fits)
	holds(brightness("table", "backgroundColor") + "< 60 &&" + brightness("td", "color") + "> 180")
	holds(brightness("td + td", "backgroundColor") + "=== 0x88 &&" + brightness("b", "color") + "< 60")
	b.Do("without the script", chromedp.Navigate(strings.TrimSuffix(frame, "?fit=1")))
	holds(`!$("script") && ` + fits)

	read("Spring")
	holds(`$(".letter") && follow("original colours")`)
	holds(`$("iframe[src*=light]")`)
	openFrame(b)
	holds(brightness("table", "backgroundColor") + "=== 0xee")
}

// The server fetches remote images, and remembers the choice for mail that passes DMARC.
func TestBrowserRemoteImages(t *testing.T) {
	t.Parallel()
	var fetched atomic.Int32
	images := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fetched.Add(1)
		if !strings.Contains(r.UserAgent(), "Trivet") {
			t.Errorf("%s fetched an image", r.UserAgent())
		}
		png.Encode(w, image.NewGray(image.Rect(0, 0, 20, 700)))
	}))
	defer images.Close()
	w := harness.NewWorld(t)
	w.Address("shop.example")
	w.Address("other.example")
	w.Record(`_dmarc.shop.example. 60 IN TXT "v=DMARC1; p=none"`)
	n, _ := harness.NewTLSNode(t, "--resolver", w.DNS, "--egress-allow", "127.0.0.1")
	for _, m := range [][2]string{{"First", "shop"}, {"Second", "shop"}, {"Forged", "other"}} {
		c, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		raw := fmt.Appendf(nil, "From: news@shop.example\r\nTo: admin@%s\r\nSubject: %s\r\n"+
			"Date: Mon, 5 Jan 2026 10:00:00 +0000\r\nMessage-ID: <%[2]s@shop.example>\r\n"+
			"Content-Type: text/html\r\n\r\nOur news. <img src=\"%s/%[2]s\">\r\n", domain, m[0], images.URL)
		if _, err := c.Post("news@"+m[1]+".example", raw, [2]string{}, "admin@"+domain); err != nil {
			t.Fatal(err)
		}
	}
	b := browser.New(t, n)
	b.Open("/mail")
	b.LogIn("admin@"+domain, password)
	b.Text("Second")
	read := func(subject string) {
		b.Open("/mail/search?q=in:all")
		b.Until(mailProbe(`$(".live") && follow("` + subject + `")`))
	}
	loaded := mailProbe(`$("iframe[data-ready]")?.clientHeight >= 700`)
	read("First")
	b.Text("is blocked")
	b.Shots("images-blocked")
	b.Follow("Always for this sender")
	b.Until(loaded)
	read("Second")
	b.Until(loaded)
	read("Forged")
	b.Text("is blocked")
	b.Open("/mail/settings/reading")
	b.Text("news@shop.example")
	b.Shots("images-settings")
	if fetched.Load() == 0 {
		t.Error("no image was fetched")
	}
}
