package web

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// The official TypeScript client knows only the URL of a load balancer.
func TestAssistantAcrossFailover(t *testing.T) {
	t.Parallel()
	modules := harness.NPMPackage(t, "@modelcontextprotocol/sdk@1.32.3")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Users: true})
	n := harness.Office{Node: c.Leader()}
	fillShop(n)

	var serving atomic.Value
	serving.Store(n.At("http"))
	balancer := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = serving.Load().(string)
	}})
	t.Cleanup(balancer.Close)
	n.Run("assistant on --issuer " + balancer.URL)

	b := browser.New(t, n.Node)
	b.URL = balancer.URL
	program := need.CommandContext(t.Context(), t, "node", "testdata/mcp_client.mjs", modules, balancer.URL+"/mcp")
	program.Stderr = os.Stderr
	in, err := program.StdinPipe()
	n.Must(err)
	out, err := program.StdoutPipe()
	n.Must(err)
	n.Must(program.Start())

	lines := bufio.NewReader(out)
	next := func() string {
		line, err := lines.ReadString('\n')
		n.Must(err)
		return strings.ReplaceAll(strings.TrimSpace(line), balancer.URL, "")
	}
	ask := func() string {
		fmt.Fprintln(in)
		return n.Has(next(), `"rows":[["Pat","pat@example.net"]]`, "Where is my stool?")
	}

	connectInBrowser(b, next())
	ask()

	n.Kill()
	serving.Store(c.Leader().At("http"))
	var answer struct{ Links []string }
	n.Must(json.Unmarshal([]byte(ask()), &answer))
	in.Close()
	n.Must(program.Wait())

	for i, want := range []string{"pat@example.net", "My order", "Where is my stool?"} {
		b.Open(answer.Links[i])
		b.Text(want)
	}
	b.Open("/account/assistants")
	b.Text("Recent calls (10)")
	b.Do("open the calls", browser.Click("main .more summary"))
	b.Accessible(browser.Checker(t), "assistants-connected")
}

