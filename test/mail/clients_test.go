package mail

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// oddMessage has octets, lines and ends of lines that careless programs change.
func oddMessage(token, to string) []byte {
	return fmt.Appendf(nil, "From: Odd <odd@elsewhere.example>\r\nTo: <%s>\r\nSUBJECT:%s\r\nX-Folded: a\r\n\tb\r\n  c \r\n"+
		"X-Raw: gr\xfc\xdfe\r\n\r\n.\r\n..\r\n.dot first\r\n\xff\xfe\x80\x81 \x01\x02\x7f\ttab and spaces  \t\r\n"+
		"From the start\r\n>From the start\r\n%s\r\n\\n \\r %%DATE%% =20=\r\n--\r\n\r\n\r\nthe end\r\n", to, token, strings.Repeat("long ", 190))
}

// traceFields is what the server puts in front of a message.
var traceFields = regexp.MustCompile(`^Return-Path: <([^>\r\n]*)>\r\nReceived: (?:from|by) [^\r\n]*(?:\r\n[ \t][^\r\n]*)*\r\n` +
	`(?:X-Spam-Status: [^\r\n]*(?:\r\n[ \t][^\r\n]*)*\r\n)?(?:Authentication-Results: [^\r\n]*(?:\r\n[ \t][^\r\n]*)*\r\n)?`)

// untraced returns a stored message as it was sent.
func untraced(t *testing.T, stored []byte, from string) []byte {
	t.Helper()
	m := traceFields.FindSubmatchIndex(stored)
	if m == nil || string(stored[m[2]:m[3]]) != from {
		t.Fatalf("no Return-Path of %s and Received in front of %.400q", from, stored)
	}
	return stored[m[1]:]
}

// testSwaksAndCurl sends a message with swaks and reads it with curl.
func testSwaksAndCurl(t *testing.T, d *demo) {
	c := harness.NewClient(t, "swaks")
	need.Program(t, "curl")
	ann := d.Accounts[0]
	message := oddMessage("swaks-and-curl", ann.Address)
	// swaks sends the file as it is, then CRLF: dots are doubled here, and the last one ends DATA.
	wire := strings.ReplaceAll(string(message), "\r\n.", "\r\n..") + "."
	out := c.Run("swaks", "--server", d.Listen["smtp"], "--ehlo", "client.example", "--from", "odd@elsewhere.example",
		"--to", ann.Address, "--no-data-fixup", "--suppress-data", "--data", "@"+c.Write("message", wire))
	if !bytes.Contains(out, []byte("<-  250 2.0.0")) {
		t.Errorf("swaks was not told 250 2.0.0:\n%s", out)
	}
	exists := strings.Fields(string(curl(c, d, ann, "INBOX?SUBJECT%20swaks-and-curl")))
	if len(exists) != 3 { // * SEARCH N
		t.Fatalf("curl finds %q", exists)
	}
	stored := curl(c, d, ann, "INBOX;MAILINDEX="+exists[2])
	if got := untraced(t, stored, "odd@elsewhere.example"); !bytes.Equal(got, message) {
		t.Errorf("curl reads\n%q\nswaks sent\n%q", got, message)
	}
	_, body, _ := bytes.Cut(message, []byte("\r\n\r\n"))
	if got := curl(c, d, ann, "INBOX;MAILINDEX="+exists[2]+";SECTION=TEXT"); !bytes.Equal(got, body) {
		t.Errorf("BODY[TEXT] is\n%q\nnot\n%q", got, body)
	}
	// Nobody of that name, and no relay: swaks ends with the status of a refused recipient.
	for _, to := range []string{"nobody@" + d.Domain, "somebody@elsewhere.example"} {
		out, err := c.Try("swaks", "--server", d.Listen["smtp"], "--from", "odd@elsewhere.example", "--to", to)
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != 24 || !bytes.Contains(out, []byte("<** 550 5.")) {
			t.Errorf("to %s: %v\n%s", to, err, out)
		}
	}
}

