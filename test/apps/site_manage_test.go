package apps

import (
	"archive/zip"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func zipped(files harness.SiteFiles) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for name, content := range files {
		w, _ := z.Create(name)
		fmt.Fprint(w, content)
	}
	z.Close()
	return b.String()
}

func TestSiteRolesAndTokens(t *testing.T) {
	t.Parallel()
	inner, n := harness.NewSiteUpstream(t, "inner"), harness.NewSiteNode(t)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.Command("", "site", "add", "other", "--host", "other.example")
	ann, page := harness.NewSiteVisitor(n).LogIn("ann"), harness.SiteWebmail+"/sites/club"
	upload, kind := harness.SiteUpload("to", "production", "a.zip", zipped(harness.SiteFiles{"index.html": "one"}))
	ann.Get(page).Is(404)
	ann.Post(harness.SiteWebmail+"/sites", "do=add&name=mine&hosts=mine.example").Is(403)
	n.Command("", "site", "grant", "club", "ann@"+domain, "viewer")
	ann.Get(harness.SiteWebmail+"/sites").Is(200, harness.SiteHost).Lacks("other.example")
	ann.Post(page, upload, kind).Is(403)
	n.Command("", "site", "grant", "club", "ann@"+domain, "deployer")
	ann.Post(page, upload, kind).Is(303)
	ann.Post(page+"/settings", "do=token.add&label=ci").Is(403)
	ann.Post(page+"/settings", "do=level&level=10").Is(403)
	ann.Post(page+"/settings", "do=grant&role=owner&account=ann@"+domain).Is(403)
	n.Command("", "site", "grant", "club", "ann@"+domain, "owner")
	for _, form := range []string{"configure&rules=", "configure&hosts=a.example",
		"remove&name=club"} {
		ann.Post(page+"/settings", "do="+form).Is(403)
	}
	ann.Post(page+"/settings", "do=level&level=10").Is(303)
	ann.Get(page+"/settings").Is(200, `aria-labelledby="level" value="10"`)

	bearer := "Authorization: Bearer " + regexp.MustCompile(`trivet_site_\w+`).
		FindString(ann.Post(page+"/settings", "do=token.add&label=ci").Is(200).Text)
	ci, two := harness.NewSiteVisitor(n), harness.SiteFiles{"dist/index.html": "two"}
	call := func(path string, files harness.SiteFiles) harness.SiteAnswer {
		return ci.Post(harness.SiteWebmail+"/api/sites/"+path, zipped(files), bearer)
	}
	call("club/deploy?to=staging", two).Is(200, `"deployment":2`)
	call("club/deploy?env=staging", two).Is(400)
	call("club/deploy", harness.SiteFiles{"index.html": "bad", "../up": ""}).Is(400, "../up")
	call("club/deploy", harness.SiteFiles{"_redirects": "/* " + inner.URL + " 200"}).Is(400, "private")
	call("club/deploy", harness.SiteFiles{"site.toml": "[[rule]]\nproxy = ['" + inner.URL + "']"}).
		Is(400, "private")
	call("club/remove", nil).Is(400)
	call("other/deploy", two).Is(401)
	ci.Get("/").Is(200, "one")
	call("club/promote", nil).Is(200)
	ci.Get("/").Is(200, "two")
	call("club/rollback", nil).Is(200, `"deployment":1`)
	ann.Get(page).Is(200, "by token ci", "2 in the last 24 hours")
	siteRules(n, "rule = [{path = '/inner', proxy = [%q], set-request = {Key = 'k3y'}}]", inner.URL)
	call("club/deploy", harness.SiteFiles{"site.toml": "[[rule]]\nset-request = {X-Trivet-User = 'boss'}"}).
		Is(200)
	ci.Get("/inner").Is(200, "k3y").Lacks("boss")
	ann.Get(page + "/settings").Is(200).Lacks("k3y")
	n.Command("", "site", "grant", "club", "ann@"+domain, "--revoke")
	call("club/deploy", two).Is(401)

	harness.SiteDeploy(n, harness.SiteFiles{"_redirects": "/api/* " + inner.URL + "/v2/:splat 200"})
	ci.Get("/api/a?b").Is(200, inner.Listener.Addr().String()+"/v2/a?b")
}

