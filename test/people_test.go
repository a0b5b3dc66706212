package test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// peopleNode hosts a.example and b.example, and can send nothing on.
type peopleNode struct{ *node }

func newPeopleNode(t *testing.T, addresses ...string) peopleNode {
	n := peopleNode{setUp(t, t.TempDir())}
	n.listen["submission"] = free(t)
	n.flags = []string{"--listen", n.listenFlag(), "--housekeeping", "100ms",
		"--login-throttle=off"}
	n.start()
	t.Cleanup(n.stop)
	n.run("route set * " + free(t) + " --tls none")
	n.run("domain add a.example")
	n.run("domain add b.example")
	n.command("address,password\n"+strings.Join(append(addresses, ""), ","+password+"\n"),
		"account", "import", "-")
	return n
}

func (n peopleNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// has checks that a text has some others, and not those that begin with "!".
func (n peopleNode) has(text string, wanted ...string) string {
	n.t.Helper()
	for _, w := range wanted {
		if part, not := strings.CutPrefix(w, "!"); strings.Contains(text, part) == not {
			_, main, _ := strings.Cut(text, "<h1")
			n.t.Errorf("want %q in %.1500s %.1500s", w, strings.Split(text, "<!")[0], main)
		}
	}
	return text
}

func (n peopleNode) run(line string, wanted ...string) string {
	n.t.Helper()
	return n.has(string(n.command(password, strings.Fields(line)...)), wanted...)
}

func (n peopleNode) refuses(line, why string) {
	n.t.Helper()
	_, err := n.try(password, strings.Fields(line)...)
	n.has(fmt.Sprint(err), why)
}

func (n peopleNode) until(line, wanted string) {
	n.t.Helper()
	n.wait(line+" says "+wanted, func() bool { return strings.Contains(n.run(line), wanted) })
}

// value is that of the first key of a name in some JSON.
func (n peopleNode) value(text, key string) string {
	n.t.Helper()
	m := regexp.MustCompile(`"` + key + `":"?([^",}]+)`).FindStringSubmatch(text)
	if m == nil {
		n.t.Fatalf("no %s in %s", key, text)
	}
	return m[1]
}

// later restarts the node with its clock ahead: one that jumps is not trusted.
func (n peopleNode) later(d time.Duration) {
	clock := filepath.Join(n.t.TempDir(), "clock")
	n.must(os.WriteFile(clock, []byte(d.String()), 0o600))
	n.stop()
	n.env = []string{"TRIVET_CLOCK_FILE=" + clock}
	n.start()
}

func (n peopleNode) connect() *rawIMAP {
	conn, err := dial(n.at("imap"), patience)
	n.must(err)
	return newRawIMAP(n.t, conn)
}

// imap logs in, and returns all replies.
func (n peopleNode) imap(user, password string, commands ...string) string {
	c := n.connect()
	defer c.Close()
	replies := c.command("LOGIN %q %q", user, password)
	for _, command := range commands {
		replies = append(replies, c.command("%s", command)...)
	}
	return string(replies)
}

// mail submits a message, or brings it from outside.
func (n peopleNode) mail(from, subject string, to ...string) {
	n.t.Helper()
	listener := "submission"
	if from == peopleStranger {
		listener = "smtp"
	}
	c, err := dialSMTP(n.at(listener))
	n.must(err)
	defer c.close()
	if from != peopleStranger {
		n.must(c.authenticate(from, password))
	}
	_, err = c.post(from, letter(from, to[0], subject), [2]string{}, to...)
	n.must(err)
}

const peopleStranger = "sender@elsewhere.example"

func (n peopleNode) url(path string) string { return "http://" + n.at("http") + path }

// peopleVisitor is a browser without script. Its answers begin with the status.
type peopleVisitor struct {
	peopleNode
	client *http.Client
}

func (n peopleNode) visitor(user string) peopleVisitor {
	jar, err := cookiejar.New(nil)
	n.must(err)
	v := peopleVisitor{n, &http.Client{Jar: jar, Timeout: patience}}
	if user != "" {
		n.has(v.post("/login", "next=/account&address="+user+"&password="+password), "200 OK")
	}
	return v
}

func (v peopleVisitor) read(r *http.Response, err error) string {
	v.t.Helper()
	v.must(err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	v.must(err)
	return r.Status + " " + r.Header.Get("Location") + "\n" + string(body)
}

func (v peopleVisitor) get(path string) string { return v.read(v.client.Get(v.url(path))) }

func (v peopleVisitor) post(path, form string) string {
	values, err := url.ParseQuery(form)
	v.must(err)
	return v.read(v.client.PostForm(v.url(path), values))
}

func (v peopleVisitor) bearing(token, path, body string) string {
	r, err := http.NewRequest(http.MethodPost, v.url(path), strings.NewReader(body))
	v.must(err)
	r.Header.Set("Authorization", "Bearer "+token)
	return v.read(v.client.Do(r))
}

// site deploys one that only its owner may see.
func (n peopleNode) site(owner, text string) {
	dir := n.t.TempDir()
	n.must(os.WriteFile(filepath.Join(dir, "index.html"), []byte(text), 0o600))
	n.run("site add home --host home.example --allow " + owner)
	n.run("site grant home " + owner + " owner")
	n.run("site deploy home " + dir)
}

// groupware gives an account an event, and a card that is long enough to be compressed.
func (n peopleNode) groupware(owner, text string) {
	for path, lines := range map[string]string{
		"calendars/" + owner + "/calendar/e.ics": "BEGIN:VCALENDAR VERSION:2.0 BEGIN:VEVENT " +
			"UID:e DTSTART:20300101T100000Z SUMMARY:" + text + " END:VEVENT END:VCALENDAR ",
		"addressbooks/" + owner + "/contacts/c.vcf": "BEGIN:VCARD VERSION:3.0 UID:c FN:" + text +
			" NOTE:" + strings.Repeat(text, 2000) + " END:VCARD ",
	} {
		n.has(n.basic(owner, "PUT", "", "/dav/"+path, strings.ReplaceAll(lines, " ", "\r\n")),
			"201 ")
	}
}

// basic makes a request with a password, to this node under a name.
func (n peopleNode) basic(user, method, host, path, body string) string {
	r, err := http.NewRequest(method, n.url(path), strings.NewReader(body))
	n.must(err)
	r.Host = host
	r.SetBasicAuth(user, password)
	return n.visitor("").read(http.DefaultTransport.RoundTrip(r))
}

func TestPeopleRename(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, "ann@a.example", "bob@b.example")
	for _, line := range []string{"alias add info@b.example ann@a.example",
		"group add team@a.example ann@a.example --owner ann@a.example",
		"forward add bob@b.example ann@a.example --keep",
		"database create shop --owner ann@a.example",
		"domain set b.example --catch-all ann@a.example", "spam policy ann@a.example --junk 0.95",
		"domain administrator a.example ann@a.example",
		"imap withhold NOTIFY --account ann@a.example",
	} {
		n.run(line)
	}
	n.imap("bob@b.example", password, "SETACL INBOX ann@a.example lr")
	n.mail(peopleStranger, "before", "ann@a.example")
	n.site("ann@a.example", "welcome")
	n.groupware("ann@a.example", "wedding")
	const shared = `STATUS "Other Users/bob@b.example/INBOX" (MESSAGES)`
	open, browser := n.connect(), n.visitor("ann@a.example")
	defer open.Close()
	open.command("LOGIN ann@a.example %q", password)
	settings, keys := n.run("settings export"), n.run("domain dkim list a.example")

	n.refuses("account rename ann@a.example bob@b.example", "in use")
	n.refuses("domain rename a.example b.example", "addresses of its own")
	n.run("domain add d.example")
	n.run("archive retain d.example 1")
	n.refuses("domain rename a.example d.example", "an archive of its own")
	n.run("domain remove d.example")
	admin := n.visitor("admin@" + domain)
	n.has(admin.post("/admin/accounts", "do=account-rename&name=ann@a.example&to=jo@a.example"),
		"Renamed:")
	n.run("domain rename a.example c.example")
	n.run("settings export", "!@a.example", "spam.'jo@c.example'", "owner = 'jo@c.example'")
	n.refuses("account add jo@a.example", "in use")
	n.refuses("account set jo@a.example --disabled --dry-run", "is now jo@c.example")
	n.refuses("account erase jo@a.example --removed", "in use")
	n.run("imap withheld", "jo@c.example")
	n.run("domain dkim list a.example", keys)
	n.run("domain dkim list c.example", "active")
	n.has(string(open.command(shared)), "MESSAGES 0")
	n.has(browser.get("/admin/accounts"), "200 OK", "jo@c.example")
	for i, name := range []string{"ann@a.example", "ann@c.example", "jo@a.example",
		"jo@c.example"} {
		n.mail(name, fmt.Sprint("as-", i), name)
		n.has(n.basic(name, "GET", "", "/dav/calendars/"+name+"/calendar/e.ics", ""), "wedding")
		n.has(n.imap(name, password, "SELECT INBOX", shared), fmt.Sprint(i+2, " EXISTS"), "t3 OK")
	}
	n.has(n.basic("jo@c.example", "GET", "home.example", "/", ""), "welcome")
	n.has(n.basic("bob@b.example", "GET", "home.example", "/", ""), "403 ")
	n.has(n.imap("info@b.example", password), "t1 NO")

	// The way back leaves nothing behind.
	n.run("domain rename c.example a.example")
	n.run("account rename jo@a.example ann@a.example")
	n.run("domain remove c.example")
	n.run("alias remove jo@a.example")
	n.has(n.imap("jo@a.example", password), "t1 NO")
	n.run("settings export", settings)

	// The next holder of an address gets nothing that was granted to it.
	n.run("account rename ann@a.example jo@a.example")
	n.run("alias remove ann@a.example")
	n.run("account set ann@a.example --password-stdin")
	n.has(n.basic("jo@a.example", "GET", "home.example", "/", ""), "welcome")
	n.has(n.basic("ann@a.example", "GET", "home.example", "/", ""), "403 ")
	n.verify()
}

func TestPeopleAPI(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, "boss@a.example", "bob@b.example")
	n.run("domain administrator b.example boss@a.example")
	token := n.value(n.run("api token add hr read accounts --domain a.example --days 1"), "token")
	v := n.visitor("admin@" + domain) // whose session counts for nothing
	csv := func(text string) string {
		return `{"csv":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"}`
	}
	for _, c := range [][]string{
		{"account/set", `{"address":"ann@a.example","password":"open sesame"}`, `"create"`},
		{"account/set", `{"address":"ann@a.example","admin":true}`, "400 ", "unknown field"},
		{"account/set", `{"address":"x@a.example","ADDRESS":"bob@b.example"}`, "403 "},
		{"account/set", `{"address":" mailto:Boss@a.example","password":"x"}`, "403 "},
		{"account/import", csv("address\ncy@a.example\nbob@b.example"), "403 "},
		{"account/import", strings.Replace(csv("address,quota\ncy@a.example,much\nbob@b.example,"),
			"{", `{"skip_invalid":true,`, 1), "403 "},
		{"account/import", csv("address\ncy@a.example"), `"create"`, `"password"`},
		{"account/rename", `{"name":"ann@a.example","to":"ann@b.example"}`, "403 "},
		{"account/remove", `{"name":"ann@a.example"}`, "403 ", "role remove"},
		{"account/show", `{"name":"nobody@a.example"}`, "404 "},
		{"account/show", `{"name":"boss@a.example"}`, n.run("account show boss@a.example")},
		{"account/list", "", "ann@a.example", "!b.example"},
		{"account/list?limit=1&offset=1", "", "boss@a.example", "!ann@", "!cy@"},
		{"account/list?search=BO", "", "boss@a.example", "!ann@", "!bob@"},
		{"account/list", `{"domain":["b.example"]}`, "403 "},
		{"account/list?limit=-1", "", "400 ", "limit"},
		{"account/list?page=2", "", "400 ", "page"},
		{"alias/list?search=postmaster", "", "postmaster@a.example", "!b.example", "!abuse"},
		{"domain/list", "", "a.example", "!b.example"},
	} {
		n.has(v.bearing(token, "/api/v1/admin/"+c[0], c[1]), c[2:]...)
	}
	n.has(n.imap("ann@a.example", "open sesame"), "t1 OK")
	n.wait("the audit log",
		func() bool { return strings.Contains(v.get("/admin/audit?who=token+hr"), "cy@a.") })

	var compact bytes.Buffer
	n.must(json.Compact(&compact, []byte(n.run("api describe", `"quota_bytes"`))))
	n.has(v.get("/api/v1/admin/openapi.json"), compact.String())
	var api struct {
		Paths map[string]struct {
			Post struct{ OperationID, Summary string }
		}
	}
	n.must(json.Unmarshal(compact.Bytes(), &api))
	for path, p := range api.Paths {
		n.has(v.bearing("", path, "{}"), "401 ")
		n.run(strings.ReplaceAll(p.Post.OperationID, ".", " ")+" --help", p.Post.Summary)
	}

	n.has(v.post("/admin/provisioning", "do=import-try&csv=address%0Adi@a.example"), "Create di@")
	n.has(v.post("/admin/provisioning", "do=import-apply&csv=address%0Adi@a.example"), "only now")
	n.has(v.post("/admin/provisioning",
		"do=import-apply&skip_invalid=1&csv=address%0Adi@a.example%0Ax@elsewhere.example"),
		"Found 2: 0 imported, 1 already here, 1 skipped.", "line 3: elsewhere.example")
	other := regexp.MustCompile(`trivet_admin_\w+`).FindString(
		v.post("/admin/provisioning", "do=api-token-add&name=all&role=read"))
	n.later(25 * time.Hour)
	n.has(v.bearing(token, "/api/v1/admin/account/list", ""), "401 ")
	n.has(v.bearing(other, "/api/v1/admin/account/list", ""), "bob@b.example")
	n.run("api token remove all")
	n.has(v.bearing(other, "/api/v1/admin/account/list", ""), "401 ")
}

