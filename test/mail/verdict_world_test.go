package mail

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"trivet/test/internal/harness"
)

// The clients of the model. The names of slowClient never resolve.
const (
	promptClient = "127.0.1.1"
	slowClient   = "127.0.2.2"
)

// verdictWorld is a node among mocks of the DNS, clamd, rspamd, a webhook and another mail server.
type verdictWorld struct {
	*harness.Node
	far   *harness.Sink
	hooks sync.Map // the body and the place of each call
}

// newScannedNode returns a node with both scanners, for which clients on loopback count as remote.
func newScannedNode(t *testing.T, w *harness.World) *harness.Node {
	for _, record := range []string{
		"1.1.0.127.in-addr.arpa. PTR client.example.", "client.example. A " + promptClient,
		"2.2.0.127.in-addr.arpa. PTR a.slow.example.", "2.2.0.127.in-addr.arpa. PTR b.slow.example.",
		"2.2.0.127.in-addr.arpa. PTR c.slow.example.",
		`far.example. TXT "v=spf1 ip4:127.0.0.0/16 -all"`, "far.example. MX 10 mx.sink.example.",
		`_dmarc.far.example. TXT "v=DMARC1; p=reject"`, `_dmarc.bank.example. TXT "v=DMARC1; p=reject"`,
		`_dmarc.bank.failing. TXT "v=DMARC1; p=reject"`, `_dmarc.junk.example. TXT "v=DMARC1; p=quarantine"`,
		`_dmarc.lenient.example. TXT "v=DMARC1; p=none"`,
	} {
		w.Record(record)
	}
	w.DNS = serveFaultyDNS(t, w)

	n := w.Appliance(domain)
	n.Command("", "spam", "settings", "--local", "10.0.0.0/8", "--greylist", "off", "--rate", "0",
		"--clamd", mockClamd(t), "--rspamd", mockRspamd(t))
	return n
}

// serveFaultyDNS serves the records of w, except for names that say how they fail.
func serveFaultyDNS(t *testing.T, w *harness.World) string {
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { packets.Close() })

	go dns.ActivateAndServe(nil, packets, dns.HandlerFunc(func(out dns.ResponseWriter, q *dns.Msg) {
		switch name := q.Question[0].Name; {
		case strings.Contains(name, "slow."):
		case strings.Contains(name, "broken."), name == "_dmarc.failing.", name == "_dmarc."+unreachableOwn+".":
			out.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeServerFailure))
		default:
			w.ServeDNS(out, q)
		}
	}))
	return packets.LocalAddr().String()
}

// askedOf returns the outcome that a message asks of a scanner, in the field X-NAME.
func askedOf(scanner string, text []byte) outcome {
	_, rest, _ := strings.Cut(string(text), "X-"+scanner+": ")
	value, _, _ := strings.Cut(rest, "\r")
	return outcome(value)
}

func mockClamd(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go answerAsClamd(conn)
		}
	}()
	return l.Addr().String()
}

func answerAsClamd(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	if command, _ := in.ReadString(0); command != "zINSTREAM\x00" {
		return
	}

	var text bytes.Buffer
	var size uint32
	for binary.Read(in, binary.BigEndian, &size) == nil && size > 0 {
		io.CopyN(&text, in, int64(size))
	}

	switch askedOf("Clamd", text.Bytes()) {
	case bad:
		io.WriteString(conn, "stream: Test.Mark FOUND\x00")
	case slow:
		io.Copy(io.Discard, in)
	case broken:
	default:
		io.WriteString(conn, "stream: OK\x00")
	}
}

