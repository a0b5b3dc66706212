package mail

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/emersion/go-imap/v2"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// spamLetter is a message for ann.
func spamLetter(author, subject, fields, body string) string {
	return "From: " + author + "\r\nTo: ann@" + domain + "\r\nMessage-ID: <" + subject + "@here.example>\r\nDate: Sun, 22 Nov 2026 10:00:00 +0000\r\n" + fields +
		"Subject: " + subject + "\r\n\r\n" + body + "\r\n"
}

// newEdgeCluster is nodes that ask a zone, with pages, and ann's account.
func newEdgeCluster(t *testing.T, size int, records ...string) *harness.Cluster {
	t.Helper()
	need.Program(t, "swaks")
	z := harness.NewZone(t, append(senderRecords(), records...)...)
	return harness.StartCluster(t, size, harness.ClusterOptions{Flags: []string{"--resolver", z.Address}, More: []string{"https"}}, "ann")
}

// Greylisting: a first contact that looks wrong is put off, and let in when it comes again, at whatever node. One that
// DMARC proves, and a good network, are not put off.
func TestGreylist(t *testing.T) {
	t.Parallel()
	c := newEdgeCluster(t, 3, `lists.vouched.example. IN TXT "v=spf1 ip4:127.0.0.0/16 -all"`, `other.vouched.example. IN TXT "v=spf1 ip4:127.0.0.0/16 -all"`,
		`proven.example. IN TXT "v=spf1 ip4:127.0.0.77 -all"`, `_dmarc.proven.example. IN TXT "v=DMARC1; p=reject"`,
		"1.3.0.127.in-addr.arpa. IN PTR mail1.home.test.", "mail1.home.test. IN A 127.0.3.1")
	first, other := c.Nodes[0], c.Nodes[1]
	nameless := []string{"--local-interface", "127.0.0.77"} // a client without reverse DNS
	send := func(n *harness.Node, subject string) string {
		return swaks(n, "a@plain.example", spamLetter("a@plain.example", subject, "", "Hello."), nameless...)
	}
	if out := send(first, "local"); !strings.Contains(out, "250 2.0.0") {
		t.Fatalf("loopback is put off as it is:\n%s", out)
	}
	first.Command("", "spam", "settings", "--local", "none", "--greylist-delay", "0s")
	out := send(first, "one")
	if !strings.Contains(out, "451 4.7.1 First contact from here, and it looks wrong (") || !strings.Contains(out, "spf.none") {
		t.Fatalf("the first contact:\n%s", out)
	}
	other.Wait("told of the contact", func() bool {
		var list []struct{ Network, Sender, Recipient string }
		err := json.Unmarshal(other.Command("", "spam", "greylist"), &list)
		return err == nil && len(list) == 1 && list[0].Network == "127.0.0.0/24" && list[0].Recipient == "ann@"+domain
	})
	if out := send(other, "one"); !strings.Contains(out, "250 2.0.0") {
		t.Fatalf("it comes again, at another node:\n%s", out)
	}
	if out := swaks(c.Nodes[2], "a@proven.example", spamLetter("a@proven.example", "proven", "", "Hello."), nameless...); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("a sender that DMARC proves:\n%s", out)
	}
	b := "b@plain.example"
	if out := swaks(first, b, spamLetter(b, "two", "", "Hello."), nameless...); !strings.Contains(out, "451 4.7.1") {
		t.Errorf("another sender:\n%s", out)
	}
	first.Command("", "spam", "settings", "--greylist-good", "127.0.0.0/8")
	if out := swaks(first, b, spamLetter(b, "two", "", "Hello."), nameless...); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("from a good network:\n%s", out)
	}
	first.Command("", "spam", "settings", "--greylist-good", "none")
	// SPF says that a client sends for a domain: that is known, from whatever network it sends.
	from := func(client, sender string) string {
		return swaks(first, sender, spamLetter(sender, client, "", "Hello."), "--local-interface", client)
	}
	if out := from("127.0.1.1", "bounce-1@lists.vouched.example"); !strings.Contains(out, "451 4.7.1") {
		t.Errorf("the first contact of a domain:\n%s", out)
	}
	first.Wait("told of the domain", func() bool {
		return strings.Contains(string(first.Command("", "spam", "greylist")), `"vouched.example"`)
	})
	for sender, want := range map[string]string{"bounce-2@lists.vouched.example": "250 2.0.0", "a@other.vouched.example": "250 2.0.0", "a@plain.example": "451 4.7.1"} {
		if out := from("127.0.2.1", sender); !strings.Contains(out, want) {
			t.Errorf("%s from another network:\n%s", sender, out)
		}
	}
	if out := from("127.0.3.1", "c@plain.example"); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("the server of a company with the name Home, which lacks only SPF:\n%s", out)
	}
	c.Settle()
	c.Agree()
}

