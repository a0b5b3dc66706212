package test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// hookReceiver keeps the verified events of one web hook. It answers its third request only when the
// caller has gone, as it does all requests for /slow.
type hookReceiver struct {
	t        *testing.T
	mu       sync.Mutex
	verifier *standard.Webhook
	requests int
	ids      []string
	bodies   []string // without repetitions
}

func (h *hookReceiver) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.URL.Path == "/slow" || !h.accept(r.Header, body) {
		<-r.Context().Done()
	}
}

func (h *hookReceiver) accept(header http.Header, body []byte) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.verifier.Verify(body, header); err != nil {
		h.t.Errorf("%s: %v", body, err)
	}
	if h.requests++; h.requests != 3 && !slices.Contains(h.ids, header.Get("webhook-id")) {
		h.ids, h.bodies = append(h.ids, header.Get("webhook-id")), append(h.bodies, string(body))
	}
	return h.requests != 3
}

// locked returns a condition that holds the receiver's lock.
func (h *hookReceiver) locked(condition func() bool) func() bool {
	return func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return condition()
	}
}

// The leader dies while the receiver has not answered.
func TestAutomationOnThreeNodes(t *testing.T) {
	t.Parallel()
	h := &hookReceiver{t: t}
	receiver := httptest.NewServer(h)
	t.Cleanup(receiver.Close)
	c, ann := startCluster(t, 3, clusterOptions{flags: allowLoopback, more: []string{"sql"}}, "ann", "bob"), "ann@"+domain
	leader := c.leader()
	n := c.nodes[(slices.Index(c.nodes, leader)+1)%3]
	n.command("", "database", "create", "shop", "--owner", ann, "--dialect", "postgresql")
	asAnn := func(sql string) {
		n.command(password, "sql", "-d", "shop", "--connect", n.at("sql"), "--user", ann, "--password-stdin", "--insecure", "-c", sql)
	}
	asAnn("CREATE TABLE log (line text)")
	n.command("", "webhook", "add", ann, "slow", receiver.URL+"/slow", "--database", "shop")
	var added struct{ Secret string }
	err := json.Unmarshal(n.command("", "webhook", "add", ann, "all", receiver.URL, "--database", "shop", "--table", "log",
		"--event", "mail.received"), &added)
	if err == nil {
		h.mu.Lock()
		h.verifier, err = standard.NewWebhook(added.Secret)
		h.mu.Unlock()
	}
	if err != nil {
		t.Fatal(err)
	}
	n.mustReceive("cy@far.example", ann, "question", "")
	n.mustReceive("cy@far.example", "bob@"+domain, "private", "")
	asAnn("INSERT INTO log SELECT 'first ' || count(DISTINCT account) FROM mail.message")
	asAnn("BEGIN; INSERT INTO log SELECT 'second ' || string_agg(DISTINCT account, ',') FROM mail.message; COMMIT")
	n.wait("holding a request", h.locked(func() bool { return h.requests >= 3 }))
	leader.kill()
	leader.start()
	c.settle()
	asAnn("INSERT INTO log VALUES ('third')")
	want := []string{"question", `"first 1"`, `"second ` + ann + `"`, "third"}
	n.wait("all events", h.locked(func() bool { return len(h.bodies) >= len(want) }))
	h.mu.Lock()
	bodies := h.bodies
	h.mu.Unlock()
	for i, text := range want {
		wantAll(t, bodies[i], text)
	}
	c.agree()
}

func TestWebhookForRemoteResults(t *testing.T) {
	t.Parallel()
	bodies, w := make(chan string, 10), newWorld(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
	}))
	t.Cleanup(receiver.Close)
	w.sink("far.example", replying(map[string]string{"RCPT TO:<gone": "550 5.1.1 nobody here"}))
	n := w.appliance("one.example", "ann")
	n.stop()
	n.flags = append(n.flags, "--egress-allow", "127.0.0.0/8")
	n.start()
	n.command("", "webhook", "add", "ann@one.example", "results", receiver.URL,
		"--event", "mail.delivered", "--event", "mail.bounced")
	for _, want := range [][]string{{"gone@far.example", "mail.bounced", "nobody here"}, {"bea@far.example", "mail.delivered"}} {
		n.mustSubmit("ann@one.example", want[0], want[1], "")
		n.wait(want[1], func() bool { return len(bodies) > 0 })
		wantAll(t, <-bodies, want...)
	}
}

