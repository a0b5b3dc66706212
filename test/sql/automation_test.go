package sql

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

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// hookReceiver keeps the verified events of one webhook. It answers its third request only when the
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
	c, ann := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: harness.AllowLoopback, More: []string{"sql"}}, "ann", "bob"), "ann@"+domain
	leader := c.Leader()
	n := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	n.Command("", "database", "add", "shop", "--owner", ann, "--dialect", "postgresql")
	asAnn := func(sql string) {
		n.Command(password, "sql", "-d", "shop", "--connect", n.At("sql"), "--user", ann, "--password-stdin", "--insecure", "-c", sql)
	}
	asAnn("CREATE TABLE log (line text)")
	n.Command("", "webhook", "add", ann, "slow", receiver.URL+"/slow", "--database", "shop")
	var added struct{ Secret string }
	err := json.Unmarshal(n.Command("", "webhook", "add", ann, "all", receiver.URL, "--database", "shop", "--table", "log",
		"--event", "mail.received"), &added)
	if err == nil {
		h.mu.Lock()
		h.verifier, err = standard.NewWebhook(added.Secret)
		h.mu.Unlock()
	}
	if err != nil {
		t.Fatal(err)
	}
	n.MustReceive("cy@far.example", ann, "question", "")
	n.MustReceive("cy@far.example", "bob@"+domain, "private", "")
	asAnn("INSERT INTO log SELECT 'first ' || count(DISTINCT account) FROM mail.message")
	asAnn("BEGIN; INSERT INTO log SELECT 'second ' || string_agg(DISTINCT account, ',') FROM mail.message; COMMIT")
	n.Wait("holding a request", h.locked(func() bool { return h.requests >= 3 }))
	leader.Kill()
	leader.Start()
	c.Settle()
	asAnn("INSERT INTO log VALUES ('third')")
	want := []string{"question", `"first 1"`, `"second ` + ann + `"`, "third"}
	n.Wait("all events", h.locked(func() bool { return len(h.bodies) >= len(want) }))
	h.mu.Lock()
	bodies := h.bodies
	h.mu.Unlock()
	for i, text := range want {
		harness.WantAll(t, bodies[i], text)
	}
	c.Agree()
}

func TestWebhookForRemoteResults(t *testing.T) {
	t.Parallel()
	bodies, w := make(chan string, 10), harness.NewWorld(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
	}))
	t.Cleanup(receiver.Close)
	w.Sink("far.example", harness.Replying(map[string]string{"RCPT TO:<gone": "550 5.1.1 nobody here"}))
	n := w.Appliance("one.example", "ann")
	n.Stop()
	n.Flags = append(n.Flags, "--egress-allow", "127.0.0.0/8")
	n.Start()
	n.Command("", "webhook", "add", "ann@one.example", "results", receiver.URL,
		"--event", "mail.delivered", "--event", "mail.bounced")
	for _, want := range [][]string{{"gone@far.example", "mail.bounced", "nobody here"}, {"bea@far.example", "mail.delivered"}} {
		n.MustSubmit("ann@one.example", want[0], want[1], "")
		n.Wait(want[1], func() bool { return len(bodies) > 0 })
		harness.WantAll(t, <-bodies, want...)
	}
}

func TestScheduledQueryIsMailed(t *testing.T) {
	t.Parallel()
	n, ann := harness.NewNode(t, "ann", "bob"), "ann@"+domain
	ahead := n.WithClock()
	n.Command("", "database", "add", "shop", "--owner", ann, "--dialect", "postgresql")
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE item (price numeric)")
	for name, query := range map[string]string{"Broken": "SELECT * FROM item",
		"Zone": "SELECT current_setting('TimeZone') AS zone, address FROM mail.account"} {
		n.Command("", "schedule", "set", ann, "shop", name, "--sql", query, "--cron", "@daily", "--if-rows",
			"--zone", "Asia/Tokyo", "--to", "bob@"+domain)
	}
	n.Command("", "sql", "-d", "shop", "-c", "DROP TABLE item")
	ahead("25h")
	n.Arrives("bob@"+domain, "Subject: Zone, ", "database shop: 1.", "Asia/Tokyo  "+ann, ".csv")
	n.Arrives(ann, "Broken has failed", "does not exist")
	n.Wait("a finding", func() bool { return strings.Contains(n.Outcome("doctor", "--offline"), "1 of 2 with a problem") })
	harness.WantAll(t, n.Outcome("account", "lock", ann), "scheduled-query")
}

