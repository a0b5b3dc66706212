package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/auth"
	"trivet/paging"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web"
)

// bench is the administration over operations that only remember what they were asked.
type bench struct {
	t        *testing.T
	store    *storage.Store
	url      string
	client   *http.Client
	language string
	mu       *sync.Mutex
	asked    *[]string
	answers  map[string]string
	fail     map[string]error
}

// Operate implements [Operations].
func (b *bench) Operate(ctx context.Context, by storage.Account, name string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	*b.asked = append(*b.asked, by.Address+" "+name+" "+string(body))
	if b.fail[name] != nil {
		return b.fail[name]
	}
	answer := cmp.Or(b.answers[name+" "+string(body)], b.answers[name])
	if answer == "" && json.Unmarshal([]byte("{}"), out) == nil {
		return nil
	} else if answer == "" {
		answer = "[]"
	}
	err = json.Unmarshal([]byte(answer), out)
	if accounts, are := out.(*[]listedAccount); are {
		*accounts = paging.Apply(paging.From(ctx), *accounts)
	}
	return err
}

func newBench(t *testing.T) *bench {
	t.Helper()
	ctx := context.Background()
	store := storagetest.Open(t, storage.Config{})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	verifier, err := auth.NewVerifier("secret word")
	must(err)
	for _, domain := range []string{"example.org", "example.net"} {
		_, err = store.CreateDomain(ctx, domain)
		must(err)
	}
	for address, admin := range map[string]bool{"root@example.org": true, "dora@example.org": false, "ann@example.org": false, "nell@example.org": false, "eve@example.net": false} {
		_, err = store.CreateAccount(ctx, storage.NewAccount{Address: address, Verifier: verifier, Admin: admin})
		must(err)
	}
	must(store.SetDomainAdministrator(ctx, "example.org", "dora@example.org", false))
	must(store.SetDomainAdministrator(ctx, "example.net", "nell@example.org", false))
	server, err := web.NewServer(web.Config{Store: store, Ready: func() error { return nil }})
	must(err)
	server.Shell().SetAuth(auth.NewAuthenticator(store, auth.Config{}))
	b := &bench{t: t, store: store, mu: &sync.Mutex{}, asked: &[]string{}, fail: map[string]error{}, answers: map[string]string{
		"domain.list":        `[{"name":"example.net","delimiter":"+"},{"name":"example.org","delimiter":"+"}]`,
		"domain.dns":         `[{"name":"example.org.","type":"MX","value":"10 mail.example.org.","why":{"key":"finding.why-mx","args":["example.org"]},"zone":"example.org"},{"name":"mail.example.org.","type":"PTR","value":"x","zone":"reverse"}]`,
		"domain.check":       `[{"status":"ok","texts":{"check":{"args":["A"]}}},{"status":"fail","texts":{"check":{"args":["MX"]},"found":{"key":"finding.none"},"advice":{"key":"finding.publish","args":["example.org"]}},"paste":["example.org. MX 10 mail.example.org."]}]`,
		"dkim.list":          `[{"selector":"r1","state":"active","algorithm":"rsa-sha256"},{"selector":"r2","state":"next","algorithm":"rsa-sha256"}]`,
		"account.list":       `[{"id":1,"address":"root@example.org","admin":true},{"id":2,"address":"ann@example.org","quota_bytes":5000000,"used_bytes":1000},{"id":3,"address":"eve@example.net","disabled":true}]`,
		"session.list":       `[{"id":5,"remote":"192.0.2.9","client":"Firefox/1 Linux"}]`,
		"factor.list":        `{"factors":[{"name":"My phone","kind":"totp"}]}`,
		"alias.list":         `[{"address":"info@example.org","targets":["ann@example.org"]},{"address":"info@example.net","targets":["eve@example.net"]}]`,
		"group.list":         `[{"address":"team@example.net","members":["eve@example.net"]}]`,
		"group.show":         `{"address":"team@example.org","owner":"postmaster@example.org","senders":"members","members":["ann@example.org"]}`,
		"forward.list":       `[{"address":"eve@example.net","targets":["eve@example.com"],"kind":"forward"}]`,
		"queue.list":         `{"totals":{"due":3,"held":1,"maybe_duplicate":1},"recipients":[{"id":77,"address":"x@example.com","state":"due","attempts":2,"reply":"<b>later</b>","message":{"sender":"ann@example.org"}}],"next":77}`,
		"route.list":         `[{"domain":"*","host":"smtp.example.com","port":587,"tls":"verify"},{"domain":"b","host":"h","port":25,"tls":"starttls","user":"u"}]`,
		"vacation.show":      `{"from":"2026-12-24T12:30:00Z"}`,
		"device.list":        `[{"network":"192.168.1.7/32","account":"scanner@example.org"}]`,
		"secondary.list":     `[{"domain":"friend.example"}]`,
		"trace":              `[{"id":"abc-1","sender":"x@example.com","size":10,"events":[{"at":"2026-11-22T10:00:00Z","kind":"received","address":"x@example.com","text":"ESMTP"}]}]`,
		"status":             `{"node":"n1","leader":"n1","ready":true,"version":"0.1","level":3,"applied_index":9,"nodes":[{"id":"n1","role":"leader","ready":true},{"id":"n2","role":"voter","problem":"its disk is full"},{"id":"n3","role":"voter","ready":true,"in_contact":true,"disk_full":true}]}`,
		"errand.show":        `{"began":"2026-12-18T00:00:00Z","ended":"2026-12-18T00:30:00Z","result":{"ok":false,"messages":7,"octets":9000,"problems":["pack 3 is torn"],"nodes":[{"node":"n2","checksum":"77aa","differs":["mailbox"]}]}}`,
		"doctor":             `[{"status":"warn","texts":{"check":{"key":"finding.disk-of","args":["n1"]},"found":{"key":"finding.free","args":["3 MB"]}}}]`,
		"doctor.quick":       `[{"status":"fail","texts":{"check":{"key":"finding.backups"},"found":{"key":"finding.backup-days","args":["9","s3://shelf/mail"]}}}]`,
		"spam.policies":      `[{"scope":"*","mode":"on","junk":0.8},{"scope":"example.net","mode":"off"}]`,
		"spam.scores":        `{"messages":7,"junk":2,"bins":[{"accepted":5},{"junk":2}],"reasons":[{"name":"content","messages":7,"points":-1.5}]}`,
		"spam.stats":         `[{"ham":3,"spam":4},{"address":"eve@example.net","ham":1}]`,
		"spam.settings.show": `{"greylist":{"delay":"1m0s"},"lists":[{"zone":"dnsbl.example","kind":"ip","points":2.5},{"zone":"z","kind":"domain","points":1,"codes":{"127.0.0.2":4}}],"rate":300}`,
		"check.message": `{"dkim":[{"result":"pass","domain":"sender.example"}],"arc":{"result":"none"},"dmarc":{"result":"fail","reason":"nobody signed"},
			"spam":{"action":"junk","probability":0.97,"threshold":0.9,"reasons":[{"name":"content","points":3.2,"text":"words"}]}}`,
		"check.spf":        `{"result":"softfail","reason":"~all matches"}`,
		"certificate.show": `{"source":"acme","names":["mail.example.org"],"issuer":"CN=CA","sha256":"abcdef","pem":"-----BEGIN CERTIFICATE-----"}`,
		"spam.reputation":  `[{"kind":"domain","name":"sender.example","wanted":2}]`,
		"report.list":      `[{"id":4,"organization":"Big Mail","domain":"example.org","begin":1797465600,"messages":10,"failed":1},{"id":5,"organization":"Other","domain":"example.net","begin":1797465600,"messages":3,"failed":3}]`,
		"report.show":      `[{"source":"192.0.2.77","count":9,"dkim":"pass","spf":"fail"}]`,
		"report.tls.list":  `[{"id":6,"organization":"Big Mail","domain":"example.org","begin":1797465600,"good":8,"bad":0}]`,
		"report.tls.show":  `[{"type":"sts","domain":"example.org","good":8,"bad":1,"failures":[{"result":"certificate-expired","count":1}]}]`,
		"database.list":    `[{"name":"shop","owner":"ann@example.org","bytes":4096,"grants":[{"address":"eve@example.net","privilege":"read"}]}]`,

		`database.list {"only_dropped":true}`: `[{"name":"old","dropped":"2026-12-01T00:00:00Z"}]`,

		"certificate.list":      `[{"names":["mail.example.org"],"source":"acme","issuer":"CA","not_after":"2027-01-01T00:00:00Z"}]`,
		"certificate.acme.show": `{"agreed":true,"directory":"https://ca.example/dir","challenge":"auto"}`,
		"ban.list":              `[{"network":"192.0.2.0/24","reason":"guessing","created":"2026-11-22T10:00:00Z"}]`,
		"backup.status":         `{"schedule":{"where":"/srv/backups"},"last":{"where":"s3://shelf/mail","backup":{"time":"2026-01-02T03:00:00Z"}},"finding":{"status":"fail","texts":{"found":{"key":"finding.backup-days","args":["9","s3://shelf/mail"]}}}}`,
		"activity.list":         `[{"At":"2026-11-22T10:00:00Z","Received":3},{"At":"2026-11-22T10:01:00Z","Received":7,"Sent":2}]`,
		"settings.list":         `{"text":"[domain.'example.org']\ndelimiter = '+'\n"}`,
		"settings.try":          `{"dry_run":true,"changes":[{"change":"host new.example"}]}`,
		"imap.withheld":         `{"clients":{"OldMail":["NOTIFY"]}}`,
		"cluster.invite":        `{"token":"T","command":"trivet cluster join T"}`,
		"token.add":             `{"token":"the-token"}`,
	}}
	_, err = New(server.Shell(), b, store, func() time.Time { return time.Date(2026, 12, 18, 1, 0, 0, 0, time.UTC) })
	must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go server.Serve(listener)
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	b.url = "http://" + listener.Addr().String()
	return b
}

