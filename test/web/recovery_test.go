package web

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

const (
	proxiedHost = "mx1.localhost"
	notUpToDate = "not up to date"
	alreadySent = "already sent, and was not sent again"
	noBanner    = `!document.querySelector(".banner:not([hidden])")`
)

// proxiedBrowser shows ann's inbox through a proxy, which replaces pairs of texts in the assets.
func proxiedBrowser(t *testing.T, replacements ...string) (*harness.Node, *frontProxy, *browser.Browser) {
	n, _ := harness.NewTLSNode(t, "--resolver", "off", "--hostname", proxiedHost)
	for _, name := range []string{"ann", "bob"} {
		n.Command(password, "account", "add", name+"@"+domain, "--password-stdin")
	}
	n.Put("ann", "INBOX", 1, "Subject: Snow forecast\n\nTen centimetres.\n")
	proxy := newFrontProxy(n)
	proxy.assets.Store(strings.NewReplacer(replacements...))

	b := browser.New(t, n)
	b.URL = proxy.URL()
	b.Do("the size of a desk", chromedp.EmulateViewport(1280, 844))
	b.Open("/mail")
	b.LogIn("ann@"+domain, password)
	b.Text("Snow forecast")
	return n, proxy, b
}

func writeToBob(b *browser.Browser) {
	b.T.Helper()
	b.Do("write", chromedp.SetValue("[name=to]", "bob@"+domain), chromedp.SetValue("[name=subject]", "Plan"),
		browser.Click("button[value=send]"))
}

// wantOneMessage checks that ann has sent one message, or that one waits for its time.
func wantOneMessage(n *harness.Node) {
	n.T.Helper()
	n.Wait("exactly one message", func() bool { return n.MailboxSize("ann", "Drafts")+n.MailboxSize("ann", "Sent") == 1 })
}

func TestBrowserCatchesUpBehindAProxy(t *testing.T) {
	t.Parallel()
	n, proxy, b := proxiedBrowser(t)
	n.Stop()
	b.Text("You are offline")
	proxy.awaitRetries()
	n.Start()
	n.Put("ann", "INBOX", 0, "Subject: After the restart\n\n.\n")
	b.Until(`document.querySelector("#mails").textContent.includes("After the restart")`)
	b.Until(noBanner)

	n.Command(password, "account", "password", "ann@"+domain, "--password-stdin") // ends the session
	n.Put("ann", "INBOX", 0, "Subject: Not for this browser\n\n.\n")
	b.Text(notUpToDate + ". Log in")
}

func TestBrowserTabsShareAStream(t *testing.T) {
	t.Parallel()
	n, _, first := proxiedBrowser(t)
	const connections = 6 // that a browser opens to one server
	tabs := []*browser.Browser{first}
	for range connections {
		ctx, closeTab := chromedp.NewContext(first.Tab)
		t.Cleanup(closeTab)
		tab := &browser.Browser{T: t, Tab: ctx, Ctx: ctx, Stop: func() {}, URL: first.URL}
		tab.Do("open a tab", chromedp.Navigate("about:blank"))
		tab.Open("/mail")
		tabs = append(tabs, tab)
	}

	n.Put("ann", "INBOX", 0, "Subject: For all tabs\n\n.\n")
	for _, tab := range tabs {
		tab.Until(`document.querySelector("#mails").textContent.includes("For all tabs")`)
	}

	tabs[connections].Open("/account") // it had the stream
	n.Put("ann", "INBOX", 0, "Subject: For the others\n\n.\n")
	first.Until(`document.querySelector("#mails").textContent.includes("For the others")`)
}

func TestBrowserSendsOnceAfterALostAnswer(t *testing.T) {
	t.Parallel()
	n, proxy, b := proxiedBrowser(t)
	b.Open("/mail/compose")
	b.Do("wait for the editor", chromedp.WaitVisible(".paper"))
	proxy.loseAnswer.Store(true)
	writeToBob(b)
	b.Text("Bad Gateway")

	b.Do("send again", browser.Click("button[value=send]"))
	b.Text(alreadySent)
	wantOneMessage(n)
}