func TestPeopleDomainAdministrator(t *testing.T) {
	t.Parallel()
	n := newPeopleNode(t, "ann@a.example", "bob@b.example")
	n.run("domain administrator a.example ann@a.example")
	n.run("forward add bob@b.example private@far.example --keep")
	n.run("alias add out@a.example onward@far.example")
	n.run("alias add desk@a.example helper@far.example")
	n.mail("ann@a.example", "ours", "client@far.example", "bob@b.example")
	n.mail("bob@b.example", "theirs", "ann@a.example", "desk@a.example", "blind@far.example")
	n.mail(peopleStranger, "both", "ann@a.example", "out@a.example", "bob@b.example")
	v := n.visitor("ann@a.example")
	for _, path := range []string{"/admin/queue", "/admin/trace?q=ann@a.example"} {
		n.has(v.get(path), "client@", "onward@", "helper@", "!private@", "!blind@")
	}
	n.has(v.get("/admin/trace?q="+peopleStranger), "onward@", "!bob@")
	n.has(v.get("/admin/trace?q=blind@far.example"), "200 OK", "!timeline")

	n.run("domain rename a.example c.example")
	n.has(v.get("/admin/queue"), "client@", "onward@", "helper@", "!private@")

	id := n.value(n.run("queue list --to blind@far.example"), "id")
	n.has(v.post("/admin/queue", "do=queue-erase&sure=1&id="+id), "404 ")
	n.wait("her mail is dropped", func() bool { // not while it is being tried
		return !strings.Contains(v.post("/admin/queue", "do=queue-erase&sure=1&all=1"), "@far.")
	})
	n.has(v.get("/admin/queue"), `!"count">1<`, `!"count">2<`, `!"count">3<`)
	n.run("queue list", "private@", "blind@")
}

func TestPeopleReportsOfOtherDomains(t *testing.T) {
	t.Parallel()
	w, n := newWorld(t), newPeopleNode(t, "ann@a.example")
	w.address("elsewhere.example")
	w.record(`_dmarc.elsewhere.example. 60 IN TXT "v=DMARC1; p=reject"`)
	n.flags = append(n.flags, "--resolver", w.dns)
	n.later(0)
	dmarc, tls := n.reported()
	v := n.visitor("ann@a.example")
	for _, c := range [][2]string{{"a.example", "!Elsewhere"}, {domain, "Elsewhere"}} {
		n.run("domain administrator " + c[0] + " ann@a.example")
		for _, path := range []string{"", "/tls", "/dmarc/" + dmarc, "/tls/" + tls} {
			n.has(v.get("/admin/reports"+path), c[1])
		}
	}
}