func (b *bench) as(address string) *bench {
	b.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		b.t.Fatal(err)
	}
	in := *b
	in.client = &http.Client{Jar: jar}
	in.post("/login", "address", address, "password", "secret word")
	return &in
}

func (b *bench) get(path string) (int, string) {
	b.t.Helper()
	return b.read(b.client.Get(b.url + path))
}

func (b *bench) post(path string, pairs ...string) (int, string) {
	b.t.Helper()
	form := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		form.Add(pairs[i], pairs[i+1])
	}
	r, err := http.NewRequest("POST", b.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		b.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept-Language", b.language)
	r.AddCookie(&http.Cookie{Name: "trivet-zone", Value: "UTC"})
	return b.read(b.client.Do(r))
}

func (b *bench) read(response *http.Response, err error) (int, string) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return response.StatusCode, html.UnescapeString(string(body))
}

// last is what was asked for last that starts so, without who.
func (b *bench) last(name string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := len(*b.asked) - 1; i >= 0; i-- {
		if _, what, _ := strings.Cut((*b.asked)[i], " "); strings.HasPrefix(what, name+" ") {
			return strings.TrimPrefix(what, name+" ")
		}
	}
	return ""
}

var untranslated = regexp.MustCompile(`[>"]admin\.[a-z-]+[<"]|%!`)

