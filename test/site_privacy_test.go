package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestSiteLearnsAnAddressByConsentOnly(t *testing.T) {
	t.Parallel()
	v := newSiteVisitor(newSiteNode(t)).logIn("admin")
	handoff := v.get("/.trivet/login").is(303).Header.Get("Location")
	v.get(handoff).is(200, "will see your name").has("Refresh", "").lacks("ticket")
	v.post(handoff, "", "Sec-Fetch-Site: same-site").is(403)
	v.post(handoff, "", "Sec-Fetch-Site: same-origin").is(200, "ticket")
}

func TestSiteGetsNoPasswordOfAnAccount(t *testing.T) {
	t.Parallel()
	u, n := newSiteUpstream(t, "a"), newSiteNode(t)
	v, ours, theirs := newSiteVisitor(n), siteBasic("Admin", password), siteBasic("guest", "own")
	siteDeploy(n, siteFiles{"app.ts": `export default {
		fetch: request => new Response(request.headers.get('authorization')) }`})
	v.get("/", ours).is(200).lacks("Basic")
	v.get("/", theirs).is(200, "Basic")
	appLogs(n, "club", "was not passed on")
	siteRules(n, "rule = [{proxy = [%q]}]", u.URL)
	v.get("/", ours).is(200, "Basic") // the only login here is the upstream's
	siteRules(n, "rule = [{path = '/in', allow = ['accounts']}, {proxy = [%q]}]", u.URL)
	v.get("/", ours).is(200).lacks("Basic")
	v.get("/", theirs).is(200, "Basic")
	v.get(v.logIn("admin").ticket("/in"))
	v.get("/in", ours).is(200).lacks("Basic")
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
	n := newSiteNode(t)
	siteRules(n, "rule = [{proxy = [%q], set-response = {Server = ''}}]", u.URL)
	newSiteVisitor(n).get("http://"+siteHost, "Connection: Upgrade", "Upgrade: websocket").
		is(101).has("Set-Cookie", "a=b").has("Server", "")
}