// curl reads an imap:// address with the user's password, which stands in a file.
func curl(c harness.Client, d *demo, who demoUser, path string, args ...string) []byte {
	c.T.Helper()
	config := c.Write("curlrc", fmt.Sprintf("user = \"%s:%s\"\nsilent\nshow-error\n", who.Address, who.Password))
	address := url.URL{Scheme: "imap", Host: d.Listen["imap"]}
	return c.Run("curl", append([]string{"--config", config, address.String() + "/" + path}, args...)...)
}

func testCurlCommands(t *testing.T, d *demo) {
	c := harness.NewClient(t, "curl")
	bob := d.Accounts[1]
	message := oddMessage("curl-append", bob.Address)
	curl(c, d, bob, "Drafts", "--upload-file", c.Write("draft", string(message)))
	if got := curl(c, d, bob, "Drafts;MAILINDEX=1"); !bytes.Equal(got, message) {
		t.Errorf("curl appended\n%q\nand reads\n%q", message, got)
	}
	if got := curl(c, d, bob, "Drafts;UID=1;SECTION=HEADER.FIELDS%20(SUBJECT)"); !bytes.Equal(got, []byte("SUBJECT:curl-append\r\n\r\n")) {
		t.Errorf("the Subject by its UID is %q", got)
	}
	for _, exchange := range []struct{ request, want string }{
		{"STATUS Drafts (MESSAGES UIDNEXT)", "* STATUS Drafts (MESSAGES 1 UIDNEXT 2)\r\n"},
		{"CREATE Curl", ""},
		{`LIST "" Curl`, "* LIST (\\HasNoChildren) \"/\" Curl\r\n"},
		{"EXAMINE INBOX", "FLAGS ("},
		{`LIST (SPECIAL-USE) "" *`, "Junk"},
		{`LIST "" % RETURN (CHILDREN)`, "INBOX"},
		{"NAMESPACE", "* NAMESPACE ((\"\" \"/\")) ((\"Other Users/\" \"/\")) NIL\r\n"},
		{`LIST (SUBSCRIBED) "" (INBOX Sen%)`, "LIST"},
	} {
		got := string(curl(c, d, bob, "", "--request", exchange.request))
		if !strings.Contains(got, exchange.want) {
			t.Errorf("%s: %q", exchange.request, got)
		}
	}
	if got := string(curl(c, d, bob, "")); strings.Count(got, "* LIST ") < 6 {
		t.Errorf("curl lists %s", got)
	}
	if got := string(curl(c, d, bob, "Drafts?NOT%20SEEN%20LARGER%20100000")); got != "* SEARCH\r\n" {
		t.Errorf("nothing is found as %q", got)
	}
	wrong := bob
	wrong.Password = "wrong"
	config := c.Write("curlrc", fmt.Sprintf("user = \"%s:%s\"\n", wrong.Address, wrong.Password))
	var exit *exec.ExitError
	if out, err := c.Try("curl", "--config", config, "imap://"+d.Listen["imap"]+"/"); !errors.As(err, &exit) || exit.ExitCode() != 67 {
		t.Errorf("a wrong password: %v\n%s", err, out)
	}
}

// testImaplib plays testdata/imaplib_session.py, which asserts by itself.
func testImaplib(t *testing.T, d *demo) {
	c := harness.NewClient(t, "python3")
	script, err := filepath.Abs(filepath.Join("testdata", "imaplib_session.py"))
	if err != nil {
		t.Fatal(err)
	}
	ann := d.Accounts[0]
	message := oddMessage("imaplib", ann.Address)
	d.deliver(t, ann, message)
	out := c.Run("python3", script, harness.Port(d.Listen["imap"]), harness.Port(d.Listen["smtp"]), c.Write("login", ann.Address+"\n"+ann.Password), c.Write("message", string(message)))
	if !bytes.HasSuffix(bytes.TrimSpace(out), []byte("all done")) {
		t.Errorf("the session ended early:\n%s", out)
	}
	t.Logf("%s", out)
}

