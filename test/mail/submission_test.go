package mail

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	msgauth "github.com/emersion/go-msgauth/dkim"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/storage/message"
	"trivet/test/internal/harness"
)

// newSubmissionNode is a node with the listeners of users, that sends nothing out,
// and a file with the certificate it shows.
func newSubmissionNode(t *testing.T, accounts ...string) (n *harness.Node, trust string) {
	t.Helper()
	n = &harness.Node{T: t, Data: t.TempDir(), Flags: []string{"--resolver", "off"}, Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t),
		"http": freeport.Addr(t), "submission": freeport.Addr(t), "submissions": freeport.Addr(t)}}
	n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", "mail."+domain, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	for _, a := range accounts {
		n.Command(password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	trust = filepath.Join(t.TempDir(), "trust.pem")
	if err := os.WriteFile(trust, n.Plain("certificate", "show"), 0o600); err != nil {
		t.Fatal(err)
	}
	return n, trust
}

// queuedAddress is a line of `trivet queue list`, as far as tests look.
type queuedAddress struct {
	Address string `json:"address"`
	Message struct {
		Sender string `json:"sender"`
	} `json:"message"`
}

func queued(n *harness.Node) []queuedAddress {
	n.T.Helper()
	var page struct {
		Recipients []queuedAddress `json:"recipients"`
	}
	if err := json.Unmarshal(n.Command("", "queue", "list"), &page); err != nil {
		n.T.Fatal(err)
	}
	return page.Recipients
}

// waitFor waits until an account has a message with a text in it, and returns it.
func waitFor(n *harness.Node, account, text string) string {
	n.T.Helper()
	var found string
	n.Wait(fmt.Sprintf("%s has %q", account, text), func() bool {
		for _, m := range texts(n, account) {
			if strings.Contains(m, text) {
				found = m
				return true
			}
		}
		return false
	})
	return found
}

// texts are the messages in an account's INBOX.
func texts(n *harness.Node, account string) []string {
	n.T.Helper()
	c := n.RawIMAP(account)
	defer c.Close()
	reply := string(c.Command("FETCH 1:* BODY.PEEK[]"))
	return strings.Split(reply, "\r\n* ")
}

func TestSubmissionBySwaks(t *testing.T) {
	t.Parallel()
	need.Program(t, "swaks")
	n, trust := newSubmissionNode(t, "ann")
	ann := "ann@" + domain
	n.Command(password, "account", "password", ann, "--cram-md5", "127.0.0.1", "--password-stdin")
	c := harness.NewClient(t, "swaks")
	send := func(subject string, args ...string) (string, error) {
		out, err := c.Try("swaks", append([]string{"--ehlo", "client.example", "--from", ann, "--to", ann, "--header", "Subject: " + subject,
			"--auth-user", ann, "--auth-password", password, "--tls-ca-path", trust, "--tls-verify", "--tls-get-peer-cert"}, args...)...)
		return string(out), err
	}
	for _, mechanism := range []string{"PLAIN", "LOGIN", "CRAM-MD5"} {
		for listener, tls := range map[string][]string{"submission": {"--tls"}, "submissions": {"--tls-on-connect"}} {
			subject := mechanism + " on " + listener
			out, err := send(subject, append(tls, "--server", n.At(listener), "--auth", mechanism)...)
			if mechanism == "CRAM-MD5" && strings.Contains(out, "Digest::MD5") {
				continue // swaks has no module for it here; msmtp shows it
			}
			if err != nil {
				t.Errorf("%s: %v\n%s", subject, err, out)
				continue
			}
			if m := waitFor(n, "ann", "Subject: "+subject); !strings.Contains(m, "with ESMTPSA id ") || !strings.Contains(m, "Message-Id: <") ||
				strings.Contains(m, "DKIM-Signature:") { // only what leaves is signed
				t.Errorf("%s: %s", subject, m)
			}
		}
	}
	if m := texts(n, "ann"); len(m) < 4 {
		t.Errorf("ann has %d messages", len(m))
	}
	for _, refusal := range []struct {
		what, want string
		args       []string
	}{
		{"wrong password", "535 5.7.8", []string{"--auth", "PLAIN", "--auth-password", "wrong"}},
		{"no login", "530 5.7.0", nil},
		{"somebody else's address", "550 5.7.1 You may not send as eve@elsewhere.example; use " + ann, []string{"--auth", "PLAIN", "--from", "eve@elsewhere.example"}},
		{"somebody else in From", "550 5.7.1 You may not send as admin@" + domain, []string{"--auth", "PLAIN", "--h-From", "admin@" + domain}},
		{"two authors", "550 5.6.0", []string{"--auth", "PLAIN", "--add-header", "From: admin@" + domain}},
		{"unknown recipient here", "550 5.1.1", []string{"--auth", "PLAIN", "--to", "nobody@" + domain}},
	} {
		args := append([]string{"--server", n.At("submission"), "--tls"}, refusal.args...)
		if refusal.args == nil {
			out, err := c.Try("swaks", "--server", n.At("submission"), "--from", ann, "--to", ann)
			if err == nil || !strings.Contains(string(out), refusal.want) {
				t.Errorf("%s: %v\n%s", refusal.what, err, out)
			}
			continue
		}
		if out, err := send("refused", args...); err == nil || !strings.Contains(out, refusal.want) {
			t.Errorf("%s: %v\n%s", refusal.what, err, out)
		}
	}
	if out, err := c.Try("swaks", "--server", n.At("smtp"), "--from", ann, "--to", ann, "--auth", "PLAIN", "--auth-user", ann, "--auth-password", password); err == nil {
		t.Errorf("port 25 lets users log in:\n%s", out)
	}
}