// Block lists: an answer has points, one that refuses is none, and nothing is asked that was not added.
func TestBlockLists(t *testing.T) {
	t.Parallel()
	need.Program(t, "swaks")
	z := harness.NewZone(t, append(senderRecords(), "9.0.0.127.bl.example. IN A 127.0.0.4", "1.0.0.127.all.example. IN A 127.0.0.2", "2.0.0.127.all.example. IN A 127.0.0.2", "2.0.0.127.good.example. IN A 127.0.0.2", "9.0.0.127.refuse.example. IN A 127.255.255.254",
		"9.0.0.127.sold.example. IN A 192.0.2.9", "bad.example.dbl.example. IN A 127.0.1.2")...)
	n := harness.SetUp(t, t.TempDir())
	n.Flags = []string{"--resolver", z.Address}
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	subject := 0
	send := func() string {
		t.Helper()
		subject++
		if out := swaks(n, "a@plain.example", spamLetter("a@plain.example", fmt.Sprint(subject), "", "See https://www.bad.example/x."), "--local-interface", "127.0.0.9"); !strings.Contains(out, "250 2.0.0") {
			t.Fatal(out)
		}
		all := stored(n, "INBOX")
		return all[len(all)-1]
	}
	if got := send(); strings.Contains(got, "list.") {
		t.Errorf("a list is asked that nobody added:\n%s", got)
	}
	for _, add := range [][]string{{"bl.example", "--points", "1", "--code", "127.0.0.4=0.7"}, {"refuse.example"}, {"sold.example"}, {"dbl.example", "--domains", "--points", "0.6"}, {"silent.example"}} {
		n.Command("", append([]string{"spam", "dnsbl", "add"}, add...)...)
	}
	got := send()
	if !strings.Contains(got, "list.bl.example=0.7") || !strings.Contains(got, "list.dbl.example=0.6") || strings.Contains(got, "refuse") || strings.Contains(got, "sold") {
		t.Errorf("listed:\n%s", got)
	}
	if out, err := n.Try("", "spam", "dnsbl", "check", "all.example"); err == nil || !strings.Contains(string(out), "lists everything") { // 127.0.0.1 too
		t.Errorf("check of a list that lists this host: %v %s", err, out)
	}
	if out, err := n.Try("", "spam", "dnsbl", "check", "good.example"); err != nil || !strings.Contains(string(out), `"ok":true`) {
		t.Errorf("check of a good list: %v %s", err, out)
	}
	n.Command("", "spam", "dnsbl", "remove", "bl.example")
	if got := send(); strings.Contains(got, "list.bl.example") {
		t.Errorf("a list that was removed:\n%s", got)
	}
	figures := n.Figures()
	for list, outcome := range map[string]string{"bl.example": "listed", "dbl.example": "listed", "refuse.example": "refused", "sold.example": "refused", "silent.example": "absent"} {
		if want := fmt.Sprintf("trivet_spam_list_answers_total{list=%q,outcome=%q}", list, outcome); !strings.Contains(figures, want) {
			t.Errorf("no %s in the figures", want)
		}
	}
}

var challengeURL = regexp.MustCompile(`https://\S+(/challenge/\S+)`)

// pages asks a node's pages over TLS, as whoever has a link does.
func pages(n *harness.Node, method, path string, form url.Values) (int, string) {
	n.T.Helper()
	client := http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}} // the certificate is the node's own
	r, err := http.NewRequest(method, "https://"+n.At("https")+path, strings.NewReader(form.Encode()))
	if err != nil {
		n.T.Fatal(err)
	}
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := client.Do(r)
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// proofOf does the work that the page asks of a browser.
func proofOf(token string) string {
	for i := 0; ; i++ {
		if sum := sha256.Sum256(fmt.Appendf(nil, "%s:%d", token, i)); sum[0] == 0 && sum[1] == 0 {
			return fmt.Sprint(i)
		}
	}
}

