package hosting

import (
	"testing"

	"trivet/storage"
)

func TestRedirectsForAnotherName(t *testing.T) {
	f := newFixture(t, files{"index.html": "home", "shop/a.html": "a", "_redirects": `/old/* /new/:splat
		https://example.org/x/* https://www.example.org/shop/:splat 301!
		http://example.org/x/* https://www.example.org/plain/:splat 302
		https://example.org/a /shop/a.html 200`})
	f.get(301, www+"/old/AC%2FDC").hasField("Location", "/new/AC%2FDC")
	f.get(301, "https://example.org/x/a").hasField("Location", www+"/shop/a")
	f.get(302, "http://example.org/x/a").hasField("Location", www+"/plain/a")
	f.get(308, "https://example.org/other").hasField("Location", www+"/other")
	f.get(404, www+"/x/a")
	f.get(200, "https://example.org/a").hasBody("a")
	f.setRules("[[rule]]\npath = '/shop/*'\nallow = ['accounts']")
	f.get(401, "https://example.org/a")
}

func TestWildcard(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	f.server.cfg.IsNode = func(host string) bool { return f.OwnsName(t.Context(), host) }
	f.Must(f.Sites.Configure(t.Context(),
		storage.SiteChange{Site: f.site, Environment: storage.Production, Hosts: []string{"*.example.org"}}))
	f.Must(f.Sites.Create(t.Context(), "other", []string{"other.example.org"}, ""))
	f.get(200, "https://Ann.example.org/").hasBody("home")
	f.get(308, "http://ann.example.org/").hasField("Location", "https://ann.example.org/")
	f.get(404, "https://other.example.org/")
	for _, label := range []string{"", "a.b.", "*.", "far/x.", "mail.", "mta-sts.", "node."} {
		if f.server.IsSite(t.Context(), label+"example.org") {
			t.Errorf("the wildcard covers %sexample.org", label)
		}
	}
}

func TestLoginUnderAWildcardNeedsAListedName(t *testing.T) {
	f := newFixture(t, annOnly)
	f.Must(f.Sites.Configure(t.Context(), storage.SiteChange{Site: f.site,
		Environment: storage.Production, Hosts: []string{"*.example.org", "www.example.org"}}))
	list := func(names string) { f.Must(f.Sites.SetSetting(t.Context(), SettingLoginNames, names)) }
	checkRefused := func(host string) {
		t.Helper()
		handoff := request("GET", HandoffPath+"?nonce=1&host="+host, "")
		if back, _ := f.server.Handoff(handoff, storage.WebSession{Account: f.ann.ID}); back != nil {
			t.Errorf("%s gets a ticket", host)
		}
		f.get(403, "https://"+host+"/", "Accept: text/html")
		f.get(403, "https://"+host+loginPath)
	}
	logIn := func(page string) (cookie string) {
		t.Helper()
		back, nonce, _ := f.consent(f.ann, page)
		cookie = f.get(303, back, nonce).cookie()
		f.get(200, page, cookie)
		return cookie
	}
	logIn(www + "/")
	checkRefused("ann.example.org")

	list("ann.example.org")
	cookie := logIn("https://ann.example.org/")
	checkRefused("bob.example.org")

	list("*.example.org")
	logIn("https://bob.example.org/")
	f.get(401, "https://bob.example.org/", cookie)

	list("")
	f.get(401, "https://ann.example.org/", cookie)
}
