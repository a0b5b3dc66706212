package apps

import (
	"net/url"
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteAnnouncesDroppedLogin(t *testing.T) {
	t.Parallel()
	const (
		rate  = "[[rule]]\nrate = '50/s'"
		wider = "production: access is wider: no rule or role restricts any path now"
		page  = harness.SiteWebmail + "/sites/club"
	)
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "minutes"})
	file := harness.SiteFiles{"rate.toml": rate}.Folder(t) + "/rate.toml"
	stranger := harness.NewSiteVisitor(n)
	admin := harness.NewSiteVisitor(n).LogIn("admin")

	for _, drop := range []func(){
		func() {
			checkSays(t, n.Plain("site", "configure", "club", "--rules", file, "--keep-closed=false", "--json"), wider)
		},
		func() { checkSays(t, n.Plain("site", "set", "club", "--allow", "", "--json"), wider) },
		func() {
			form := "do=configure&rules=" + url.QueryEscape(rate)
			admin.Post(page+"/settings", form).Is(409, "no rule or role restricts any path now")
			stranger.Get("/").Is(401)
			admin.Post(page+"/settings", form+"&opening=open").Is(200, wider)
		},
	} {
		siteRules(n, "[[rule]]\nallow = ['accounts']")
		stranger.Get("/").Is(401)
		admin.Get(page).Is(200, "Login required")

		drop()
		stranger.Get("/").Is(200, "minutes")
		admin.Get(page).Is(200).Lacks("Login required")
	}
	checkSays(t, n.Plain("site", "log", "club"), "no rule or role restricts any path now")
}