// TestRooms shows every page to an administrator.
func TestRooms(t *testing.T) {
	b := newBench(t).as("root@example.org")
	for path, want := range map[string]string{
		"/admin":                                    "<polyline",
		"/admin/health":                             "Disk of n1",
		"/admin/domains":                            "example.net",
		"/admin/domains/example.org":                "Mail for example.org comes to this host",
		"/admin/domains/example.org?check=1":        "Publish in example.org",
		"/admin/accounts":                           ">disabled<",
		"/admin/accounts?q=ann":                     "ann@example.org",
		"/admin/accounts/ann@example.org":           "My phone",
		"/admin/addresses":                          "eve@example.com",
		"/admin/addresses/team@example.org":         "postmaster@example.org",
		"/admin/queue":                              "?after=77",
		"/admin/routes":                             "smtp.example.com:587",
		"/admin/relay":                              "scanner@example.org",
		"/admin/trace?q=x":                          "abc-1",
		"/admin/spam":                               "7 messages by the probability",
		"/admin/spam/learning":                      "eve@example.net",
		"/admin/spam/senders":                       "sender.example",
		"/admin/spam/checks":                        "dnsbl.example",
		"/admin/reports":                            "9 messages passed, 1 failed",
		"/admin/reports/tls":                        "8 sessions met the policy",
		"/admin/reports/dmarc/4":                    "192.0.2.77",
		"/admin/reports/tls/6":                      "certificate-expired",
		"/admin/cluster":                            "its disk is full",
		"/admin/cluster?check":                      "pack 3 is torn",
		"/admin/cluster?full":                       "accepts no mail",
		"/admin/databases":                          "shop",
		"/admin/databases/shop":                     "eve@example.net",
		"/admin/certificates":                       "mail.example.org",
		"/admin/certificates?name=mail.example.org": "abcdef",
		"/admin/backups":                            "/srv/backups",
		"/admin/bans":                               "192.0.2.0/24",
		"/admin/audit":                              "Audit log",
		"/admin/settings":                           "delimiter = '+'",
	} {
		status, body := b.get(path)
		if status != 200 || !strings.Contains(body, want) {
			t.Errorf("%s: %d, no %q:\n%s", path, status, want, body)
		}
		if found := untranslated.FindAllString(body, -1); len(found) > 0 {
			t.Errorf("%s: no texts for %v", path, found)
		}
	}
	if _, body := b.get("/admin"); !strings.Contains(body, `<span class="tick fail">`) ||
		!strings.Contains(body, `<p>Backups: No backup for 9 days; the last is in s3://shelf/mail.`) {
		t.Errorf("nothing of backups in the overview:\n%s", body)
	}
	b.get("/admin/health?all=1&reach=mx.example.org+192.0.2.1:26")
	if got := b.last("doctor"); got != `{"exchange":["mx.example.org:25","192.0.2.1:26"],"ntp":"pool.ntp.org:123","offline":false}` {
		t.Errorf("asked others: %s", got)
	}
	if _, body := b.get("/admin/accounts?q=ann"); strings.Contains(body, "eve@example.net") {
		t.Error("a search that finds everybody")
	}
	for _, path := range []string{"/admin/domains/example.com", "/admin/accounts/nobody@example.org", "/admin/databases/none", "/admin/reports/dmarc/9", "/admin/nothing"} {
		if status, _ := b.get(path); status != 404 {
			t.Errorf("%s: %d", path, status)
		}
	}
}

// TestNothingThere: a page without rows says so.
func TestNothingThere(t *testing.T) {
	b := newBench(t).as("root@example.org")
	for path, c := range map[string]struct{ op, want string }{"/admin/bans": {"ban.list", "No networks are banned."}, "/admin/routes": {"route.list", `<details class="card add" open>`}} {
		b.answers[c.op] = "[]"
		if _, body := b.get(path); !strings.Contains(body, c.want) || strings.Contains(body, "<table") {
			t.Errorf("%s with nothing:\n%s", path, body)
		}
	}
}

