package mail

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// heavyUser is an account with large data, and its clients.
type heavyUser struct {
	harness.Visitor
	name, address string
	vars          jmaptest.Vars
	inbox         int64
}

func newHeavyUser(n harness.Office, name string) *heavyUser {
	u := &heavyUser{name: name, address: name + "@" + domain}
	u.Visitor = n.Visitor(u.address)
	u.Client.Timeout = 0
	c := jmaptest.NewClient(n.T, n.URL(""), u.address, password)
	c.Session().Want(`{"primaryAccounts":{"` + jmap.Mail + `":"{{me}}"}}`)
	c.Call(`Mailbox/query {"accountId":"{{me}}","filter":{"role":"inbox"}}`).Want(`{"ids":["{{inbox}}"]}`)
	u.vars = c.Vars
	u.inbox = objectid.ParseMailbox(c.Vars["inbox"])
	return u
}

var errBusy = errors.New("the node is busy")

// ask sends a request, whose response must have at least some bytes.
func (u *heavyUser) ask(method, path, body string, least int) error {
	r, err := http.NewRequest(method, u.URL(path), strings.NewReader(body))
	if err != nil {
		return err
	}
	r.SetBasicAuth(u.address, password)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept-Encoding", "identity")
	response, err := u.Client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	start, _ := io.ReadAll(io.LimitReader(response.Body, 1000)) // the next read reports an error
	rest, err := io.Copy(io.Discard, response.Body)
	switch size := len(start) + int(rest); {
	case response.StatusCode == http.StatusServiceUnavailable, bytes.Contains(start, []byte("serverUnavailable")):
		return errBusy
	case response.StatusCode/100 != 2, size < least:
		return fmt.Errorf("%s %s: %s with %d bytes: %s", method, path, response.Status, size, start)
	}
	return err
}

func (u *heavyUser) call(method, arguments string, least int) error {
	return u.ask("POST", jmap.APIPath, fmt.Sprintf(`{"using":[%q,%q,%q],"methodCalls":[[%q,{"accountId":%q,%s},"0"]]}`,
		jmap.Core, jmap.Mail, jmap.Contacts, method, u.vars["me"], arguments), least)
}

// pop3 logs in and sends a command with a response of several lines.
func (u *heavyUser) pop3(command string) error {
	c, err := textproto.Dial("tcp", u.At("pop3"))
	if err != nil {
		return err
	}
	defer c.Close()
	c.PrintfLine("USER %s\r\nPASS %s\r\n%s", u.address, password, command)
	for range 4 {
		if line, err := c.ReadLine(); strings.Contains(line, "[SYS/TEMP]") {
			return errBusy
		} else if !strings.HasPrefix(line, "+OK") {
			return fmt.Errorf("POP3: %q, %v", line, err)
		}
	}
	_, err = io.Copy(io.Discard, c.DotReader())
	return err
}

func (u *heavyUser) book() string { return "/dav/addressbooks/" + u.address + "/contacts/" }

func filled(line string, size int) string { return strings.Repeat(line, size/len(line)) }

func memoryNode(t *testing.T, flags []string, accounts ...string) harness.Office {
	o := harness.ClusterOptions{More: []string{"pop3"}, Flags: append(flags, "--egress-allow", "127.0.0.1")}
	o.Env = func(int) []string { return []string{"GOGC="} } // the node paces its collector, as in production
	return harness.Office{Node: harness.StartCluster(t, 1, o, accounts...).Leader()}
}

// heavyLoad is a request that each account sends eight times at once.
type heavyLoad struct {
	name string
	send func(*heavyUser) error
}

// fill stores the largest HTML message, the largest one that can be quoted, a long conversation and the
// largest card. mb is the number of bytes that stands for a megabyte.
func (u *heavyUser) fill(mb int) {
	const html = "Content-Type: text/html\n\n"
	u.Put(u.name, "INBOX", 0, html+filled("<p>"+filled("word ", 900)+"\n", 49*mb), html+filled(filled("<br>word ", 900)+"\n", 3*mb))
	var thread []string
	for i := range 30 {
		thread = append(thread, fmt.Sprintf("References: <long@x>\nSubject: %d\n\n%s", i, filled(filled("<&>", 900)+"\n", mb/2)))
	}
	u.Put(u.name, "INBOX", 0, thread...)
	u.Put(u.name, "INBOX", 0, html+filled("<p>"+filled("word ", 900)+"\n", 6<<20)) // too large to buffer in a short run too
	u.Must(u.ask("PUT", u.book()+"c.vcf", "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:c\r\nFN:c\r\n"+
		filled("NOTE:a note of a few words\r\n", 2*mb)+"END:VCARD\r\n", 0))
}