// A sender whom ann does not know is asked in the reply to DATA. Opening the page changes nothing; the button, after some
// work, releases the copy, and the sender is not asked again. Any node does each step.
func TestChallenge(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { challenge(t, size) })
	}
}

func challenge(t *testing.T, size int) {
	c := newEdgeCluster(t, size)
	at := func(i int) *harness.Node { return c.Nodes[i%size] }
	c.Nodes[0].Command("", "spam", "settings", "--challenge-from", "0.2")
	c.Nodes[0].Command("", "spam", "challenge", "ann@"+domain, "refuse")
	c.Settle()
	hello := spamLetter("Bea <bea@here.example>", "hello", "", "We met in Oslo.")
	out := swaks(at(0), "bea@here.example", hello)
	found := challengeURL.FindStringSubmatch(out)
	if !strings.Contains(out, "550 5.7.1") || found == nil {
		t.Fatalf("an unknown sender is told:\n%s", out)
	}
	path := found[1]
	c.Settle()
	var held []struct{ ID json.Number }
	if err := json.Unmarshal(at(0).Command("", "spam", "challenged", "list"), &held); err != nil || len(held) != 1 {
		t.Fatalf("the held messages are %v, %v", held, err)
	}
	if shown := at(1).Command("", "spam", "challenged", "show", held[0].ID.String()); !strings.Contains(string(shown), path) {
		t.Errorf("the held message lacks its link: %s", shown)
	}
	if out := swaks(at(1), "bea@here.example", hello); !strings.Contains(out, path) {
		t.Errorf("offered again it has another link than %s:\n%s", path, out)
	}
	for _, n := range c.Nodes {
		if status, body := pages(n, "GET", path, nil); status != http.StatusOK || !strings.Contains(body, "here.example") || strings.Contains(body, "ann@") {
			t.Fatalf("the page: %d\n%s", status, body)
		}
	}
	if got := stored(at(0), "INBOX"); len(got) != 0 {
		t.Fatalf("opening the page releases:\n%s", got)
	}
	if status, body := pages(at(1), "POST", path, url.Values{"proof": {"1"}}); status != http.StatusOK || !strings.Contains(body, `name="ticket"`) {
		t.Fatalf("without the work: %d\n%s", status, body)
	}
	if status, _ := pages(at(1), "POST", path+"x", url.Values{"proof": {"1"}}); status != http.StatusNotFound {
		t.Errorf("a link that was not signed: %d", status)
	}
	if size == 1 {
		b := browser.New(t, at(0)) // which does the work by itself
		b.Open(path)
		b.Shots("challenge")
		b.Do("press the button", browser.Click("main button.primary"))
		b.Text("has been delivered")
	} else if status, body := pages(at(2), "POST", path, url.Values{"proof": {proofOf(strings.TrimPrefix(path, "/challenge/"))}}); status != http.StatusOK || !strings.Contains(body, "has been delivered") {
		t.Fatalf("with the work: %d\n%s", status, body)
	}
	c.Settle()
	if got := stored(at(1), "INBOX"); len(got) != 1 || !strings.Contains(got[0], "We met in Oslo.") {
		t.Fatalf("after the button: %q", got)
	}
	if out := swaks(at(1), "bea@here.example", spamLetter("bea@here.example", "again", "", "How are you?")); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("a sender who was asked:\n%s", out)
	}
	for name, fields := range map[string]string{"list": "List-Id: <news.here.example>\r\n", "automatic": "Auto-Submitted: auto-replied\r\n"} {
		if out := swaks(at(0), "new@here.example", spamLetter("new@here.example", name, fields, "News.")); strings.Contains(out, "/challenge/") {
			t.Errorf("%s mail is asked whether a person wrote it:\n%s", name, out)
		}
	}
	if out := swaks(at(0), "", spamLetter("new@here.example", "bounce", "", "It failed.")); strings.Contains(out, "/challenge/") {
		t.Errorf("the null sender is asked:\n%s", out)
	}
	if out := swaks(at(0), "x@plain.example", spamLetter("x@plain.example", "unproven", "", "Who am I?")); strings.Contains(out, "/challenge/") {
		t.Errorf("who is not proven is asked:\n%s", out)
	}
	c.Nodes[0].Verify()
}