// TestActions: each form asks for its operation, with what was typed.
func TestActions(t *testing.T) {
	b := newBench(t).as("root@example.org")
	for _, c := range []struct {
		action, op, want string
		form             []string
	}{
		{"domain-add", "domain.add", `{"name":"example.net"}`, []string{"domain", " example.net "}},
		{"domain-directory", "domain.set", `{"directory":false,"name":"example.org"}`, []string{"domain", "example.org"}},
		{"domain-set", "domain.set", `{"alias_of":"","catch_all":"ann@example.org","delimiter":"-","name":"example.org"}`, []string{"domain", "example.org", "catch_all", "ann@example.org", "delimiter", "-"}},
		{"dkim-rotate", "dkim.rotate", `{"domain":"example.org","ed25519":true}`, []string{"domain", "example.org", "ed25519", "1"}},
		{"administrator", "domain.administrator", `{"address":"ann@example.org","domain":"example.org","remove":false}`, []string{"domain", "example.org", "address", "ann@example.org"}},
		{"account-disable", "account.disable", `{"address":"ann@example.org","disabled":true}`, []string{"address", "ann@example.org", "disabled", "1"}},
		{"account-quota", "account.quota", `{"address":"ann@example.org","bytes":20000000,"messages":0}`, []string{"address", "ann@example.org", "quota", "20"}},
		{"account-quota", "account.quota", `{"address":"a@b","bytes":524288,"messages":0}`,
			[]string{"address", "a@b", "quota", megabytes(512 << 10)}},
		{"sender-set", "sender.set", `{"domain":"b","trusted":true}`,
			[]string{"domain", "b", "policy", "unchanged", "trusted", "1"}},
		{"account-limit", "account.limit", `{"address":"ann@example.org","change":{"messages":-1,"recipients":0}}`, []string{"address", "ann@example.org", "recipients", "0"}},
		{"spam-digest", "spam.digest", `{"name":"ann@example.org"}`, []string{"address", "ann@example.org"}},
		{"factor-remove", "factor.remove", `{"name":"ann@example.org"}`, []string{"address", "ann@example.org"}},
		{"session-end", "session.end", `{"address":"ann@example.org","id":5}`, []string{"address", "ann@example.org", "id", "5"}},
		{"alias-add", "alias.add", `{"address":"a@example.org","targets":["b@example.org","c@example.com"]}`, []string{"address", "a@example.org", "targets", "b@example.org,\r\n c@example.com"}},
		{"forward-set", "forward.set", `{"address":"ann@example.org","targets":["x@example.com"],"keep":true}`, []string{"address", "ann@example.org", "targets", "x@example.com", "keep", "1"}},
		{"queue-hold", "queue.change", `{"change":2,"ids":["77","78"]}`, []string{"id", "77", "id", "78"}},
		{"queue-drop", "queue.change", `{"change":3,"filter":{},"until":"2026-12-18T01:00:00Z"}`, []string{"all", "2026-12-18T01:00:00Z"}},
		{"route-set", "route.set", `{"check":true,"connections":0,"domain":"*","host":"smtp.example.com","implicit_tls":false,"oauth":"",` +
			`"one_signature":true,"password":"x","port":587,"rate":30,"send_as":"","sender":false,"share":false,"tls":"verify","user":"u"}`,
			[]string{"check", "1", "rate", "30", "one_signature", "one", "domain", "*", "host", "smtp.example.com", "tls", "verify", "user", "u", "password", "x"}},
		{"route-set", "route.set", `{"check":false,"connections":0,"domain":"b","host":"h","implicit_tls":false,"oauth":"",` +
			`"one_signature":false,"password":"","port":26,"rate":0,"send_as":"","sender":false,"share":false,"tls":"starttls","user":"u"}`,
			[]string{"domain", "b", "host", "h", "port", "26"}},
		{"list-add", "spam.settings",
			`{"add_list":{"codes":{"127.0.0.2":4},"kind":"domain","points":3,"zone":"z"}}`,
			[]string{"zone", "z", "points", "3"}},
		{"vacation-set", "vacation.set", `{"address":"a@b","every":0,` +
			`"from":"2026-12-24T12:30:00Z","subject":"","text":"x","until":"0001-01-01T00:00:00Z"}`,
			[]string{"address", "a@b", "text", "x", "from", "2026-12-24"}},
		{"device-add", "device.add", `{"account":"scanner@example.org","network":"192.168.1.7/32"}`,
			[]string{"network", "192.168.1.7", "account", "scanner@example.org"}},
		{"secondary-add", "secondary.add", `{"domain":"friend.example","everybody":true}`,
			[]string{"domain", "friend.example", "everybody", "1"}},
		{"invite", "cluster.invite", `{"replica":false,"valid":86400000000000}`, []string{"hours", "24"}},
		{"node-prefer", "cluster.prefer", `{"node":"n2"}`, []string{"node", "n2"}},
		{"node-prefer-off", "cluster.prefer", `{"off":true}`, nil},
		{"failover-haproxy", "cluster.failover.haproxy", `{}`, nil},
		{"failover-keepalived", "cluster.failover.keepalived", `{"address":"192.0.2.10"}`, []string{"address", "192.0.2.10"}},
		{"failover-dns", "cluster.failover.dns", `{"apply":true,"off":false}`, []string{"apply", "1"}},
		{"failover-dns", "cluster.failover.dns", `{"apply":false,"off":true}`, []string{"off", "1"}},
		{"service-name", "cluster.name", `{"name":"a.example"}`, []string{"name", "a.example"}},
		{"service-forget", "cluster.name", `{"forget":true,"name":"a.example"}`, []string{"name", "a.example"}},
		{"node-remove", "cluster.remove", `{"name":"n2"}`, []string{"node", "n2"}},
		{"verify", "verify.begin", `{"compare":true}`, []string{"compare", "1"}},
		{"errand-stop", "errand.stop", `{}`, nil},
		{"database-grant", "database.grant", `{"address":"ann@example.org","name":"shop","privilege":"write"}`, []string{"name", "shop", "address", "ann@example.org", "privilege", "write"}},
		{"database-attach", "site.attach", `{"database":"shop","name":"club","on":""}`,
			[]string{"database", "shop", "name", "club", "sure", "1"}},
		{"ban-add", "ban.add", `{"force":false,"network":"192.0.2.0/24","reason":"why"}`, []string{"network", "192.0.2.7/24", "reason", "why"}},
		{"spam-policy", "spam.policy", `{"junk":0.8,"mode":"on","reject":0.995,"scope":"*"}`,
			[]string{"scope", "*", "mode", "on", "junk", "80", "reject", "99.5"}},
		{"spam-teach", "spam.teach", `{"address":"","files":["WDogeQ=="],"unwanted":true}`, []string{"text", "X: y", "as", "unwanted"}},
		{"list-add", "spam.settings", `{"add_list":{"codes":{"127.0.0.2":4},"kind":"ip","points":2.5,"zone":"dnsbl.example"}}`, []string{"zone", "dnsbl.example", "kind", "ip", "points", "2.5", "codes", "127.0.0.2=4"}},
		{"certificate-acme", "certificate.acme", `{"agreed":true,"challenge":"auto","directory":"https://ca.example/","email":"","names":[],"roots":"PEM"}`, []string{"agreed", "1", "directory", "https://ca.example/", "challenge", "auto", "roots", "PEM"}},
		{"backup-set", "backup.set", `{"every":43200000000000,"keep":{"days":7,"months":0,"weeks":4},"plain":false,"rate":0,"recipients":["age1x"],"where":"/srv/backups"}`,
			[]string{"where", "/srv/backups", "hours", "12", "days", "7", "weeks", "4", "recipients", "age1x"}},
		{"backup-check", "backup.order", `{"check":true}`, nil},
		{"backup-restore", "backup.restore", `{"address":"ann@example.org","backup":"b1","identity":"AGE-SECRET-KEY-1X","into":""}`,
			[]string{"backup", "b1", "what", "mail", "name", "ann@example.org", "identity", "# public key: age1x AGE-SECRET-KEY-1X"}},
		{"backup-restore", "backup.restore", `{"backup":"","identity":"","into":"old","name":"shop"}`, []string{"what", "database", "name", "shop", "into", "old"}},
		{"backup-off", "backup.set", `{}`, nil},
	} {
		status, body := b.post("/admin/bans", append(c.form, "do", c.action, "sure", "1")...)
		if status != 200 || !strings.Contains(body, `role="status"`) {
			t.Errorf("%s: %d\n%s", c.action, status, body)
		}
		if got := b.last(c.op); got != c.want {
			t.Errorf("%s asked %s, want %s", c.action, got, c.want)
		}
	}
	for _, c := range [][]string{
		{"trivet cluster join T", "/admin/cluster", "invite"}, {"the-token", "/admin/accounts/ann@example.org", "token-add", "address", "ann@example.org", "name", "x"},
		{"Spam with a probability of 97 %", "/admin/spam/learning", "message-check", "text", "Subject: x"},
		{"nobody signed", "/admin/spam/learning", "message-check", "text", "Subject: x", "ip", "192.0.2.1"}, {"~all matches", "/admin/spam/learning", "spf-check", "ip", "192.0.2.1", "from", "x@example.com"}, {"host new.example", "/admin/settings", "settings-try", "text", "x = 1"},
	} {
		if _, body := b.post(c[1], append(c[3:], "do", c[2])...); !strings.Contains(body, c[0]) {
			t.Errorf("%s shows no %q:\n%s", c[2], c[0], body)
		}
	}
	if got := b.last("settings.try"); got != `{"text":"x = 1"}` {
		t.Errorf("settings: %s", got)
	}
}