func TestBrowserScriptErrorIsNoLostConnection(t *testing.T) {
	t.Parallel()
	n, _, b := proxiedBrowser(t, "document.title = this.next.title", "missing()")
	b.Open("/mail/compose")
	b.Do("wait for the editor", chromedp.WaitVisible(".paper"))
	writeToBob(b)
	b.Text("Sent in 10 seconds")
	b.Until(`performance.getEntriesByType("navigation")[0].name.includes("did=sent")`)
	deviceAwaits(b, `!localStorage.unsent && !document.body.innerText.includes("connection was lost")`)
	wantOneMessage(n)
}

// newFeatures has what Safari 16 lacks, each with a name that no browser knows.
var newFeatures = []string{"light-dark(", "unknown(", ":popover-open", ":unknown", "checkVisibility", "unknown"}

func TestBrowserWithoutNewFeaturesOffersPasskeys(t *testing.T) {
	t.Parallel()
	_, _, b := proxiedBrowser(t, newFeatures...)
	b.URL = strings.Replace(b.URL, "127.0.0.1", proxiedHost, 1) // a passkey belongs to a name
	b.Open("/account/security")
	b.LogIn("ann@"+domain, password)

	const form = "form[action$='passkey/new'] "
	b.Do("begin", chromedp.SetValue(form+"[name=name]", "My key"), chromedp.SetValue(form+"[name=current]", password),
		chromedp.Submit(form), chromedp.WaitVisible("tv-passkey button"))
}

func TestBrowserWithoutNewFeatures(t *testing.T) {
	t.Parallel()
	n, _, b := proxiedBrowser(t, newFeatures...)
	b.As(browser.Look{Size: "phone", Theme: "dark", Width: 390}, "older-browser")
	b.Until(`getComputedStyle(document.querySelector("header")).backgroundColor === "rgb(255, 255, 255)"`)
	b.Until(`!customElements.get("mail-editor") && !customElements.get("tv-events")`)
	b.Until(`!document.querySelector("#side").checkVisibility()`)
	b.Do("open the folders", browser.Click(`[href="#side"]`), browser.Click(`#side [href^="/mail/compose"]`))
	writeToBob(b)
	b.Text("Sent in 10 seconds")
	wantOneMessage(n)

	deviceAwaits(b, `await caches.match("/offline") && navigator.serviceWorker.controller`)
	b.Open("/mail/compose")
	n.Stop()
	writeToBob(b)
	b.Text("It goes out when you are back online")
	n.Start()
	n.Wait("both messages", func() bool { return n.MailboxSize("ann", "Drafts")+n.MailboxSize("ann", "Sent") == 2 })
}

func TestBrowserThemeKeepsTheOpenMessage(t *testing.T) {
	t.Parallel()
	_, _, b := proxiedBrowser(t)
	b.Follow("Snow forecast")
	b.Do("wait for the message", chromedp.WaitVisible(".thread"))
	b.Turn("change the theme", chromedp.Evaluate[chromedp.Void](`document.querySelector("[name=theme]").click()`))
	b.Until(`!!document.documentElement.dataset.theme && !!document.querySelector(".thread")`)
}

func TestFormThatReachesThreeNodesSendsOnce(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "bob")
	var posts []func(string, url.Values) *url.URL
	for _, n := range c.Nodes {
		post, _ := webmailSession(n)
		posts = append(posts, post)
	}

	const forms = 10
	for i := range forms {
		form := url.Values{"do": {"later:later"}, "to": {"bob@" + domain}, "subject": {"Plan"}, "once": {strconv.Itoa(i)}}
		results := make([]string, len(posts))
		var group sync.WaitGroup
		for at, post := range posts {
			group.Go(func() { results[at] = post("/mail/compose", form).Query().Get("did") })
		}
		group.Wait()

		slices.Sort(results)
		if want := []string{"already-scheduled", "already-scheduled", "scheduled"}; !slices.Equal(results, want) {
			t.Errorf("got %q, want %q", results, want)
		}
	}

	c.Settle()
	if got := c.Leader().MailboxSize("ann", "Drafts"); got != forms {
		t.Errorf("got %d waiting messages, want %d", got, forms)
	}
}