// fillShop adds four customers. Only Pat has an open order and has written lately.
func fillShop(n harness.Office) {
	n.Run("database add shop --dialect postgresql")
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TABLE customer (id int PRIMARY KEY, name text, email text);
		CREATE TABLE orders (customer int REFERENCES customer, state text);
		INSERT INTO customer VALUES (1, 'Pat', 'pat@example.net'), (2, 'Kim', 'kim@example.net'),
			(3, 'Lee', 'lee@example.net'), (4, 'Max', 'max@example.net');
		INSERT INTO orders VALUES (1, 'open'), (2, 'paid'), (3, 'open'), (4, 'open')`)

	inbox := n.RawIMAP("admin")
	for name, where := range map[string]string{"Pat": "INBOX", "Kim": "INBOX", "Lee": `INBOX "01-May-2020 09:00:00 +0000"`} {
		inbox.Append(where, "From: "+name+"@example.net\nSubject: My order\n\nWhere is my stool?\n")
	}
}

func connectInBrowser(b *browser.Browser, page string) {
	b.Open(page)
	b.Turn("log in", chromedp.SetValue("[name=address]", "admin@"+domain), chromedp.SetValue("[name=password]", password),
		browser.Click("main button.primary"))
	b.Text("provider sees everything")
	b.Accessible(browser.Checker(b.T), "assistant-consent")

	b.Do("allow", browser.Click("[name=mail]"), browser.Click("[name=database]"), browser.Click("[value=allow]"))
	b.Until(`document.body?.innerText == "back in the program"`)
}

// consent posts the consent form with a choice.
func consent(app harness.OAuthApp, request, choice string) string {
	account := harness.ConsentAccount.FindStringSubmatch(app.Has(app.Get(request), "Connect this assistant?"))
	if account == nil {
		app.T.FailNow()
	}
	return app.Post(request, "answer=allow&account="+account[1]+"&"+choice)
}

// connectToMail returns the tokens of an assistant that may read mail.
func connectToMail(app harness.OAuthApp, request string) (access, refresh string) {
	back, err := url.Parse(strings.Fields(consent(app, request, "mail=on"))[3])
	app.Must(err)
	return app.Tokens(app.Has(app.Redeem(back.Query().Get("code"), harness.OauthVerifier), `"scope":"mcp"`, "!id_token"))
}

func TestAssistantCredentials(t *testing.T) {
	t.Parallel()
	const ann, page = harness.OAuthAnn, "/account/assistants"
	n := newOAuthNode(t)
	shop := n.Value(n.Run("database add --dialect auto shop --owner bob@b.example"), "id")
	native := n.OAuthApp(ann, "")
	hosted := native
	hosted.Redirect = "https://helper.example/back"
	register := func(app harness.OAuthApp) string {
		return app.Bearing("", "/oauth/register", `{"client_name":"Helper","redirect_uris":["`+app.Redirect+`"]}`)
	}

	// It is off until an administrator allows it.
	n.Has(n.ListByMCP(""), "404 ", "trivet assistant on")
	n.Has(register(hosted), "invalid_redirect_uri")
	n.Refuses("assistant add "+ann+" script --mail", "assistants are off")
	n.Has(native.Post(page+"/allow", "do=assistant.on"), "403 ")
	n.Has(n.Visitor("admin@"+domain).Post(page+"/allow", "do=assistant.on"), n.URL("/mcp"))
	n.Run("sso client list", "!_assistant")

	// A hosted client gets only mcp, and no redirect without a click.
	hosted.ID = n.Value(register(hosted), "client_id")
	n.Has(hosted.Get(hosted.Request("mail")), "400 ", "invalid_scope")
	n.Has(hosted.Get(hosted.Request("mcp", "prompt", "none")), "400 ", "consent_required")
	for _, resource := range []string{"https://other.example/mcp", n.URL("/jmap")} {
		n.Has(hosted.Get(hosted.Request("mcp", "resource", resource)), "400 ", "invalid_target")
	}
	n.Has(hosted.Post(hosted.Request("mcp"), "answer=deny"), "303 ", "access_denied")
	n.Has(consent(hosted, hosted.Request("mcp mcp:mail"), ""), "400 ", "Choose your mail", "<bdi>helper.example<")
	n.Has(consent(hosted, hosted.Request("mcp"), "mail=on&database="+shop), "400 ", "!Database shop")
	_, refresh := connectToMail(hosted, hosted.Request("mcp openid mail"))
	n.Has(hosted.Refresh(refresh+"&resource="+n.URL("/jmap")), "invalid_target")
	access, refresh := hosted.Tokens(hosted.Refresh(refresh + "&scope=mail"))

	// An assistant's tokens open only /mcp.
	native.ID = n.Value(register(native), "client_id")
	local, _ := connectToMail(native, native.Request("mail", "resource", n.URL("/mcp")))
	made := regexp.MustCompile(`trivet_mcp_\w+`).FindString(native.Post(page, "name=script&mail=on"))
	for _, token := range []string{access, local, made} {
		n.Has(n.ListByMCP(token), "200 OK", `"name":"mail"`)
		n.Has(native.Bearing(token, "/api/v1/sql", `{"database":"mail","sql":"SELECT 1"}`), "401 ")
		n.Has(native.Refresh(token), "invalid_grant")
		bearer(n, ann, token, false)
		for _, path := range []string{"/jmap/session", "/dav/", "/oauth/userinfo"} {
			n.Has(withToken(n, token, "GET", path)[:2], "40")
		}
	}

	// No other credential does.
	mail, _ := native.LogIn("mcp "+harness.OauthAll, "laptop")
	for _, token := range []string{mail, refresh, password, n.Value(n.Run("database token add "+ann), "token")} {
		n.Has(n.ListByMCP(token), "401 ")
	}

	// Only its user sees and revokes an assistant.
	id := n.Value(n.Run("assistant list "+ann, "!laptop"), "id")
	n.Run("assistant show "+ann+" "+id, `"tool":"list_databases"`, `"hosts":["helper.example"]`)
	n.Has(native.Get(page), "<bdi>helper.example<")
	n.Has(string(n.Plain("assistant", "list", ann)), "helper.example")
	n.Has(string(n.Plain("account", "device", "list", ann)), " mcp ")
	n.Has(n.Visitor("bob@b.example").Post(page+"/remove", "sure=1&id="+id), "404 ")
	n.Has(native.Post(page+"/remove", "sure=1&id="+id), "303 ")
	n.Has(n.ListByMCP(access), "401 ")
	n.Has(hosted.Refresh(refresh), "invalid_grant")

	// The usable ones of several redirect URIs are registered.
	n.Has(native.Bearing("", "/oauth/register", `{"redirect_uris":["editor://back","`+hosted.Redirect+`","http://127.0.0.1/back"]}`),
		"client_id", hosted.Redirect, "127.0.0.1/back", "!editor:")

	// The page explains why two windows have lost their connection.
	n.Has(native.Get(page), "!two windows")
	_, stored := connectToMail(hosted, hosted.Request("mcp"))
	_, first := hosted.Tokens(hosted.Refresh(stored))
	_, second := hosted.Tokens(hosted.Refresh(stored))
	hosted.Tokens(hosted.Refresh(first))
	n.Has(hosted.Refresh(second), "invalid_grant")
	n.Wait("the reason", func() bool { return strings.Contains(native.Get(page), "two windows") })

	// Assistants outlast OAuth for mail programs and a rename, but not a lock-out or being turned off.
	n.Run("sso oauth off")
	n.Has(offlineFindings(n), "trivet assistant on --issuer")
	n.Run("account rename " + ann + " anna@a.example")
	n.Has(n.ListByMCP(local), "anna@a.example")
	n.Refuses("assistant add anna@a.example script --database shop", "can read no database")
	n.Run("account lock anna@a.example", `"devices":2`)
	n.Has(n.ListByMCP(made), "401 ")

	bobs := n.Value(n.Run("assistant add bob@b.example script --database shop"), "token")
	n.Has(n.ListByMCP(bobs), `"name":"shop"`, `!"name":"mail"`)

	// That also ends a running call.
	var running sync.WaitGroup
	running.Go(func() {
		const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
		got := n.CallByMCP(bobs, `{"name":"query","arguments":{"database":"shop","sql":"`+endless+`"}}`)
		if !strings.HasPrefix(got, "no response") { // a busy node cuts the connection before it has answered
			n.Has(got, "revoked")
		}
	})
	n.Until("account connection list bob@b.example", `"mcp"`)
	n.Run("assistant off")
	running.Wait()

	n.Run("assistant on --issuer " + n.URL(""))
	n.Has(n.ListByMCP(bobs), "401 ")
}