// TestPasswords: what is typed or made up is shown at most once and goes nowhere; a further one has the salt of the first.
func TestPasswords(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.post("/admin/accounts", "do", "account-add", "address", "new@example.org", "password", "pw pw pw")
	if got := b.last("account.add"); !strings.Contains(got, "new@example.org") || strings.Contains(got, "pw pw pw") {
		t.Errorf("an account is made by %s", got)
	}
	b.answers["account.salt"] = `{"salt":"c2FsdHNhbHRzYWx0c2FsdA==","iterations":4096}`
	for _, action := range []string{"account-password", "password-add"} {
		_, body := b.post("/admin/accounts/ann@example.org", "do", action, "address", "ann@example.org", "name", "Laptop")
		shown := regexp.MustCompile(`<pre class="paste">([a-z2-7-]{23})</pre>`).FindStringSubmatch(body)
		if shown == nil {
			t.Fatalf("%s shows no password:\n%s", action, body)
		}
		op := map[string]string{"account-password": "account.password", "password-add": "password.add"}[action]
		if got := b.last(op); strings.Contains(got, shown[1]) || !strings.Contains(got, "c2FsdHNhbHRzYWx0c2FsdA==") || strings.Contains(got, "cram") {
			t.Errorf("%s asked %s", action, got)
		}
	}
	secret, err := auth.NewCRAMSecret("pw pw pw")
	if err != nil {
		t.Fatal(err)
	}
	_, body := b.post("/admin/accounts/ann@example.org", "do", "account-password", "address", "ann@example.org", "password", "pw pw pw", "cram", "1",
		"cram_networks", "192.0.2.7")
	stored := base64.StdEncoding.EncodeToString(secret)
	if got := b.last("account.password"); !strings.Contains(got, `"cram":"`+stored) || !strings.Contains(got, `"cram_networks":"192.0.2.7"`) ||
		strings.Contains(body, stored) || strings.Contains(body, "pw pw pw") {
		t.Errorf("CRAM-MD5 asked %s and shows\n%s", got, body)
	}
}

// TestSure: what cannot be taken back is asked for on a page of its own, with all that was chosen, unless somebody was asked.
func TestSure(t *testing.T) {
	b := newBench(t).as("root@example.org")
	for name, act := range allActions() {
		if act.sure == "" {
			continue
		}
		before := b.changes()
		_, body := b.post("/admin/queue?state=held", "do", name, "remove", "1", "reset", "1", "id", "77", "id", "78", "address", "ann@example.org", "name", "x", "domain", "example.org", "node", "n2")
		if b.changes() != before || !strings.Contains(body, `name="sure" value="1"`) || !strings.Contains(body, `name="id" value="78"`) || !strings.Contains(body, `name="do" value="`+name+`"`) {
			t.Errorf("%s is not asked for:\n%s", name, body)
		}
	}
}