// pythonSubmission sends with smtplib, over TLS both ways.
const pythonSubmission = `
import smtplib, ssl, sys
from email.message import EmailMessage
host, starttls, implicit, user, password, trust = sys.argv[1:]
context = ssl.create_default_context(cafile=trust)
context.check_hostname = False
for port, secure in ((starttls, False), (implicit, True)):
    if secure:
        s = smtplib.SMTP_SSL(host, int(port), context=context)
    else:
        s = smtplib.SMTP(host, int(port))
        s.starttls(context=context)
    s.login(user, password)
    m = EmailMessage()
    m['From'], m['To'], m['Bcc'] = user, 'far@elsewhere.example', user
    m['Subject'] = 'smtplib ' + ('implicit' if secure else 'starttls') + ' é'
    m.set_content('Grüße\n.\n')
    assert s.send_message(m, to_addrs=[user, 'far@elsewhere.example'], rcpt_options=['NOTIFY=FAILURE']) == {}
    for refused, sender, to in ((501, user, 'jürgen@elsewhere..example'), (550, 'eve@elsewhere.example', user)):
        try:
            s.ehlo_or_helo_if_needed()
            s.docmd('RSET')
            code, _ = s.docmd('MAIL FROM:<%s>' % sender)
            if code == 250:
                s.sock.sendall(('RCPT TO:<%s>\r\n' % to).encode())
                code, _ = s.getreply()
            assert code == refused, (code, refused)
        finally:
            pass
    s.quit()
`

func TestSubmissionByPython(t *testing.T) {
	t.Parallel()
	need.Program(t, "python3")
	n, trust := newSubmissionNode(t, "ann")
	ann := "ann@" + domain
	c := harness.NewClient(t, "python3")
	out := c.Run("python3", c.Write("send.py", pythonSubmission), "127.0.0.1", harness.Port(n.At("submission")), harness.Port(n.At("submissions")), ann, password, trust)
	if len(out) > 0 {
		t.Errorf("%s", out)
	}
	m := waitFor(n, "ann", "smtplib starttls")
	if strings.Contains(m, "Bcc:") || !strings.Contains(m, "Date: ") || !strings.Contains(m, "Message-ID: <") {
		t.Errorf("message %s", m)
	}
	waitFor(n, "ann", "smtplib implicit")
	queue := queued(n)
	if len(queue) != 2 || queue[0].Address != "far@elsewhere.example" || queue[0].Message.Sender != ann {
		t.Errorf("queue %+v", queue)
	}
}