// Browsers take the names below localhost for this machine.
func TestSiteInBrowser(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	n.Command("", "site", "configure", "club", "--host", "club.localhost")
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "<main>A draft</main>"}, "--to", "staging")
	b, webmail := browser.New(t, n), "localhost:"+harness.Port(n.At("http"))
	b.URL = "http://staging.club." + webmail
	b.Open("/")
	b.LogIn("admin@"+domain, password)
	b.Text("will see your name")
	b.Do("consent", browser.Click("main button.primary"))
	b.Text("A draft")

	b.URL = "http://" + webmail
	b.Open("/sites/club")
	file := harness.SiteFiles{"site.zip": zipped(siteWithForm)}.Folder(t) + "/site.zip"
	b.Do("deploy", chromedp.SetUploadFiles("[name=zip]", []string{file}),
		browser.Click("main button.primary"))
	b.Text("Deployment 2 since")
	harness.NewSiteVisitor(n).Get("https://club.localhost/").Is(200, "<form")

	b.Open("/sites/_server")
	b.Do("save two cards at once", chromedp.SetValue("[name=proxies]", "192.0.2.7"),
		chromedp.SetValue("[name=days]", "3"), browser.Click(".savebar .primary"))
	b.Until(`document.querySelector("[name=proxies]").defaultValue.includes("192.0.2.7") &&
		document.querySelector("[name=days]").defaultValue === "3"`)
}

func TestSiteCertificateAndDoctor(t *testing.T) {
	t.Parallel()
	z := harness.NewZone(t, "mail."+domain+". A 127.0.0.1", harness.SiteHost+". A 127.0.0.1",
		domain+". A 127.0.0.9")
	cert, key := harness.SiteCertificate(t, "post.example")
	n := harness.NewSiteNode(t, "--resolver", z.Address, "--tls-cert", cert, "--tls-key", key)
	a := harness.NewAuthority(t, z, n.At("http"), n.At("https"))
	a.Agree(n, "http-01")
	n.Wait("certified for the site", func() bool { return a.Shows(t, n.At("https"), harness.SiteHost) })
	for _, webmail := range []string{"https://post.example", harness.SiteWebmail} {
		shown := harness.NewSiteVisitor(n).Get(webmail + "/login").Is(200).TLS.PeerCertificates[0]
		if shown.Subject.CommonName != "post.example" {
			t.Errorf("%s shows the certificate of %v", webmail, shown.DNSNames)
		}
	}
	kept, lost := t.TempDir(), t.TempDir()
	siteRules(n, `rule = [{proxy = ['http://%[1]s']}, {proxy = ['fastcgi://%[1]s'], root = %[2]q},
		{proxy = ['fastcgi://%[1]s'], root = %[3]q}]`, freeport.Addr(t), kept, lost)
	os.Remove(lost)
	out, _ := n.Try("", "doctor", "--no-blocklists", "--ntp", freeport.Addr(t), "--reach", n.At("smtp"))
	for _, finding := range strings.Fields(`here elsewhere covered uncovered start sandbox
		backed-up root-apart copy-root`) {
		if !strings.Contains(string(out), "sites.finding-"+finding) {
			t.Errorf("no finding %s in %.300s", finding, out)
		}
	}
}

func TestSiteBackup(t *testing.T) {
	t.Parallel()
	n, store := harness.NewSiteNode(t), t.TempDir()
	harness.SiteDeploy(n, siteWithForm)
	harness.NewSiteVisitor(n).Post("/contact", "name=Ann").Is(303)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "two"})
	n.BackUp(store)
	n.Stop()
	n.Data = t.TempDir()
	n.Command("", "restore", store, "--listen", n.ListenFlag())
	n.Start()
	defer n.Stop()
	v := harness.NewSiteVisitor(n)
	v.Get("/").Is(200, "two")
	n.Command("", "site", "rollback", "club")
	v.Get("/").Is(200, "<form")
	harness.SiteQuery(n, "SELECT name FROM contact", "Ann")
}