func TestQuestionSaysThatRemovalCanBeUndone(t *testing.T) {
	const want = "undo this for a week"
	b := newBench(t).as("root@example.org")
	if _, body := b.post("/admin/accounts", "do", "account-remove", "address", "ann@example.org"); !strings.Contains(body, want) {
		t.Errorf("the question lacks %q:\n%s", want, body)
	}
}

func TestRefusalWithoutAFieldUnfoldsItsForm(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.fail["account.rename"] = &storage.Error{Op: "rename", Kind: storage.KindNoQuorum}
	_, page := b.post("/admin/accounts/ann@example.org", "do", "account-rename", "name", "ann@example.org", "to", "anne@example.org")
	if !regexp.MustCompile(`<details class="card task" open[^>]*><summary>Rename`).MatchString(page) {
		t.Errorf("the form is folded:\n%s", page)
	}
}

// TestProblems: what is refused is said on the page, which keeps what was typed.
func TestProblems(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.fail["alias.add"] = &storage.Error{Op: "add alias", Kind: storage.KindExists, Hint: "remove the other one"}
	status, body := b.post("/admin/addresses", "do", "alias-add", "address", "a@example.org", "targets", "b@example.org")
	if status != 409 || !strings.Contains(body, "That already exists. Remove the other one") || !strings.Contains(body, `value="a@example.org"`) || !strings.Contains(body, "info@example.net") {
		t.Errorf("%d\n%s", status, body)
	}
	b.fail["alias.add"] = &storage.Error{Op: "add alias", Kind: storage.KindExists, Hint: "the address is in use; see 'trivet account list' and 'trivet alias list'"}
	if _, body := b.post("/admin/addresses", "do", "alias-add", "address", "a@example.org"); strings.Contains(body, "'trivet") || !strings.Contains(body, `The address is in use</strong><br><a href="/admin/accounts">`) {
		t.Errorf("a command is no advice in the browser:\n%s", body)
	}
	b.language = "de"
	if _, body := b.post("/admin/addresses", "do", "alias-add", "address", "a@example.org"); !strings.Contains(body, `<strong>Die Adresse ist schon vergeben</strong><br><a`) {
		t.Errorf("a known cause in German:\n%s", body)
	}
	b.fail["alias.add"] = &storage.Error{Op: "add alias", Kind: storage.KindExists}
	if _, body := b.post("/admin/addresses", "do", "alias-add", "address", "a@example.org"); !strings.Contains(body, `<strong>Das gibt es schon.</strong></p>`) {
		t.Errorf("a refusal of the node in German:\n%s", body)
	}
	if _, body := b.post("/admin/bans", "do", "ban-add", "network", "here"); !strings.Contains(body, "<strong>„here“ ist weder eine Adresse") {
		t.Errorf("a refusal of the form in German:\n%s", body)
	}
	for _, c := range [][]string{
		{"account-quota", "address", "ann@example.org", "quota", "many"}, {"account-quota", "address", "ann@example.org", "quota", "-1"},
		{"account-add", "address", "x@example.org", "password", "bell\a"}, {"ban-add", "network", "here"}, {"queue-hold"}, {"queue-eat", "id", "1"},
		{"backup-set", "hours", "12"}, {"backup-restore"}, {"certificate-import"}, {"list-add", "zone", "x.example", "codes", "127.0.0.2"}, {"spam-policy", "scope", "*", "junk", "101"}, {"spam-policy", "scope", "*", "junk", "NaN"}, {"spam-teach"}, {"spf-check", "ip", "here"}, {"route-set", "port", "65536"}, {"ban-add", "network", "192.0.2.1", "hours", "9999999"}, {"nothing"},
	} {
		if status, body := b.post("/admin/accounts/ann@example.org", append(c[1:], "do", c[0])...); status != 400 {
			t.Errorf("%v: %d\n%s", c, status, body)
		}
	}
}