func mockRspamd(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const answer = `{"action": %q, "score": 0, "required_score": 15}`
		text, _ := io.ReadAll(r.Body)

		switch asked := askedOf("Rspamd", text); asked {
		case bad:
			fmt.Fprintf(w, answer, "add header")
		case rspamdRejects, rspamdDefers:
			fmt.Fprintf(w, answer, asked)
		case slow:
			<-r.Context().Done()
		case broken:
			w.WriteHeader(http.StatusInternalServerError)
		default:
			fmt.Fprintf(w, answer, "no action")
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// domainSettings holds the addresses of the domain for one policy.
const domainSettings = `
domain."POLICY.example" = {}
account."box@POLICY.example" = {}
account."keep@POLICY.example" = {}
account."away@POLICY.example" = {}
account."member@POLICY.example" = {}
account."redirect@POLICY.example" = {}
account."pass@POLICY.example" = {}
account."from-POLICY@usual.example" = {}
alias."alias@POLICY.example" = ["alias.POLICY@far.example"]
forward."keep@POLICY.example" = {targets = ["keep.POLICY@far.example"], keep = true}
forward."away@POLICY.example" = {targets = ["away.POLICY@far.example"], keep = false}
group."group@POLICY.example" = {owner = "member@POLICY.example", senders = "anyone", members = ["member@POLICY.example", "group.POLICY@far.example"]}
database."tables_POLICY" = {owner = "box@POLICY.example"}
`

// policySettings gives the domains their policies.
const policySettings = `
spam."off.example".mode = "off"
spam."never.example".reject = 1.0
`

// listSettings has the domains' lists. Allowing lenient.example must not admit its forgers.
const listSettings = `
senders."allow.example".allow = ["far.example", "lenient.example", "junk.example", "bank.example"]
senders."block.example".block = ["far.example"]
senders."refuse.example".reject = ["far.example"]
`

// recordingApp reports each message that it gets to the webhook at URL.
const recordingApp = `export default {
  async email(message) { await fetch('URL/app/' + message.to, {method: 'POST', body: message.headers.get('subject')}) },
}`

func newVerdictWorld(t *testing.T) *verdictWorld {
	world := harness.NewWorld(t)
	w := &verdictWorld{far: world.Sink("sink.example"), Node: newScannedNode(t, world)}
	w.Stop()
	w.Flags = append(w.Flags, "--egress-allow", "127.0.0.1/32", "--smtp-connections-per-address", "0", "--connection-rate", "0")
	w.Start()

	// The second list fails its test, and lists the sender of every message.
	for _, name := range []string{"bad.example.dbl", "invalid.all", "far.example.all"} {
		world.Record(name + ".example. A 127.0.1.2")
	}
	w.Command("", "spam", "dnsbl", "add", "dbl.example", "--domains", "--points", "4")
	w.Command("", "spam", "dnsbl", "add", "all.example", "--domains", "--points", "4")

	settings := policySettings
	for _, policy := range policies {
		settings += strings.ReplaceAll(domainSettings, "POLICY", policy)
	}
	w.Command("", "settings", "apply", w.file("settings.toml", settings))
	if _, err := w.Try("", "settings", "apply", w.file("lists.toml", listSettings)); err != nil {
		t.Error(err)
	}

	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.hooks.Store([2]string{string(body), strings.ReplaceAll(r.URL.Path[1:], "/", " ")}, true)
	}))
	t.Cleanup(hook.Close)
	w.addReaders(hook.URL)
	return w
}

// addReaders sets up the scripts, automatic replies, hooks, inbox tables and the application.
func (w *verdictWorld) addReaders(hook string) {
	var inboxes []string
	for _, policy := range policies {
		at := "@" + policy + ".example"
		for name, target := range map[string]string{"redirect": "redirect." + policy + "@far.example", "pass": "from-" + policy + "@usual.example"} {
			w.Command("", "sieve", "set", name+at, "main", w.file("script", fmt.Sprintf("redirect %q;", target)), "--activate")
		}

		w.Command("I am away.", "vacation", "set", "box"+at)
		w.Command("", "webhook", "add", "box"+at, "all", hook+"/hook/box"+at, "--event", "mail.received")
		w.Command("", "database", "inbox", "tables_"+policy, "box"+at)
		w.Command("", "database", "inbox", "tables_"+policy, "away"+at)
		inboxes = append(inboxes, "--inbox", "box"+at)
	}

	w.Command("", "site", "add", "reader", "--host", "reader."+domain)
	w.Command("", append([]string{"site", "set", "reader"}, inboxes...)...)
	w.Command("", "site", "deploy", "reader", filepath.Dir(w.file("_worker.js", strings.ReplaceAll(recordingApp, "URL", hook))))
}

// file writes a file into a new directory, and returns its path.
func (w *verdictWorld) file(name, text string) string {
	return harness.Client{T: w.T.(*testing.T), Home: w.T.TempDir()}.Write(name, text)
}