// What was deferred with a link and released is accepted when the sender's system comes again, and is there once.
func TestChallengeDeferred(t *testing.T) {
	t.Parallel()
	c := newEdgeCluster(t, 1)
	n := c.Nodes[0]
	n.Command("", "spam", "settings", "--challenge-from", "0.2")
	n.Command("", "spam", "challenge", "ann@"+domain, "defer")
	hello := spamLetter("bea@here.example", "hello", "", "We met in Oslo.")
	out := swaks(n, "bea@here.example", hello)
	found := challengeURL.FindStringSubmatch(out)
	if !strings.Contains(out, "451 4.7.1") || found == nil {
		t.Fatal(out)
	}
	if status, body := pages(n, "POST", found[1], url.Values{"proof": {proofOf(strings.TrimPrefix(found[1], "/challenge/"))}}); status != http.StatusOK {
		t.Fatalf("%d\n%s", status, body)
	}
	if out := swaks(n, "bea@here.example", hello); !strings.Contains(out, "250 2.0.0 Ok: already delivered") {
		t.Errorf("it comes again:\n%s", out)
	}
	if got := stored(n, "INBOX"); len(got) != 1 {
		t.Errorf("it is there %d times", len(got))
	}
}

// The digest lists what went to Junk; its links release a message when the button is pressed, not when they are opened.
func TestDigest(t *testing.T) {
	t.Parallel()
	c := newEdgeCluster(t, 3)
	n := c.Nodes[0]
	n.Command("", "spam", "digest", "ann@"+domain, "on")
	if out := swaks(n, "a@junk.example", spamLetter("Al <a@junk.example>", "offer", "", "Buy now.")); !strings.Contains(out, "250 2.0.0") {
		t.Fatal(out)
	}
	c.Settle()
	n.Command("", "spam", "digest", "ann@"+domain, "--now")
	c.Settle()
	inbox := stored(c.Nodes[1], "INBOX")
	if len(inbox) == 0 || !strings.Contains(inbox[len(inbox)-1], "Junk: 1 new") {
		t.Fatalf("the digest: %q", inbox)
	}
	text := strings.ReplaceAll(inbox[len(inbox)-1], "=\r\n", "")
	found := regexp.MustCompile(`https://[^\s/]+(/release/\S+)`).FindStringSubmatch(text)
	if found == nil || !strings.Contains(text, "Al <a@junk.example>") {
		t.Fatalf("no link in\n%s", text)
	}
	if status, body := pages(c.Nodes[2], "GET", found[1], nil); status != http.StatusOK || !strings.Contains(body, "offer") {
		t.Fatalf("the page: %d\n%s", status, body)
	}
	if len(stored(n, "Junk")) != 1 {
		t.Fatal("opening the page releases")
	}
	if status, body := pages(c.Nodes[2], "POST", found[1], nil); status != http.StatusOK || !strings.Contains(body, "in your inbox now") {
		t.Fatalf("the button: %d\n%s", status, body)
	}
	c.Settle()
	if junk, inbox := stored(n, "Junk"), stored(n, "INBOX"); len(junk) != 0 || !strings.Contains(inbox[len(inbox)-1], "Buy now.") {
		t.Errorf("after the button %d in Junk, and in INBOX %q", len(junk), inbox)
	}
	if status, _ := pages(n, "POST", found[1], nil); status != http.StatusNotFound {
		t.Errorf("once more: %d", status)
	}
	n.Wait("the filter to learn from the button", func() bool { return learned(n, "ann@"+domain).Ham == 1 })
}