// TestScope: who administers a domain sees and does what belongs to it, and nobody else does anything.
func TestScope(t *testing.T) {
	root := newBench(t)
	root.answers["account.show"] = `{"entries":[{"id":"rule","section":"delivery","kind":"rule"},
		{"id":"foreign","section":"addresses","kind":"group","name":"team@example.net","scope":"team@example.net"},
		{"id":"guarded","section":"addresses","kind":"forward-from","scope":"root@example.org"},
		{"id":"system","section":"access","kind":"device","scope":"*"}]}`
	dora, ann := root.as("dora@example.org"), root.as("ann@example.org")
	for _, path := range []string{"/admin/health", "/admin/sso", "/admin/routes",
		"/admin/provisioning", "/admin/accounts/import", "/admin/compliance", "/admin/compliance/example.org",
		"/admin/relay", "/admin/spam/senders", "/admin/spam/checks", "/admin/cluster", "/admin/databases", "/admin/databases/shop", "/admin/certificates", "/admin/backups", "/admin/storage", "/admin/bans", "/admin/settings", "/admin/audit"} {
		if status, _ := dora.get(path); status != 403 {
			t.Errorf("dora, %s: %d", path, status)
		}
	}
	for _, path := range []string{"/admin", "/admin/domains", "/admin/accounts", "/admin/addresses", "/admin/spam", "/admin/spam/learning", "/admin/reports", "/admin/domains/example.org", "/admin/accounts/ann@example.org"} {
		status, body := dora.get(path)
		if status != 200 || strings.Contains(body, "example.net") {
			t.Errorf("dora, %s: %d\n%s", path, status, body)
		}
		if status, _ := ann.get(path); status != 403 {
			t.Errorf("ann, %s: %d", path, status)
		}
	}
	for _, path := range []string{"/admin/domains/example.net", "/admin/accounts/eve@example.net", "/admin/addresses/team@example.net"} {
		if status, _ := dora.get(path); status != 404 {
			t.Errorf("dora, %s: %d", path, status)
		}
	}
	for _, c := range []struct {
		may  bool
		form []string
	}{
		{true, []string{"account-disable", "address", "ann@example.org"}},
		{true, []string{"account-add", "address", "new@Example.org"}},
		{true, []string{"alias-add", "address", "x@example.org", "targets", "y@example.com"}},
		{true, []string{"group-set", "address", "team@example.org", "senders", "members"}},
		{true, []string{"domain-set", "domain", "example.org", "delimiter", "+", "catch_all", "ann@example.org"}},
		{false, []string{"domain-set", "domain", "example.org", "delimiter", "-"}},
		{false, []string{"alias-add", "address", "root+shop@example.org", "targets", "dora@example.org"}},
		{false, []string{"group-add", "address", "root+shop@example.org", "senders", "members"}},
		{false, []string{"account-add", "address", "mailto:root+shop@example.org"}},
		{false, []string{"account-rename", "name", "ann@example.org", "to", "root+shop@example.org"}},
		{true, []string{"spam-policy", "scope", "example.org"}},
		{true, []string{"sender-block", "scope", "example.org", "sender", "example.com"}},
		{false, []string{"sender-allow", "scope", "*", "sender", "example.org"}},
		{false, []string{"sender-unlist", "scope", "eve@example.net", "sender", "example.org"}},
		{true, []string{"spam-teach", "address", "ann@example.org", "text", "x"}},
		{true, []string{"message-check", "address", "ann@example.org", "text", "x"}},
		{true, []string{"spf-check", "ip", "192.0.2.1", "from", "ann@example.org"}},
		{true, []string{"spam-digest", "address", "ann@example.org"}},
		{true, []string{"access-add", "address", "ann@example.org", "colleague", "root@example.org", "level", "read"}},
		{false, []string{"access-add", "address", "ann@example.org", "colleague", "eve@example.net", "level", "read"}},
		{false, []string{"access-add", "address", "root@example.org", "colleague", "dora@example.org", "level", "read"}},
		{false, []string{"account-offboard", "address", "ann@example.org", "successor", "eve@example.net"}},
		{false, []string{"account-offboard", "address", "nell@example.org", "successor", "dora@example.org"}},
		{false, []string{"account-admin", "address", "dora@example.org", "admin", "1"}},
		{false, []string{"group-add", "address", "all@example.org", "senders", "members", "members", "*@example.net"}},
		{false, []string{"account-add", "address", "test@example.org", "password", "test"}},
		{false, []string{"account-add", "address", "reception@example.org", "password", "Reception"}},
		{true, []string{"entry-remove", "address", "ann@example.org", "id", "rule"}},
		{false, []string{"entry-remove", "address", "ann@example.org", "id", "foreign"}},
		{false, []string{"entry-remove", "address", "ann@example.org", "id", "guarded"}},
		{false, []string{"entry-remove", "address", "ann@example.org", "id", "system"}},
		{false, []string{"account-disable", "address", "eve@example.net"}},
		{false, []string{"account-add", "address", "new@example.org", "admin", "1"}},
		{false, []string{"account-add", "address", `"x@example.org"@example.net`}},
		{false, []string{"account-password", "address", "root@example.org", "password", "mine now"}},
		{false, []string{"account-password", "address", "ROOT@Example.org", "password", "mine now"}},
		{false, []string{"account-password", "address", "nell@example.org", "password", "mine now"}}, // who administers another domain
		{false, []string{"password-add", "address", "nell@example.org", "name", "x"}},
		{false, []string{"token-add", "address", "root@example.org", "name", "x"}},
		{false, []string{"factor-remove", "address", "root@example.org"}},
		{false, []string{"session-end", "address", "root@example.org"}},
		{false, []string{"forward-set", "address", "root@example.org", "targets", "dora@example.org"}},
		{false, []string{"account-remove", "address", "root@example.org"}},
		{false, []string{"alias-add", "address", "x@example.net", "targets", "dora@example.org"}},
		{false, []string{"group-add", "address", "x@example.net", "senders", "members"}},
		{false, []string{"domain-directory", "domain", "example.net"}},
		{false, []string{"domain-set", "domain", "example.net", "catch_all", "dora@example.org"}},
		{false, []string{"domain-set", "domain", "example.org", "alias_of", "example.net"}},
		{false, []string{"domain-add", "domain", "example.org"}},
		{false, []string{"domain-remove", "domain", "example.org"}},
		{false, []string{"administrator", "domain", "example.org", "address", "ann@example.org"}},
		{false, []string{"spam-policy", "scope", "*"}},
		{false, []string{"spam-policy", "scope", ""}},
		{false, []string{"spam-teach", "text", "x"}},
		{false, []string{"message-check", "text", "x"}},
		{false, []string{"spf-check", "ip", "192.0.2.1", "from", "eve@example.net"}},
		{false, []string{"spam-digest", "address", "eve@example.net"}},
		{false, []string{"spam-forget", "address", "*"}},
		{false, []string{"spam-settings"}},
		{false, []string{"database-grant", "name", "shop", "address", "dora@example.org"}},
		{true, []string{"account-rename", "name", "ann@example.org", "to", "anne@example.org"}},
		{false, []string{"account-rename", "name", "ann@example.org", "to", "ann@example.net"}},
		{false, []string{"account-rename", "name", "root@example.org", "to", "x@example.org"}},
		{false, []string{"archive-auditor", "domain", "example.org", "address", "ann@example.org"}},
		{false, []string{"sso-ldap", "domain", "example.org"}},
		{false, []string{"import-apply", "csv", "address"}},
		{false, []string{"route-set", "domain", "example.org"}},
		{false, []string{"settings-apply", "text", "x"}},
		{false, []string{"invite"}},
		{false, []string{"verify"}},
		{false, []string{"errand-stop"}},
		{false, []string{"backup-restore", "name", "ann@example.org"}},
		{false, []string{"backup-restore", "name", "ann@example.org", "address", "ann@example.org", "domain", "example.org"}},
		{false, []string{"ban-lift", "network", "192.0.2.0/24"}},
	} {
		done := root.changes()
		status, body := dora.post("/admin/accounts", append(c.form[1:], "do", c.form[0], "sure", "1")...)
		if c.may != (status == 200) {
			t.Errorf("dora, %v: %d\n%s", c.form, status, body)
		}
		if !c.may && root.changes() != done {
			t.Errorf("dora, %v: asked %v", c.form, *root.asked)
		}
		for path, who := range map[string]*bench{"/admin/accounts": ann, "/admin/cluster": dora} {
			if status, _ := who.post(path, append(c.form[1:], "do", c.form[0], "sure", "1")...); status != 403 {
				t.Errorf("%s, %v: %d", path, c.form, status)
			}
		}
	}
	// Of an account that administers more than she does, she sees no more than the list says.
	if _, body := dora.get("/admin/accounts/nell@example.org"); strings.Contains(body, "My phone") || !strings.Contains(body, "administers more than you do") {
		t.Errorf("dora, nell:\n%s", body)
	}
}

