package web

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// stage is a page that no address leads to: something has to be done for it.
type stage struct {
	name string // as testdata/pages.txt has it
	do   func(b *browser.Browser)
}

// stages are in the order in which one leads to the next.
func stages() []stage {
	secret := ""
	begin := func(b *browser.Browser, what string) {
		b.Open("/account/security")
		form := "form[action$='" + what + "/new'] "
		b.Do("begin", chromedp.SetValue(form+"[name=current]", password), browser.Click(form+"button"), chromedp.WaitVisible("form[action$='security/"+what+"']"))
	}
	return []stage{
		{"@passkey", func(b *browser.Browser) { begin(b, "passkey") }},
		{"@totp", func(b *browser.Browser) {
			begin(b, "totp")
			secret = strings.ReplaceAll(b.TextOf("#totp-secret"), " ", "")
		}},
		{"@codes", func(b *browser.Browser) {
			b.Do("the first code", chromedp.SetValue("[name=code]", harness.TOTPCode(b.T, secret, 0)), browser.Click("main button.primary"), chromedp.WaitVisible(".codes"))
		}},
		{"@login", func(b *browser.Browser) {
			b.Open("/account")
			b.LogOut()
		}},
		{"@login-wrong", func(b *browser.Browser) {
			b.LogIn("admin@"+domain, "wrong")
			b.Do("is told", chromedp.WaitVisible(".fail"))
		}},
		{"@second", func(b *browser.Browser) {
			b.LogIn("admin@"+domain, password)
			b.Do("is asked", chromedp.WaitVisible("[name=code]"))
		}},
	}
}

// listedPages are the addresses of testdata/pages.txt. What has to be done for the others is in stages.
func listedPages(t *testing.T, fill *strings.Replacer) (addresses []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/pages.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(fill.Replace(line))
		if len(fields) < 2 || fields[0] == "#" || fields[1] == "-" {
			continue
		}
		for _, at := range fields[1:] {
			if at[0] != '@' {
				addresses = append(addresses, at)
			} else if !slices.ContainsFunc(stages(), func(s stage) bool { return s.name == at }) {
				t.Errorf("testdata/pages.txt has %s, which stages lack", at)
			}
		}
	}
	return addresses
}

// No page has a serious finding of axe-core, in light or dark, on a desk or a phone.
// All fit a phone. They are shown in German, whose words are longer.
func TestBrowserPages(t *testing.T) {
	t.Parallel()
	script := browser.Checker(t)
	w := harness.NewWorld(t)
	w.Address("elsewhere.example")
	w.Record(`_dmarc.elsewhere.example. 60 IN TXT "v=DMARC1; p=reject"`)
	n, begin := firstRun(t, "--resolver", w.DNS)
	n.Command(password, "account", "add", "eve@"+domain, "--password-stdin")
	n.Command("", "group", "add", "team@"+domain, "eve@"+domain)
	n.Put("admin", "INBOX", 6, harness.Correspondence("admin@"+domain)...)
	n.MakeShop()
	n.Command("", "site", "add", "club", "--host", harness.SiteHost)
	for _, gone := range [][]string{{"account", "gone@" + domain}, {"domain", "gone.example"},
		{"site", "gone", "--host", "www.gone.example"}} {
		n.Command("", append([]string{gone[0], "add"}, gone[1:]...)...)
		n.Command("", gone[0], "remove", gone[1])
	}
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "Welcome"})
	trace := harness.AppWithErrors(n)
	dmarc, tls := n.Reported()
	b := browser.New(t, n)
	_, port, _ := strings.Cut(n.At("http"), ":")
	b.URL = "http://localhost:" + port // a passkey is of a name
	b.Open("/mail")
	b.LogIn("admin@"+domain, password)
	b.Follow("Snow forecast")
	b.Until(`location.pathname.split("/").length > 4`) // the list has the first words of it too
	where, err := chromedp.Run(b.Ctx, chromedp.Location())
	where, _, _ = strings.Cut(where, "?")
	message := strings.Split(where, "/")
	if err != nil || len(message) < 7 {
		t.Fatalf("the message is at %s, %v", where, err)
	}
	token := begin[strings.LastIndexByte(begin, '/')+1:]
	name := func(address string) string {
		short := strings.ToLower(strings.NewReplacer(token, "token", trace, "id", message[5], "box",
			"@"+domain, "", domain, "domain", "/"+dmarc, "/report", "/"+tls, "/report").Replace(address))
		return strings.Trim(regexp.MustCompile("[^a-z0-9]+").ReplaceAllString(short, "-"), "-")
	}
	addresses := listedPages(t, strings.NewReplacer("{domain}", domain, "{box}", message[5], "{uid}", message[6], "{token}", token, "{trace}", trace, "{dmarc}", dmarc, "{tls}", tls))
	chosen := regexp.MustCompile(os.Getenv("TRIVET_PAGES"))
	addresses = slices.DeleteFunc(addresses, func(a string) bool { return !chosen.MatchString(a) })
	if only := strings.Fields(os.Getenv("TRIVET_LANGUAGES")); len(only) > 0 {
		for _, language := range only {
			fitsIn(b, language, addresses, name)
		}
		return
	}
	speak(b, "de")
	seen := map[string]bool{}
	for _, at := range addresses {
		b.Open(at)
		b.Until(`document.documentElement.lang === "de"`)
		// The pages of a section share their frame and colours, so one is checked in all looks.
		var more []browser.Look
		if section, _, _ := strings.Cut(name(at), "-"); !seen[section] {
			seen[section] = true
			more = browser.OtherLooks
		}
		b.Accessible(script, name(at), more...)
	}
	fitsIn(b, "ar", []string{"/mail/b/" + message[5] + "/5", "/calendar", "/admin"}, name)
	speak(b, "en")
	for _, s := range stages() {
		s.do(b)
		b.Accessible(script, s.name[1:])
	}
}

// fitsIn shows pages in a language, on a desk and on a phone.
func fitsIn(b *browser.Browser, language string, addresses []string, name func(string) string) {
	b.T.Helper()
	speak(b, language)
	for _, at := range addresses {
		b.Open(at)
		b.Until(`document.documentElement.lang === "` + language + `"`)
		b.Shots(language + "-" + name(at))
	}
}

// speak has the browser ask for a language.
func speak(b *browser.Browser, language string) {
	b.T.Helper()
	if _, err := chromedp.Call(b.Ctx, cdpnetwork.Enable, cdpnetwork.EnableParams{}); err != nil {
		b.T.Fatal(err)
	}
	if _, err := chromedp.Call(b.Ctx, cdpnetwork.SetExtraHTTPHeaders, cdpnetwork.SetExtraHTTPHeadersParams{Headers: cdpnetwork.Headers{"Accept-Language": language}}); err != nil {
		b.T.Fatal(err)
	}
}