// curl sends with the mechanisms it has, msmtp with SCRAM and CRAM-MD5 besides.
func TestSubmissionByCurlAndMsmtp(t *testing.T) {
	t.Parallel()
	need.Program(t, "curl")
	n, trust := newSubmissionNode(t, "ann")
	ann := "ann@" + domain
	n.Command(password, "account", "password", ann, "--cram-md5", "127.0.0.1", "--password-stdin")
	c := harness.NewClient(t, "curl")
	for name, url := range map[string]string{"starttls": "smtp://" + n.At("submission"), "implicit": "smtps://" + n.At("submissions")} {
		letter := c.Write("letter-"+name, "From: "+ann+"\r\nSubject: curl "+name+"\r\n\r\nHello\r\n")
		c.Run("curl", "--silent", "--show-error", "--url", url, "--ssl-reqd", "--insecure", "--user", ann+":"+password,
			"--mail-from", ann, "--mail-rcpt", ann, "--upload-file", letter)
		waitFor(n, "ann", "Subject: curl "+name)
	}
	need.Program(t, "msmtp")
	for _, mechanism := range []string{"plain", "login", "scram-sha-256", "cram-md5"} {
		for name, listener := range map[string]string{"on": "submission", "off": "submissions"} {
			subject := fmt.Sprintf("msmtp %s %s", mechanism, listener)
			config := c.Write("msmtprc", fmt.Sprintf("account a\nhost 127.0.0.1\nport %s\nfrom %s\nuser %s\npasswordeval printf '%%s' '%s'\nauth %s\n"+
				"tls on\ntls_starttls %s\ntls_trust_file %s\ntls_host_override mail.%s\naccount default : a\n",
				harness.Port(n.At(listener)), ann, ann, password, mechanism, name, trust, domain))
			out, err := harness.Tool(t, "From: "+ann+"\nTo: "+ann+"\nSubject: "+subject+"\n\nHello\n", "msmtp", "--file="+config, ann)
			if err != nil {
				t.Errorf("%s: %v\n%s", subject, err, out)
				continue
			}
			waitFor(n, "ann", "Subject: "+subject)
		}
	}
}

// Any node takes what users send, and all count it together.
func TestSubmissionOnAFollower(t *testing.T) {
	t.Parallel()
	need.Program(t, "swaks")
	clock := harness.SiteFiles{"clock": harness.ToNextHour()}.Folder(t) + "/clock"
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--resolver", "off", "--submission-messages", "3"}, Users: true,
		Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }}, "ann")
	ann := "ann@" + domain
	swaks := harness.NewClient(t, "swaks")
	send := func(n *harness.Node, subject, want string) {
		t.Helper()
		out, err := swaks.Try("swaks", "--server", n.At("submission"), "--tls", "--auth", "PLAIN", "--auth-user", ann, "--auth-password", password,
			"--from", ann, "--to", ann+",far@elsewhere.example", "--header", "Subject: "+subject)
		if (err == nil) != (want == "") || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", subject, err, out)
		}
	}
	for i, n := range c.Nodes {
		send(n, fmt.Sprint("node ", i), "")
	}
	for _, n := range c.Nodes {
		waitFor(n, "ann", "Subject: node 2")
	}
	c.Agree()
	leader := c.Leader()
	old, err := leader.Status()
	if err != nil {
		t.Fatal(err)
	}
	leader.Stop()
	for _, n := range c.Nodes {
		if n != leader {
			n.Wait("another leader", func() bool { s, err := n.Status(); return err == nil && s.Leader != "" && s.Leader != old.Node })
			send(n, "one too many", "450 4.7.1 You have sent as much as you may in an hour, try again after ")
		}
	}
	leader.Start()
	c.Settle()
	c.Agree()
}