// changes counts what was asked for but to be told something.
func (b *bench) changes() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, asked := range *b.asked {
		if _, what, _ := strings.Cut(asked, " "); !strings.Contains(what, ".list ") && !strings.Contains(what, ".salt ") &&
			!strings.Contains(what, ".totals ") && !strings.Contains(what, ".show ") {
			n++
		}
	}
	return n
}

func TestLines(t *testing.T) {
	at := time.Date(2026, 11, 22, 10, 0, 0, 0, time.UTC)
	p := newLines("x", []Sample{{At: at}, {At: at.Add(time.Minute), Received: 10}}, line{"received", func(s Sample) float64 { return s.Received }})
	if got := fmt.Sprintln(p.Lines, p.Top, p.Half); got != "[{received 0.0,120.0 600.0,0.0 10}] 10 5\n" {
		t.Error(got)
	}
	if !newLines("x", []Sample{{}}).Empty {
		t.Error("one minute is no line")
	}
	for n, want := range map[float64]float64{0: 1, 1: 1, 3: 5, 11: 20, 50: 50, 501: 1000} {
		if got := roundUp(n); got != want {
			t.Errorf("%v: %v", n, got)
		}
	}
}

func TestColumns(t *testing.T) {
	var c columns
	c.add("a", 50, 50)
	c.add("b", 0, 0.5)
	if got := fmt.Sprint(c.Bars(), c.Width()); got != "[{a 1 8 50 50 0 50} {b 11 8 100 0 98 2}] 20" {
		t.Error(got)
	}
}

// TestUntriedNodes: who sets a schedule of backups hears which nodes could not test the destination.
func TestUntriedNodes(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.answers["backup.set"] = `{"untried":["n3"]}`
	status, body := b.post("/admin/backups", "do", "backup-set", "where", "/srv/backups", "hours", "24", "days", "7", "weeks", "4", "months", "12")
	if status != 200 || !strings.Contains(body, "The schedule is saved") || !strings.Contains(body, "could not test the destination. Save the schedule again when they are back: <strong>n3</strong>") {
		t.Errorf("%d\n%s", status, body)
	}
}

func TestOverviewShowsTheFindings(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.answers["status"] = `{"ready":true}`
	b.answers["backup.status"] = `{"last":{"backup":{"time":"2026-12-18T00:00:00Z"}},"finding":{"status":"ok"}}`

	for status, want := range map[string]string{"ok": "All is well", "fail": "Master key (n2): gone."} {
		b.answers["doctor.quick"] = `[{"status":"` + status +
			`","node":"n2","texts":{"check":{"key":"finding.master-key"},"found":{"args":["gone"]}}}]`

		if _, page := b.get("/admin"); !strings.Contains(page, want) {
			t.Errorf("with a finding that is %s, want %q in:\n%s", status, want, page)
		}
	}
}

func TestTXTIsCopiedWithoutQuotes(t *testing.T) {
	b := newBench(t).as("root@example.org")
	b.answers["domain.dns"] = `[{"name":"example.org.","type":"TXT",
		"value":"\"p=ab\" \"cd\"","zone":"example.org"}]`
	_, page := b.get("/admin/domains/example.org")
	if !strings.Contains(page, ">p=abcd</span></tv-copy>") ||
		!strings.Contains(page, `IN TXT "p=ab" "cd"`) {
		t.Error(page)
	}
}