// testFetchmail takes new mail away, as a host behind a modem would.
func testFetchmail(t *testing.T, d *demo) {
	c := harness.NewClient(t, "fetchmail")
	bob := d.Accounts[1]
	for i := range 3 {
		d.deliverText(t, bob, fmt.Sprintf("fetchmail-%d", i))
	}
	inbox := d.dial(t, bob, "INBOX")
	inbox.Want(`STORE 1:* -FLAGS (\Seen)`, "")
	unseen := bytes.Count(inbox.Command("FETCH 1:* (UID)"), []byte("FETCH (UID"))
	taken, sizes := filepath.Join(c.Home, "taken"), filepath.Join(c.Home, "sizes")
	rc := c.Write("fetchmailrc", fmt.Sprintf(`set no bouncemail
poll 127.0.0.1 protocol IMAP service %s user "%s" password "%s" sslproto "" no idle
  fetchall no keep no rewrite mda "tee -a %s | wc -c >> %s"
`, harness.Port(d.Listen["imap"]), bob.Address, bob.Password, taken, sizes))
	if unseen < 3 {
		t.Fatalf("%d messages before", unseen)
	}
	c.Run("fetchmail", "-f", rc, "--nosyslog", "--nodetach", "--pidfile", filepath.Join(c.Home, "pid"))
	text, err := os.ReadFile(taken)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		if want := fmt.Sprintf("This is fetchmail-%d.", i); bytes.Count(text, []byte(want)) != 1 {
			t.Errorf("%q is not in what fetchmail took", want)
		}
	}
	if lines, err := os.ReadFile(sizes); err != nil || bytes.Count(lines, []byte("\n")) != unseen {
		t.Errorf("fetchmail took %q of %d messages: %v", lines, unseen, err)
	}
	inbox.Want("NOOP", "EXPUNGE")
	inbox.Want("STATUS INBOX (MESSAGES)", "(MESSAGES 0)")
	testFetchmailIdles(t, d, c, bob, taken)
	var exit *exec.ExitError // status 1: no mail
	if out, err := c.Try("fetchmail", "-f", rc, "--nosyslog", "--nodetach", "--pidfile", filepath.Join(c.Home, "pid")); !errors.As(err, &exit) || exit.ExitCode() != 1 {
		t.Errorf("the second run: %v\n%s", err, out)
	}
}

// testFetchmailIdles has it wait for mail, which it marks as read and leaves where it is.
func testFetchmailIdles(t *testing.T, d *demo, c harness.Client, who demoUser, taken string) {
	rc := c.Write("fetchmailrc-idle", fmt.Sprintf(`set no bouncemail
poll 127.0.0.1 protocol IMAP service %s user "%s" password "%s" sslproto "" idle
  keep no rewrite mda "cat >> %s"
`, harness.Port(d.Listen["imap"]), who.Address, who.Password, taken))
	waiting := c.Start("fetchmail", "-f", rc, "--nosyslog", "--nodetach", "--pidfile", filepath.Join(c.Home, "pid-idle"))
	far := d.dial(t, who, "INBOX")
	for i := range 2 { // the second comes while it idles
		token := fmt.Sprintf("fetchmail-idles-%d", i)
		d.deliverText(t, who, token)
		waiting.Until("fetchmail has "+token, func() bool {
			text, err := os.ReadFile(taken)
			return err == nil && bytes.Contains(text, []byte("This is "+token+"."))
		})
	}
	waiting.End(syscall.SIGTERM)
	far.Want("NOOP", "EXISTS")
	far.Want("UID SEARCH RETURN (COUNT) SUBJECT fetchmail-idles", "COUNT 2")
	far.Want(`UID STORE 1:* +FLAGS.SILENT (\Deleted)`, "")
	far.Want("EXPUNGE", "EXPUNGE")
}

// startDovecot is RunDovecot for who needs no more than the address.
func startDovecot(t *testing.T) string {
	t.Helper()
	addr, _ := harness.RunDovecot(t)
	return addr
}