// TestDigestLimits fills Junk: a digest lists the newest 100 messages, and looks at the last 2,000.
func TestDigestLimits(t *testing.T) {
	t.Parallel()
	n := newEdgeCluster(t, 1).Nodes[0]
	listed := func() (found struct{ Listed int }) {
		t.Helper()
		if err := json.Unmarshal(n.Command("", "spam", "digest", "ann@"+domain, "--now"), &found); err != nil {
			t.Fatal(err)
		}
		return found
	}
	c := n.DialIMAP("ann")
	defer c.Close()
	if _, err := c.Select("Junk", nil).Wait(); err != nil {
		t.Fatal(err)
	}
	letter := spamLetter("a@here.example", "offer", "", "Buy.")
	add := c.Append("Junk", int64(len(letter)), nil)
	io.WriteString(add, letter)
	add.Close()
	if _, err := add.Wait(); err != nil {
		t.Fatal(err)
	}
	have := 1
	fill := func(to int) {
		t.Helper()
		for have < to {
			more := min(have, to-have)
			if _, err := c.Copy(imap.UIDSet{imap.UIDRange{Start: 1, Stop: imap.UID(more)}}, "Junk").Wait(); err != nil {
				t.Fatal(err)
			}
			have += more
		}
	}
	for _, size := range []int{99, 100, 101} {
		fill(size)
		if got := listed().Listed; got != min(size, 100) {
			t.Errorf("of %d messages %d are listed", size, got)
		}
	}
	fill(2000)
	all := imap.UIDSet{imap.UIDRange{Start: 2, Stop: 2000}}
	if err := c.Store(all, &imap.StoreFlags{Op: imap.StoreFlagsAdd, Flags: []imap.Flag{imap.FlagDeleted}, Silent: true}, nil).Close(); err != nil {
		t.Fatal(err)
	}
	if err := c.UIDExpunge(all).Close(); err != nil {
		t.Fatal(err)
	}
	if got := listed().Listed; got != 1 {
		t.Errorf("the first of the last 2,000 is listed %d times", got)
	}
	if _, err := c.Copy(imap.UIDSetNum(1), "Junk").Wait(); err != nil {
		t.Fatal(err)
	}
	if got := listed().Listed; got != 1 {
		t.Errorf("%d are listed when one came behind 2,000 others", got)
	}
}

// eicar is the test file that all scanners take for a virus, in two parts so that no scanner takes this for one.
const eicar = `X5O!P%@AP[4\PZX54(P^)7CC)7}$EICAR-` + `STANDARD-ANTIVIRUS-TEST-FILE!$H+H*`

const junkPhrase = "a harmless phrase of spam"

// beside starts a program for the time of a test.
func beside(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := need.Command(t, name, args...)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
		if t.Failed() {
			out, _ := os.ReadFile(log.Name())
			t.Logf("%s: %s", name, out)
		}
		log.Close()
	})
}