func TestScheduledQueryIsMailed(t *testing.T) {
	t.Parallel()
	n, ann := newNode(t, "ann", "bob"), "ann@"+domain
	ahead := n.withClock()
	n.command("", "database", "create", "shop", "--owner", ann, "--dialect", "postgresql")
	n.command("", "sql", "-d", "shop", "-c", "CREATE TABLE item (price numeric)")
	for name, query := range map[string]string{"Broken": "SELECT * FROM item",
		"Zone": "SELECT current_setting('TimeZone') AS zone, address FROM mail.account"} {
		n.command("", "schedule", "set", ann, "shop", name, "--sql", query, "--cron", "@daily", "--if-rows",
			"--zone", "Asia/Tokyo", "--to", "bob@"+domain)
	}
	n.command("", "sql", "-d", "shop", "-c", "DROP TABLE item")
	ahead("25h")
	n.arrives("bob@"+domain, "Subject: Zone, ", "database shop: 1.", "Asia/Tokyo  "+ann, ".csv")
	n.arrives(ann, "Broken has failed", "does not exist")
	n.wait("a finding", func() bool { return strings.Contains(n.outcome("doctor", "--offline"), "1 of 2 with a problem") })
	wantAll(t, n.outcome("account", "lock", ann), "scheduled-query")
}

// The operator's shell reads mail, but not the file that the operator imports.
func TestImportReadsNoMail(t *testing.T) {
	t.Parallel()
	n, file := newNode(t, "ann"), filepath.Join(t.TempDir(), "dump.sql")
	const script = "CREATE TABLE copy (address text);\nINSERT INTO copy SELECT address FROM mail.account;\n"
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dialect := range []string{"sqlite", "postgresql"} {
		n.command("", "database", "create", dialect, "--owner", "ann@"+domain, "--dialect", dialect)
		if _, err := n.try("", "database", "import", dialect, file); !strings.Contains(fmt.Sprint(err), "mail") {
			t.Errorf("%s: %v", dialect, err)
		}
		wantAll(t, n.outcome("sql", "-d", dialect, "-c", script+"SELECT * FROM copy"), "ann@"+domain)
	}
}

func TestBrowserAutomation(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(receiver.Close)
	script, n, admin := checker(t), fetchingNode(t), "admin@"+domain
	n.command("", "database", "create", "shop", "--owner", admin, "--dialect", "postgresql")
	n.caller(t).enter("admin", password).ask("/sql/shop/saved", "name", "People", "sql", "SELECT address FROM mail.account")
	b := newBrowser(t, n)
	b.open("/login")
	b.logIn(admin, password)
	b.text("Inbox")
	b.open("/sql/shop?sql=SELECT+address+FROM+mail.account")
	b.text("ann@" + domain)
	b.follow("Scheduled queries")
	b.text("Mail a saved query")
	b.follow("Save")
	b.text("Every day, 07:00")
	b.follow("Send now")
	b.text("rows: 2")
	b.accessible(script, "schedules")
	n.arrives(admin, "Subject: People, ")

	b.open("/account/webhooks?database=shop")
	b.do("fill the form", chromedp.SetValue("[name=name]", "crm"), chromedp.SetValue("[name=url]", receiver.URL))
	b.follow("Add")
	b.text("whsec_")
	b.follow("Continue")
	b.text("Nothing has been sent yet")
	b.follow("Send a test event")
	b.text("404 page not found")
	b.accessible(script, "webhook")
	b.follow("Skip event")
	b.text("Events waiting: 0")
	b.follow("Send again")
	b.text("Events waiting: 1")
	if status, _, _ := n.caller(t).enter("ann", password).ask("/account/webhooks/crm", "do", "remove"); status != http.StatusNotFound {
		t.Errorf("another account gets status %d", status)
	}
}

func TestMailViewsOverHTTPButNotInApplications(t *testing.T) {
	t.Parallel()
	const query = "SELECT address FROM mail.account"
	n, ann := newSiteNode(t), "ann@"+domain
	n.command(password, "account", "add", ann, "--password-stdin")
	v := newSiteVisitor(n)
	for _, dialect := range []string{"sqlite", "postgresql"} {
		n.command("", "database", "create", dialect, "--owner", ann, "--dialect", dialect)
		v.post(siteWebmail+"/db/query?db="+dialect, `["`+query+`"]`, siteBasic("ann", password),
			"Content-Type: application/json").is(200, ann).lacks("admin@")
	}
	siteDeploy(n, siteFiles{"app.js": `export default { fetch: (request, env) =>
		env.DB.prepare("` + query + `").all().then(Response.json, e => new Response(e.message)) }`})
	v.get("/").is(200, "cannot read the mail views")
}
