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
	login := f.get(303, "https://ann.example.org"+loginPath)
	back, err := f.server.Handoff(request("GET", login.Header().Get("Location"), ""), storage.WebSession{Account: f.ann.ID})
	f.Must(err)
	f.get(403, "https://bob.example.org"+back.RequestURI(), login.cookie())
	f.get(303, "https:"+back.String(), login.cookie())
}