// newClamd starts clamd with a database that knows one file and one phrase of spam, and returns where it listens.
func newClamd(t *testing.T) string {
	t.Helper()
	need.Program(t, "clamd")
	dir := t.TempDir()
	os.Chmod(dir, 0o755)
	database := filepath.Join(dir, "db")
	if err := os.Mkdir(database, 0o755); err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte(eicar))
	socket := filepath.Join(dir, "clamd.sock")
	files := map[string]string{filepath.Join(database, "test.hsb"): fmt.Sprintf("%x:%d:Test.Eicar\n", sum, len(eicar)),
		filepath.Join(database, "test.ndb"): fmt.Sprintf("Sanesecurity.Junk.1:0:*:%x\n", junkPhrase),
		filepath.Join(dir, "clamd.conf"):    "LocalSocket " + socket + "\nDatabaseDirectory " + database + "\nForeground yes\nUser root\nStreamMaxLength 1M\nMaxFileSize 500K\nAlertExceedsMax yes\nTemporaryDirectory " + dir + "\n"}
	if os.Getuid() != 0 {
		files[filepath.Join(dir, "clamd.conf")] = strings.ReplaceAll(files[filepath.Join(dir, "clamd.conf")], "User root\n", "")
	}
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	beside(t, "clamd", "--config-file="+filepath.Join(dir, "clamd.conf"))
	await.Success(t, "clamd", func() error {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return socket
}

// A virus is refused; a scanner that does not answer means that mail is put off; without one, and without a virus, it
// is accepted.
func TestClamd(t *testing.T) {
	t.Parallel()
	socket := newClamd(t)
	n, _ := newSenderNode(t)
	n.Stop()
	n.Listen["submission"] = freeport.Addr(t)
	n.Flags = append(n.Flags, "--listen", n.ListenFlag())
	n.Start()

	virus := spamLetter("a@here.example", "virus", "MIME-Version: 1.0\r\nContent-Type: application/octet-stream; name=a.dat\r\nContent-Transfer-Encoding: base64\r\n", base64.StdEncoding.EncodeToString([]byte(eicar)))
	n.Command("", "spam", "settings", "--clamd", socket)
	if out := swaks(n, "a@here.example", virus); !strings.Contains(out, "550 5.7.1") || !strings.Contains(out, "virus") {
		t.Errorf("a virus:\n%s", out)
	}
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "clean", "", "Hello.")); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("a clean message:\n%s", out)
	}
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "large", "", strings.Repeat("Long lines are bad.\r\n", 80_000))); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("a message larger than clamd looks at:\n%s", out[max(0, len(out)-300):])
	}
	out := swaks(n, "a@here.example", spamLetter("a@here.example", "limit", "", strings.Repeat("Long lines are bad.\r\n", 35_000)))
	if inbox := stored(n, "INBOX"); !strings.Contains(inbox[len(inbox)-1], "Subject: limit") || !strings.Contains(inbox[len(inbox)-1], "virus.unscanned=0.0") {
		t.Errorf("a message above clamd's MaxFileSize:\n%s", out[max(0, len(out)-300):])
	}
	n.Command("", "spam", "settings", "--clamd", socket+".gone")
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "later", "", "Hello.")); !strings.Contains(out, "451 4.7.1") {
		t.Errorf("without an answer of the scanner:\n%s", out)
	}
	if out, err := n.Try("", "doctor", "--offline"); err == nil || !strings.Contains(string(out), "all inbound mail is deferred") {
		t.Errorf("doctor says of a scanner that is gone: %v\n%s", err, out)
	}
	if figures := n.Figures(); !strings.Contains(figures, `trivet_spam_scan_seconds_count{outcome="failed",scanner="clamd"} 1`) {
		t.Error("the figures do not tell of it")
	}
	n.Command("", "spam", "settings", "--clamd", "none")
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "later", "", "Hello.")); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("without a scanner:\n%s", out)
	}
	if got := len(stored(n, "INBOX")); got != 4 {
		t.Errorf("%d messages in INBOX", got)
	}

	n.Command("", "spam", "settings", "--clamd", socket)
	checkVirusNeverPasses(t, n)
}

// checkVirusNeverPasses tries the ways around a scanner.
func checkVirusNeverPasses(t *testing.T, n *harness.Node) {
	const ann = "ann@" + domain
	letter := func(author, subject, file string) []byte {
		return []byte(spamLetter(author, subject, "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n",
			"--b\r\nContent-Type: text/plain\r\n\r\n"+junkPhrase+"\r\n--b\r\nContent-Type: application/octet-stream; name=a.dat\r\n"+
				"Content-Transfer-Encoding: base64\r\n\r\n"+base64.StdEncoding.EncodeToString([]byte(file))+"\r\n--b--"))
	}
	offer := func(subject, file string, want int) {
		if err := n.Inbound("a@here.example", ann, letter("a@here.example", subject, file)); replyCode(err) != want {
			t.Errorf("%s: got %v, want %d", subject, err, want)
		}
	}

	offer("only spam", "harmless", 250)
	offer("behind spam", eicar, 550)
	if _, err := n.Submit(ann, letter(ann, "own", eicar), [2]string{}, "a@here.example"); replyCode(err) != 550 {
		t.Errorf("a user's virus: got %v, want 550", err)
	}

	n.Command("", "spam", "policy", ann, "--filter", "off")
	offer("filter off", eicar, 550)
	n.Command("", "spam", "sender", "allow", ann, "here.example")
	offer("allowed", eicar, 550)

	script := harness.Client{T: t, Home: t.TempDir()}.Write("script", `require "fileinto"; fileinto "INBOX";`)
	n.Command("", "sieve", "set", ann, "main", script, "--activate")
	n.Command("", "spam", "policy", ann, "--reject", "1")
	n.Command("", "forward", "add", ann, "ann@far.example", "--keep")
	offer("never rejected", eicar, 250)
	expectFolder(n, "ann", "never rejected", "Junk")
	if got := heldMail(n); len(got) != 1 || !got[0].Virus {
		t.Errorf("the held mail is %+v, want the virus", got)
	}
}