func heavyLoads(mb int) []heavyLoad {
	values := `"values":[` + filled(`"a value",`, 9*mb) + `0]`
	message := `{"recipient":"sink@` + domain + `","subject":"s","attachments":[{"filename":"f","content":"` + filled("AAAA", 13*mb) + `"}]}`
	const convert = `<addressbook-query xmlns="urn:ietf:params:xml:ns:carddav"><prop xmlns="DAV:">
		<address-data xmlns="urn:ietf:params:xml:ns:carddav" version="4.0"/></prop><filter/></addressbook-query>`
	page := func(path string, least int) func(*heavyUser) error {
		return func(u *heavyUser) error { return u.ask("GET", fmt.Sprintf(path, u.inbox), "", least) }
	}
	return []heavyLoad{
		{"bodies", func(u *heavyUser) error { return u.call("Email/get", `"fetchAllBodyValues":true`, 60*mb) }},
		{"values", func(u *heavyUser) error { return u.call("Core/echo", values, 8*mb) }},
		{"contacts", func(u *heavyUser) error { return u.call("ContactCard/get", `"ids":null`, mb) }},
		{"DAV", func(u *heavyUser) error { return u.ask("REPORT", u.book(), convert, mb) }},
		{"POP3", func(u *heavyUser) error { return u.pop3("RETR 1") }},
		{"API", func(u *heavyUser) error { return u.ask("POST", "/api/v1/mail", message, 0) }},
		{"frame", page("/mail/m/%d/1/html/1", 7*mb)},
		{"quotation", page("/mail/m/%d/2/quotation?for=forward", 2*mb)},
		{"conversation", page("/mail/b/%d/3?show=all", 2*mb)},
	}
}

// mixed returns a load that takes its requests from all loads in turn.
func mixed(loads []heavyLoad) heavyLoad {
	var next atomic.Int32
	return heavyLoad{send: func(u *heavyUser) error { return loads[int(next.Add(1))%len(loads)].send(u) }}
}

// TestHeaviestRequests lets four accounts send the heaviest requests of each kind while a fifth receives
// and reads mail. A long run has the real sizes and the default budget, and the kernel refuses the node
// more than 1 GiB.
func TestHeaviestRequests(t *testing.T) {
	t.Parallel()
	mb, limit, flags := 1_000_000, int64(1<<30), []string(nil)
	if !need.IsLong() {
		mb, limit, flags = 20_000, 384<<20, []string{"--request-memory", "48MiB"}
	}
	n := memoryNode(t, flags, "a", "b", "c", "d", "light", "sink")
	if need.IsLong() {
		n.Must(need.Command(t, "prlimit", fmt.Sprint("--pid=", n.Process.Process.Pid), fmt.Sprint("--data=", limit)).Run())
	}
	var users []*heavyUser
	for _, name := range []string{"a", "b", "c", "d"} {
		u := newHeavyUser(n, name)
		u.fill(mb)
		users = append(users, u)
	}
	light := newHeavyUser(n, "light")
	measure := func(name string, load func(*testing.T)) {
		n.Step(name, func(t *testing.T) {
			n.ResetPeak()
			rounds, slowest := light.readMailDuring(func() { load(t) })
			t.Logf("peak %d MiB; %d messages received and read, the slowest in %v", n.PeakMemory()>>20, rounds, slowest)
			if n.PeakMemory() > limit {
				t.Errorf("the node has used more than %d MiB", limit>>20)
			}
		})
	}
	for _, load := range heavyLoads(mb) {
		measure(load.name, func(t *testing.T) { load.run(t, users) })
	}
	if need.IsLong() {
		measure("mixed", func(t *testing.T) { mixed(heavyLoads(mb)).run(t, users) })
	}
	called := addWebHooks(n, users)
	measure("hooks", func(t *testing.T) {
		raw := "From: " + harness.Stranger + "\r\nContent-Type: text/html\r\n\r\n" + filled("<p>"+filled("word ", 900)+"\r\n", 49*mb)
		for _, u := range users {
			if err := n.Inbound(harness.Stranger, u.address, []byte(raw)); err != nil {
				t.Error(err)
				return
			}
		}
		n.Wait("all webhooks", func() bool { return int(called.Load()) >= hooksEach*len(users) })
	})
}

