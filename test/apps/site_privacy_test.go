package apps

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteLearnsAnAddressByConsentOnly(t *testing.T) {
	t.Parallel()
	v := harness.NewSiteVisitor(harness.NewSiteNode(t)).LogIn("admin")
	handoff := v.Get("/.trivet/login").Is(303).Header.Get("Location")
	v.Get(handoff).Is(200, "will see your name").Has("Refresh", "").Lacks("ticket")
	v.Post(handoff, "", "Sec-Fetch-Site: same-site").Is(403)
	v.Post(handoff, "", "Sec-Fetch-Site: same-origin").Is(200, "ticket")
}

func TestSiteGetsNoPasswordOfAnAccount(t *testing.T) {
	t.Parallel()
	u, n := harness.NewSiteUpstream(t, "a"), harness.NewSiteNode(t)
	v, ours, theirs := harness.NewSiteVisitor(n), harness.SiteBasic("Admin", password), harness.SiteBasic("guest", "own")
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": `export default {
		fetch: request => new Response(request.headers.get('authorization')) }`})
	v.Get("/", ours).Is(200).Lacks("Basic")
	v.Get("/", theirs).Is(200, "Basic")
	appLogs(n, "club", "was not passed on")
	siteRules(n, "rule = [{proxy = [%q]}]", u.URL)
	v.Get("/", ours).Is(200, "Basic") // the only login here is the upstream's
	siteRules(n, "rule = [{path = '/in', allow = ['accounts']}, {proxy = [%q]}]", u.URL)
	v.Get("/", ours).Is(200).Lacks("Basic")
	v.Get("/", theirs).Is(200, "Basic")
	v.Get(v.LogIn("admin").Ticket("/in"))
	v.Get("/in", ours).Is(200).Lacks("Basic")
}

func TestSiteConfinesCookiesOfAnUpgrade(t *testing.T) {
	t.Parallel()
	u := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
			"Server: inner\r\nSet-Cookie: a=b; Domain="+domain+"\r\n\r\n")
	}))
	defer u.Close()
	n := harness.NewSiteNode(t)
	siteRules(n, "rule = [{proxy = [%q], set-response = {Server = ''}}]", u.URL)
	harness.NewSiteVisitor(n).Get("http://"+harness.SiteHost, "Connection: Upgrade", "Upgrade: websocket").
		Is(101).Has("Set-Cookie", "a=b").Has("Server", "")
}