// What rspamd says counts; when it is gone, mail goes on without.
func TestRspamd(t *testing.T) {
	t.Parallel()
	need.Program(t, "rspamd")
	n, z := newSenderNode(t)
	dir := t.TempDir()
	os.Chmod(dir, 0o755)
	at := freeport.Addr(t)
	// Nothing of Debian's configuration; of its list of top-level domains, which takes a minute to compile, one.
	config := fmt.Sprintf(`options { pidfile = "%[1]s/pid"; tempdir = "%[1]s"; url_tld = "%[1]s/domains"; dns { nameserver = ["%[3]s"]; timeout = 1s; } filters = "regexp"; }
logging { type = "console"; level = "warning"; }
worker "normal" { bind_socket = "%[2]s"; count = 1; }
metric "default" { actions { reject = 15; add_header = 6; } }
regexp { CHEAP { re = 'Subject=/cheap watches/i{header}'; score = 9; } BORDER { re = 'Subject=/borderline/{header}'; score = 6; } }
lua = "%[1]s/force.lua";
`, dir, at, z.Address)
	file := filepath.Join(dir, "rspamd.conf")
	for name, text := range map[string]string{file: config, filepath.Join(dir, "domains"): "example\n", filepath.Join(dir, "force.lua"): forceAction} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	beside(t, "rspamd", "-f", "-i", "-c", file)
	ready := func() bool {
		resp, err := http.Get("http://" + at + "/ping")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}
	await.True(t, "rspamd", ready)
	n.Command("", "spam", "settings", "--rspamd", "http://"+at)
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "cheap watches", "", "Buy.")); !strings.Contains(out, "250 2.0.0") {
		t.Fatal(out)
	}
	all := append(stored(n, "INBOX"), stored(n, "Junk")...)
	if len(all) != 1 || !strings.Contains(all[0], "rspamd=3.6") { // 9 of 15 points, of which 6 are the most
		t.Errorf("what rspamd says: %q", all)
	}
	checkRspamdActions(t, n)

	n.Command("", "spam", "settings", "--rspamd", "http://"+freeport.Addr(t))
	if out := swaks(n, "a@here.example", spamLetter("a@here.example", "later", "", "Hello.")); !strings.Contains(out, "250 2.0.0") {
		t.Errorf("without rspamd:\n%s", out)
	}
}

// forceAction is a rule of rspamd that forces the action which the subject names, without any score.
const forceAction = `rspamd_config:register_symbol({name = 'FORCE', type = 'prefilter', callback = function(task)
  local action = string.match(task:get_subject() or '', '^force ([a-z ]+),')
  if action then task:set_pre_result(action, 'forced', 'test', 0) end
end})`

func checkRspamdActions(t *testing.T, n *harness.Node) {
	const ann = "ann@" + domain
	offer := func(subject string, code int, folder string) {
		if err := n.Inbound("a@here.example", ann, []byte(spamLetter("a@here.example", subject, "", "Hello."))); replyCode(err) != code {
			t.Errorf("%s: got %v, want %d", subject, err, code)
		}
		expectFolder(n, "ann", subject, folder)
	}

	offer("borderline", 250, "Junk")
	offer("force soft reject, by default", 451, "")
	offer("force reject, by default", 550, "")

	n.Command("", "spam", "policy", ann, "--reject", "1")
	offer("force reject, never rejected", 250, "Junk")

	script := harness.Client{T: t, Home: t.TempDir()}.Write("script",
		`require "fileinto"; if header :contains "X-Spam-Status" "Yes" { fileinto "Archive"; }`)
	n.Command("", "sieve", "set", ann, "main", script, "--activate")
	offer("force add header, filed", 250, "Archive")

	n.Command("", "spam", "sender", "allow", domain, "a@here.example")
	offer("force reject, allowed", 250, "INBOX")
}