// TestLongLinesAreShortenedBeforeSigning sends what scripts write: lists without spaces, and base64
// in one line.
func TestLongLinesAreShortenedBeforeSigning(t *testing.T) {
	t.Parallel()
	const from = "admin@one.example"
	w := harness.NewWorld(t)
	far, n := w.Sink("far.example"), w.Appliance("one.example")
	w.Publish(n, "one.example")
	raw := "From: " + from + "\r\nReferences: " + strings.Repeat("<1@one.example>", 100) +
		"\r\nContent-Transfer-Encoding: base64\r\n\r\n" + strings.Repeat("YWJj", 500) + "\r\n"
	if _, err := n.Submit(from, []byte(raw), [2]string{}, "bea@far.example"); err != nil {
		t.Fatal(err)
	}
	sent := sendsTo(n, far, from)
	if !message.ShortLines([]byte(sent)) || strings.Count(sent, "YWJj") < 500 {
		t.Errorf("long lines, or lost ones: %q", sent)
	}
	proofs, err := msgauth.VerifyWithOptions(strings.NewReader(sent),
		&msgauth.VerifyOptions{LookupTXT: w.Texts})
	if err != nil || len(proofs) == 0 || proofs[0].Err != nil {
		t.Errorf("no valid signature: %+v, %v", proofs, err)
	}
}

// TestSubmissionOrigin: the operator sees where a user sent from, recipients only by a setting.
func TestSubmissionOrigin(t *testing.T) {
	t.Parallel()
	const from, to, origin = "admin@one.example", "bea@far.example", "client.example ([127.0.0.1])"
	w := harness.NewWorld(t)
	far, n := w.Sink("far.example"), w.Appliance("one.example")
	n.MustSubmit(from, to, "private", "X-Originating-IP: [127.0.0.1]\r\n")
	if sent := sendsTo(n, far, "Subject: private"); strings.Contains(sent, "127.0.0.1") {
		t.Fatalf("the origin is revealed: %q", sent)
	}
	if received := n.Trace(to)[0].Events[0]; received.Remote != "127.0.0.1" {
		t.Errorf("the trace has %+v", received)
	}
	n.Stop()
	n.Flags = append(n.Flags, "--submission-origin", "on")
	n.Start()
	n.MustSubmit(from, to, "public", "")
	sendsTo(n, far, origin)
}

func TestSubmissionWithoutLoginIsTraced(t *testing.T) {
	t.Parallel()
	n, _ := newSubmissionNode(t)
	for range 3 {
		_, err := handFrom(t, "127.0.0.1", n.At("submission"), "web@"+domain, "admin@"+domain, "Subject: x\r\n\r\n")
		wantReply(t, err, "530")
	}

	n.Wait("tracing the refusal", func() bool { return len(n.Trace("web@"+domain)) > 0 })
	harness.WantAll(t, string(n.Plain("trace", "web@"+domain)), "530 Authentication required", "did not log in", "127.0.0.1")
	harness.WantAll(t, n.Last(1<<20), "sender refused")
}

// curl chooses CRAM-MD5 if it is offered, and tries nothing else.
func TestCRAMForOneDeviceLetsOthersSend(t *testing.T) {
	t.Parallel()
	n, _ := newSubmissionNode(t, "ann", "scanner")
	c := harness.NewClient(t, "curl")
	sends := func(account string, flags ...string) bool {
		from := account + "@" + domain
		_, err := c.Try("curl", append(flags, "--user", from+":"+password, "smtp://"+n.At("submission"), "--mail-from", from,
			"--mail-rcpt", from, "--upload-file", c.Write("message", "From: "+from+"\r\n\r\ntext\r\n"))...)
		return err == nil
	}
	const device = "127.0.0.7"
	need.Loopback(t, device)
	scanner := []string{"--interface", device, "--login-options", "AUTH=CRAM-MD5"}

	n.Command(password, "account", "password", "scanner@"+domain, "--cram-md5", "--password-stdin")
	if !sends("ann") {
		t.Error("Ann cannot send beside an account that has CRAM-MD5")
	}

	n.Command("", "policy", "set", "cram-md5-networks", device+", 2001:db8::/64")
	if !sends("ann") || !sends("scanner", scanner...) {
		t.Error("Ann or the scanner cannot send under the policy")
	}
	harness.WantAll(t, string(n.Plain("settings", "export")), "cram-md5-networks = '127.0.0.7/32,2001:db8::/64'")

	n.Command("", "policy", "remove", "cram-md5-networks")
	n.Command(password, "account", "password", "scanner@"+domain, "--password-stdin", "--cram-md5", device)
	if !sends("ann") || !sends("scanner", scanner...) {
		t.Error("Ann or the scanner cannot send with the scanner's own network")
	}
}