// send offers the message of a case, and returns the code of the last reply.
func (w *verdictWorld) send(c verdictCase) (int, error) {
	var to []string
	for _, r := range c.to {
		to = append(to, r.address())
	}
	letter := func(author string) []byte {
		return fmt.Appendf(nil, "From: %s\r\nTo: %s\r\nSubject: %s\r\nMessage-ID: <%[3]s@far.example>\r\n"+
			"X-Clamd: %s\r\nX-Rspamd: %s\r\n\r\nThe minutes are at https://%s.example/minutes\r\n",
			author, strings.Join(to, ", "), c.name, c.clamd, c.rspamd, c.blockList)
	}

	if c.submitted {
		_, err := w.Submit("admin@"+domain, append([]byte("Precedence: bulk\r\n"), letter("admin@"+domain)...), [2]string{}, to...)
		return replyCode(err), err
	}

	client := promptClient
	if c.slowClient {
		client = slowClient
	}
	err := sendFrom(w.Node, client, c.name+"@far.example", letter("sam@"+strings.ReplaceAll(c.author, "CASE", c.name)), to...)
	return replyCode(err), err
}

// sendFrom offers a message to port 25 from an address on loopback.
func sendFrom(n *harness.Node, client, sender string, text []byte, to ...string) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	conn, err := dialer.Dial("tcp", n.At("smtp"))
	if err != nil {
		return err
	}
	c, err := harness.GreetSMTP(conn)
	if err != nil {
		return err
	}
	defer c.Close()

	_, err = c.Post(sender, text, [2]string{}, to...)
	return err
}

// replyCode returns the SMTP code of a transaction's result, or 0 if there was no reply.
func replyCode(err error) int {
	if err == nil {
		return 250
	}
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return reply.Code
	}
	return 0
}

var (
	caseName    = regexp.MustCompile(`case\d{4}`)
	replyAuthor = regexp.MustCompile(`box@\w+\.example`)
)

// places returns where the copies of each case are.
func (w *verdictWorld) places() map[string][]string {
	found := map[string][]string{}
	note := func(text, place string) {
		name := caseName.FindString(text)
		found[name] = append(found[name], place)
	}
	query := func(database, sql string) {
		for row := range strings.Lines(string(w.Plain("sql", "-d", database, "--csv", "-c", sql))) {
			subject, place, _ := strings.Cut(strings.TrimSpace(row), ",")
			note(subject, place)
		}
	}

	query("mail", "SELECT subject, mailbox || ' ' || account FROM message")
	for _, policy := range policies {
		query("tables_"+policy, "SELECT subject, 'table ' || recipient FROM mail_inbox")
	}
	for call := range w.hooks.Range {
		note(call.([2]string)[0], call.([2]string)[1])
	}

	for _, m := range w.far.Got() {
		for _, to := range m.To {
			if caseName.MatchString(to) {
				note(to, "reply "+replyAuthor.FindString(m.Data))
			} else {
				note(m.Data, "sent "+to)
			}
		}
	}
	for _, h := range heldMail(w.Node) {
		for _, to := range h.Recipients {
			note(h.Subject, "held "+to)
		}
	}
	return found
}

type heldCopy struct {
	ID         json.Number
	Subject    string
	Recipients []string
	Virus      bool
}

// heldMail returns the held copies, or none if the node cannot list them.
func heldMail(n *harness.Node) (all []heldCopy) {
	out, _ := n.Try("", "spam", "quarantine", "list", "--limit", "1000")
	json.Unmarshal(out, &all)
	return all
}

// releaseAll releases the held junk, and tries that with one virus.
func (w *verdictWorld) releaseAll() {
	all := heldMail(w.Node)
	release := []string{"spam", "quarantine", "release"}

	virus := all[slices.IndexFunc(all, func(h heldCopy) bool { return h.Virus })]
	if out, err := w.Try("", append(release, virus.ID.String())...); err == nil {
		w.T.Errorf("releasing a virus gave %s, want a refusal", out)
	}

	for _, h := range all {
		if !h.Virus {
			release = append(release, h.ID.String())
		}
	}
	w.Command("", release...)
}
