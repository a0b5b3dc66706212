package test

import (
	"archive/zip"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func (files siteFiles) zipped() string {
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
	inner, n := newSiteUpstream(t, "inner"), newSiteNode(t)
	n.command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.command("", "site", "add", "other", "--host", "other.example")
	ann, page := newSiteVisitor(n).logIn("ann"), siteWebmail+"/sites/club"
	upload, kind := siteUpload("to", "production", "a.zip", siteFiles{"index.html": "one"}.zipped())
	ann.get(page).is(404)
	ann.post(siteWebmail+"/sites", "do=add&name=mine&hosts=mine.example").is(403)
	n.command("", "site", "grant", "club", "ann@"+domain, "viewer")
	ann.get(siteWebmail+"/sites").is(200, siteHost).lacks("other.example")
	ann.post(page, upload, kind).is(403)
	n.command("", "site", "grant", "club", "ann@"+domain, "deployer")
	ann.post(page, upload, kind).is(303)
	ann.post(page+"/settings", "do=token.add&label=ci").is(403)
	ann.post(page+"/settings", "do=grant&role=owner&account=ann@"+domain).is(403)
	n.command("", "site", "grant", "club", "ann@"+domain, "owner")
	for _, form := range []string{"configure&rules=", "configure&hosts=a.example",
		"remove&name=club"} {
		ann.post(page+"/settings", "do="+form).is(403)
	}

	bearer := "Authorization: Bearer " + regexp.MustCompile(`trivet_site_\w+`).
		FindString(ann.post(page+"/settings", "do=token.add&label=ci").is(200).text)
	ci, two := newSiteVisitor(n), siteFiles{"dist/index.html": "two"}
	call := func(path string, files siteFiles) siteAnswer {
		return ci.post(siteWebmail+"/api/sites/"+path, files.zipped(), bearer)
	}
	call("club/deploy?to=staging", two).is(200, `"deployment":2`)
	call("club/deploy?env=staging", two).is(400)
	call("club/deploy", siteFiles{"index.html": "bad", "../up": ""}).is(400, "../up")
	call("club/deploy", siteFiles{"_redirects": "/* " + inner.URL + " 200"}).is(400, "private")
	call("club/deploy", siteFiles{"site.toml": "[[rule]]\nproxy = ['" + inner.URL + "']"}).
		is(400, "private")
	call("club/remove", nil).is(400)
	call("other/deploy", two).is(401)
	ci.get("/").is(200, "one")
	call("club/promote", nil).is(200)
	ci.get("/").is(200, "two")
	call("club/rollback", nil).is(200, `"deployment":1`)
	ann.get(page).is(200, "by token ci", "2 in the last 24 hours")
	siteRules(n, "rule = [{path = '/inner', proxy = [%q], set-request = {Key = 'k3y'}}]", inner.URL)
	call("club/deploy", siteFiles{"site.toml": "[[rule]]\nset-request = {X-Trivet-User = 'boss'}"}).
		is(200)
	ci.get("/inner").is(200, "k3y").lacks("boss")
	ann.get(page + "/settings").is(200).lacks("k3y")
	n.command("", "site", "grant", "club", "ann@"+domain, "--revoke")
	call("club/deploy", two).is(401)

	siteDeploy(n, siteFiles{"_redirects": "/api/* " + inner.URL + "/v2/:splat 200"})
	ci.get("/api/a?b").is(200, inner.Listener.Addr().String()+"/v2/a?b")
}

// Browsers take the names below localhost for this machine.
func TestSiteInBrowser(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	n.command("", "site", "configure", "club", "--host", "club.localhost")
	siteDeploy(n, siteFiles{"index.html": "<main>A draft</main>"}, "--to", "staging")
	b, webmail := newBrowser(t, n), "localhost:"+port(n.at("http"))
	b.url = "http://staging.club." + webmail
	b.open("/")
	b.logIn("admin@"+domain, password)
	b.text("will see your name")
	b.do("consent", chromedp.Click("main button.primary"))
	b.text("A draft")

	b.url = "http://" + webmail
	b.open("/sites/club")
	file := siteFiles{"site.zip": siteWithForm.zipped()}.folder(t) + "/site.zip"
	b.do("deploy", chromedp.SetUploadFiles("[name=zip]", []string{file}),
		chromedp.Click("main button.primary"))
	b.text("Deployment 2 since")
	newSiteVisitor(n).get("https://club.localhost/").is(200, "<form")

	b.open("/sites/_server")
	b.do("save two cards at once", chromedp.SetValue("[name=proxies]", "192.0.2.7"),
		chromedp.SetValue("[name=days]", "3"), chromedp.Click(".savebar .primary"))
	b.until(`document.querySelector("[name=proxies]").defaultValue.includes("192.0.2.7") &&
		document.querySelector("[name=days]").defaultValue === "3"`)
}

// siteCertificate makes one for a name, and returns its file and that of its key.
func siteCertificate(t *testing.T, name string) (cert, key string) {
	dir := t.TempDir()
	cert, key = dir+"/cert.pem", dir+"/key.pem"
	if out, err := tool(t, "", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
		"ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN="+name,
		"-addext", "subjectAltName=DNS:"+name, "-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cert, key
}

func TestSiteCertificateAndDoctor(t *testing.T) {
	t.Parallel()
	z := newZone(t, "mail."+domain+". A 127.0.0.1", siteHost+". A 127.0.0.1",
		domain+". A 127.0.0.9")
	cert, key := siteCertificate(t, "post.example")
	n := newSiteNode(t, "--resolver", z.address, "--tls-cert", cert, "--tls-key", key)
	a := newAuthority(t, z, n.at("http"), n.at("https"))
	a.agree(n, "http-01")
	n.wait("certified for the site", func() bool { return a.shows(t, n.at("https"), siteHost) })
	for _, webmail := range []string{"https://post.example", siteWebmail} {
		shown := newSiteVisitor(n).get(webmail + "/login").is(200).TLS.PeerCertificates[0]
		if shown.Subject.CommonName != "post.example" {
			t.Errorf("%s shows the certificate of %v", webmail, shown.DNSNames)
		}
	}
	kept, lost := t.TempDir(), t.TempDir()
	siteRules(n, `rule = [{proxy = ['http://%[1]s']}, {proxy = ['fastcgi://%[1]s'], root = %[2]q},
		{proxy = ['fastcgi://%[1]s'], root = %[3]q}]`, free(t), kept, lost)
	os.Remove(lost)
	out, _ := n.try("", "doctor", "--no-blocklists", "--ntp", free(t), "--reach", n.at("smtp"))
	for _, finding := range strings.Fields(`here elsewhere covered uncovered start sandbox
		backed-up root-apart copy-root`) {
		if !strings.Contains(string(out), "sites.finding-"+finding) {
			t.Errorf("no finding %s in %.300s", finding, out)
		}
	}
}

func TestSiteBackup(t *testing.T) {
	t.Parallel()
	n, store := newSiteNode(t), t.TempDir()
	siteDeploy(n, siteWithForm)
	newSiteVisitor(n).post("/contact", "name=Ann").is(303)
	siteDeploy(n, siteFiles{"index.html": "two"})
	n.backUp(store)
	n.stop()
	n.data = t.TempDir()
	n.command("", "restore", store, "--listen", n.listenFlag())
	n.start()
	defer n.stop()
	v := newSiteVisitor(n)
	v.get("/").is(200, "two")
	n.command("", "site", "rollback", "club")
	v.get("/").is(200, "<form")
	siteQuery(n, "SELECT name FROM contact", "Ann")
}