// run sends the requests. Some may be refused, but not all of an account.
func (l heavyLoad) run(t *testing.T, users []*heavyUser) {
	var all sync.WaitGroup
	served := make([]atomic.Int32, len(users))
	for i := range len(users) * jmap.MaxConcurrentRequests {
		all.Go(func() {
			if err := l.send(users[i%len(users)]); err == nil {
				served[i%len(users)].Add(1)
			} else if err != errBusy {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for i, u := range users {
		if served[i].Load() == 0 {
			t.Errorf("no request of %s was served", u.address)
		}
	}
}

// readMailDuring receives messages by SMTP and reads them by JMAP and in the webmail while a load runs.
func (u *heavyUser) readMailDuring(load func()) (rounds int, slowest time.Duration) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		load()
	}()
	for rounds = 1; ; rounds++ {
		began := time.Now()
		err := u.Inbound(harness.Stranger, u.address, harness.PlainMessage(harness.Stranger, u.address, fmt.Sprint(began.UnixNano())))
		err = errors.Join(err, u.call("Email/query", `"limit":1`, 0), u.ask("GET", fmt.Sprintf("/mail/b/%d/1", u.inbox), "", 0))
		if err != nil {
			u.T.Errorf("mail does not flow: %v", err)
		}
		slowest = max(slowest, time.Since(began))
		select {
		case <-done:
			return rounds, slowest
		case <-time.After(time.Second / 2): // paces the load
		}
	}
}

var hooksEach = harness.Size(2, 10)

func addWebHooks(n harness.Office, users []*heavyUser) *atomic.Int32 {
	var called atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		called.Add(1)
	}))
	n.T.Cleanup(receiver.Close)
	for _, u := range users {
		for i := range hooksEach {
			n.Run(fmt.Sprintf("webhook add %s h%d %s --event mail.received", u.address, i, receiver.URL))
		}
	}
	return &called
}

// TestProtocolsShareOneBudget lets an unfinished upload hold Ann's whole share. Her requests then wait,
// whatever their protocol, and Bob's do not.
func TestProtocolsShareOneBudget(t *testing.T) {
	t.Parallel()
	n := memoryNode(t, []string{"--request-memory", "32MiB"}, "ann", "bob")
	ann, bob := newHeavyUser(n, "ann"), newHeavyUser(n, "bob")
	upload, err := textproto.Dial("tcp", n.At("http"))
	n.Must(err)
	defer upload.Close()
	upload.PrintfLine("POST %s HTTP/1.1\r\nHost: %s\r\nAuthorization: Basic %s\r\nContent-Type: application/json\r\n"+
		"Content-Length: 9000000\r\nExpect: 100-continue\r\n", jmap.APIPath, n.At("http"), harness.Base64Of(ann.address+":"+password))
	line, _ := upload.ReadLine()
	n.Has(line, "100 Continue")

	var freed atomic.Bool
	var all sync.WaitGroup
	for _, request := range []heavyLoad{
		{"JMAP", func(u *heavyUser) error { return u.call("Mailbox/get", `"ids":null`, 0) }},
		{"DAV", func(u *heavyUser) error { return u.ask("PROPFIND", u.book(), "", 0) }},
		{"POP3", func(u *heavyUser) error { return u.pop3("LIST") }},
		{"API", func(u *heavyUser) error {
			return u.ask("POST", "/api/v1/mail", `{"recipient":"`+u.address+`","subject":"s","text":"t"}`, 0)
		}},
		{"webmail", func(u *heavyUser) error { return u.ask("GET", "/mail", "", 0) }},
	} {
		all.Go(func() {
			if err := request.send(ann); err != nil || !freed.Load() {
				t.Errorf("%s has not waited for memory: %v", request.name, err)
			}
		})
		n.Must(errors.Join(request.send(bob), request.send(bob)))
	}
	n.Wait("five waiting requests", func() bool { return n.Metric("trivet_request_memory_waiting") == 5 })
	freed.Store(true)
	upload.Close()
	all.Wait()
}