// The operator's shell reads mail, but not the file that the operator imports.
func TestImportReadsNoMail(t *testing.T) {
	t.Parallel()
	n, file := harness.NewNode(t, "ann"), filepath.Join(t.TempDir(), "dump.sql")
	const script = "CREATE TABLE copy (address text);\nINSERT INTO copy SELECT address FROM mail.account;\n"
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dialect := range []string{"sqlite", "postgresql"} {
		n.Command("", "database", "add", dialect, "--owner", "ann@"+domain, "--dialect", dialect)
		if _, err := n.Try("", "database", "import", dialect, file); !strings.Contains(fmt.Sprint(err), "mail") {
			t.Errorf("%s: %v", dialect, err)
		}
		harness.WantAll(t, n.Outcome("sql", "-d", dialect, "-c", script+"SELECT * FROM copy"), "ann@"+domain)
	}
}

func TestBrowserAutomation(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(receiver.Close)
	script, n, admin := browser.Checker(t), harness.FetchingNode(t), "admin@"+domain
	n.Command("", "database", "add", "shop", "--owner", admin, "--dialect", "postgresql")
	n.Caller(t).Enter("admin", password).Ask("/sql/shop/saved", "name", "People", "sql", "SELECT address FROM mail.account")
	b := browser.New(t, n)
	b.Open("/login")
	b.LogIn(admin, password)
	b.Text("Inbox")
	b.Open("/sql/shop?sql=SELECT+address+FROM+mail.account")
	b.Text("ann@" + domain)
	b.Follow("Scheduled queries")
	b.Text("Mail a saved query")
	b.Follow("Save")
	b.Text("Every day, 07:00")
	b.Follow("Send now")
	b.Text("rows: 2")
	b.Accessible(script, "schedules")
	n.Arrives(admin, "Subject: People, ")

	b.Open("/account/webhooks?database=shop")
	b.Do("fill the form", chromedp.SetValue("[name=name]", "crm"), chromedp.SetValue("[name=url]", receiver.URL))
	b.Follow("Add")
	b.Text("whsec_")
	b.Follow("Continue")
	b.Text("Nothing has been sent yet")
	b.Follow("Send a test event")
	b.Text("404 page not found")
	b.Accessible(script, "webhook")
	b.Follow("Skip event")
	b.Text("Events waiting: 0")
	b.Follow("Send again")
	b.Text("Events waiting: 1")
	if status, _, _ := n.Caller(t).Enter("ann", password).Ask("/account/webhooks/crm", "do", "remove"); status != http.StatusNotFound {
		t.Errorf("another account gets status %d", status)
	}
}

func TestMailViewsOverHTTPButNotInApplications(t *testing.T) {
	t.Parallel()
	const query = "SELECT address FROM mail.account"
	n, ann := harness.NewSiteNode(t), "ann@"+domain
	n.Command(password, "account", "add", ann, "--password-stdin")
	v := harness.NewSiteVisitor(n)
	for _, dialect := range []string{"sqlite", "postgresql"} {
		n.Command("", "database", "add", dialect, "--owner", ann, "--dialect", dialect)
		v.Post(harness.SiteWebmail+"/db/query?db="+dialect, `["`+query+`"]`, harness.SiteBasic("ann", password),
			"Content-Type: application/json").Is(200, ann).Lacks("admin@")
	}
	harness.SiteDeploy(n, harness.SiteFiles{"app.js": `export default { fetch: (request, env) =>
		env.DB.prepare("` + query + `").all().then(Response.json, e => new Response(e.message)) }`})
	v.Get("/").Is(200, "cannot read the mail views")
}
