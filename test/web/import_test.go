package web

import (
	"archive/zip"
	"bufio"
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// bring posts the form for another server.
func bring(v *harness.Caller, server, user, secret string) (int, string) {
	v.T.Helper()
	status, page, _ := v.Ask("/mail/import/server", "server", server, "user", user, "password", secret)
	return status, page
}

// upload posts an mbox for a mailbox.
func upload(v *harness.Caller, mailbox, file string) (int, string) {
	v.T.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	if err := w.WriteField("mailbox", mailbox); err != nil {
		v.T.Fatal(err)
	}
	part, err := w.CreateFormFile("file", "x.mbox")
	if err == nil {
		_, err = io.WriteString(part, file)
	}
	if err != nil || w.Close() != nil {
		v.T.Fatal(err)
	}
	answer, err := v.Client.Post(v.URL+"/mail/import/file", w.FormDataContentType(), &body)
	if err != nil {
		v.T.Fatal(err)
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if err != nil {
		v.T.Fatal(err)
	}
	return answer.StatusCode, string(page)
}

// Somebody brings the mail of another server here in the browser, twice: with folders, flags and dates, and each message once.
func TestMoveHereInTheBrowser(t *testing.T) {
	t.Parallel()
	old, n := harness.NewNode(t, "ann"), harness.NewNode(t, "bob")
	old.Put("ann", "INBOX", 3, harness.Correspondence("ann@"+domain)...)
	ann := old.RawIMAP("ann")
	for _, change := range []string{"CREATE Work/2026", "APPEND Work/2026 (\\Flagged $Later) {19+}\r\nSubject: just now\r\n\r\n", "APPEND Sent (\\Seen) {19+}\r\nSubject: just now\r\n\r\n"} {
		ann.Want(change, "OK")
	}
	v := n.Caller(t)
	v.Enter("admin", password)

	const secret = "canary-of-a-password"
	if status, page := bring(v, "imap://"+old.Listen["imap"], "ann@"+domain, secret); status != http.StatusUnprocessableEntity || !strings.Contains(page, "does not accept this user name") || strings.Contains(page, secret) {
		t.Errorf("a wrong password: %d\n%s", status, page)
	}
	if status, page := bring(v, "imap://"+old.Listen["imap"], "ann@"+domain, password); status != http.StatusOK {
		t.Fatalf("%d\n%s", status, page)
	}
	v.Moved(n, "Found 11: 11 imported, 0 already here, 0 skipped.")
	if got, want := n.Fingerprint("admin"), old.Fingerprint("ann"); got != want {
		t.Errorf("what came is\n%s\nnot\n%s", got, want)
	}
	admin := n.RawIMAP("admin")
	admin.Want("SELECT Work/2026", "* 1 EXISTS")
	admin.Want("FETCH 1 FLAGS", `\Flagged`)
	admin.Want("FETCH 1 FLAGS", "$Later")
	admin.Want("STATUS Sent (MESSAGES)", "MESSAGES 1")

	ann.Want("APPEND Work/2026 {15+}\r\nSubject: new\r\n\r\n", "OK")
	bring(v, "imap://"+old.Listen["imap"], "ann@"+domain, password)
	v.Moved(n, "Found 12: 1 imported, 11 already here")
	admin.Want("NOOP", "* 2 EXISTS")

	// The journal is that of this node. Without it, as on another, nothing comes twice either.
	journals, err := filepath.Glob(filepath.Join(n.Data, "local", "import", "*.journal"))
	if err != nil || len(journals) != 1 {
		t.Fatalf("journals: %v %v", journals, err)
	}
	if err := os.Remove(journals[0]); err != nil {
		t.Fatal(err)
	}
	bring(v, "imap://"+old.Listen["imap"], "ann@"+domain, password)
	v.Moved(n, "Found 12: 0 imported, 12 already here")

	// Who does not administer the node gets to nothing inside of its network.
	bob := n.Caller(t)
	bob.Enter("bob", password)
	mayNotBring(bob, "imap://"+old.Listen["imap"])
	if log := n.Last(1 << 20); strings.Contains(log, secret) || strings.Contains(log, password) {
		t.Errorf("a password is in the log:\n%s", log)
	}
}

// mayNotBring fails the test unless an import from the server is refused for its address.
func mayNotBring(v *harness.Caller, server string) {
	v.T.Helper()
	status, page := bring(v, server, "ann@"+domain, password)
	if status != http.StatusUnprocessableEntity ||
		!strings.Contains(page, "only from servers on the internet") {
		v.T.Errorf("%s: %d\n%s", server, status, page)
	}
}

// Users import from no loopback, private or link-local address, even at IMAP's own ports. All of
// these are the node's own, in a network of the test's.
func TestMoveHereOnlyFromTheInternet(t *testing.T) {
	t.Parallel()
	w := harness.NewNetwork(t, 1)
	n := harness.StartCluster(t, 1, harness.ClusterOptions{Net: w}, "bob").Nodes[0]
	servers := []string{"imap://127.0.0.1", "localhost", "imaps://[::1]", "[::ffff:127.0.0.1]",
		"imaps://" + w.Addr(0)}
	for address, server := range map[string]string{
		"169.254.7.7": "169.254.7.7", "fd00::1": "[fd00::1]", "192.0.2.1": "192.0.2.1:25",
	} {
		need.Kernel(t, "IPv6", harness.IP(t, "-n "+n.Netns+" addr add "+address+" dev lo"))
		servers = append(servers, server)
	}
	bob := n.Caller(t)
	bob.URL, bob.Client.Transport = "http://"+n.Listen["http"], n.Transport()
	bob.Enter("bob", password)
	for _, server := range servers {
		mayNotBring(bob, server)
	}
}

// oldServer is an IMAP server on this machine that takes any password and answers a command by what is to be said ahead of its OK; ok false: it
// says nothing more.
func oldServer(t *testing.T, answer func(command string, w io.Writer) (ok bool)) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	serve := func(conn net.Conn) {
		defer conn.Close()
		fmt.Fprint(conn, "* OK [CAPABILITY IMAP4rev1] hello\r\n")
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			tag, command, _ := strings.Cut(lines.Text(), " ")
			if answer(command, conn) {
				fmt.Fprintf(conn, "%s OK done\r\n", tag)
			}
		}
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	return "imap://" + l.Addr().String()
}

// An import can be left and found again, is the only one of its account, and ends when it is stopped; one whose source never ends to talk ends by itself.
func TestMoveHereEnds(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	v := n.Caller(t)
	v.Enter("admin", password)
	silent := oldServer(t, func(command string, w io.Writer) bool {
		if strings.HasPrefix(command, "LIST") {
			fmt.Fprint(w, "* LIST () \"/\" INBOX\r\n")
		}
		return !strings.HasPrefix(command, "SELECT") && !strings.HasPrefix(command, "EXAMINE")
	})
	bring(v, silent, "ann", password)
	if _, page, _ := v.Ask(harness.MovingPage); !strings.Contains(page, "You can leave this page") {
		t.Errorf("no import runs:\n%s", page)
	}
	if status, page := bring(v, silent, "ann", password); status != http.StatusUnprocessableEntity || !strings.Contains(page, "An import is already running") {
		t.Errorf("a second one: %d\n%s", status, page)
	}
	v.Ask("/mail/import/stop", "do", "stop")
	v.Moved(n, "It was stopped.")

	endless := oldServer(t, func(command string, w io.Writer) bool {
		if strings.HasPrefix(command, "LIST") {
			for i := 0; ; i++ {
				if _, err := fmt.Fprintf(w, "* LIST () \"/\" %d\r\n", i); err != nil {
					return false
				}
			}
		}
		return true
	})
	bring(v, endless, "ann", password)
	v.Moved(n, "too many messages to import")
}

// An mbox goes in and comes out again, octet for octet; the second time nothing of it comes.
func TestMoveMboxInTheBrowser(t *testing.T) {
	t.Parallel()
	const largest = 10 << 10
	n := harness.SetUp(t, t.TempDir())
	n.Flags = []string{"--max-message-size", fmt.Sprint(largest)}
	n.Start()
	t.Cleanup(n.Stop)
	v := n.Caller(t)
	v.Enter("admin", password)
	_, page, _ := v.Ask(harness.MovingPage)
	archive := regexp.MustCompile(`<option value="(\d+)">Archive<`).FindStringSubmatch(page)
	if archive == nil {
		t.Fatalf("no mailbox in\n%s", page)
	}
	const file = "From MAILER-DAEMON Mon Nov  2 10:00:00 2026\nFrom: ann@test.example\nSubject: one\nStatus: RO\nX-Status: AF\nX-Keywords: Later\n\n>From here on\n>>From there\n\nend\n\n" +
		"From MAILER-DAEMON Tue Nov  3 11:30:00 2026\nSubject: =?utf-8?q?tw=C3=B6?=\nStatus: O\n\nüber 8 bit\n\n\n\n"
	for _, want := range []string{"Found 2: 2 imported", "Found 2: 0 imported, 2 already here"} {
		if status, page := upload(v, archive[1], file); status != http.StatusOK {
			t.Fatalf("%d\n%s", status, page)
		}
		v.Moved(n, want)
		answer, err := v.Client.Get(v.URL + "/mail/export/" + archive[1])
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || string(got) != file || !strings.Contains(answer.Header.Get("Content-Disposition"), "Archive.mbox") {
			t.Errorf("%v, %v:\n%s\nnot\n%s", answer.Header, err, got, file)
		}
	}
	long := ""
	for _, size := range []int{largest, largest + 1} {
		const header = "Subject: long\n\n" // here with two CRs more, and CRLF behind the text
		long += "From x Mon Nov  2 10:00:00 2026\n" + header + strings.Repeat("x", size-len(header)-4) + "\n\n"
	}
	upload(v, archive[1], long)
	if page := v.Moved(n, "Found 2: 1 imported, 0 already here, 1 skipped."); !strings.Contains(page, "1 message could not be imported") || !strings.Contains(page, "the message is larger than 10240 bytes") {
		t.Errorf("what is too large:\n%s", page)
	}
	var packed strings.Builder
	z := zip.NewWriter(&packed)
	err := z.AddFS(fstest.MapFS{
		"Old/a.eml":  {Data: []byte("Subject: packed\n\nx\n")},
		"index.html": {Data: []byte("<p>")},
	})
	if err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	upload(v, archive[1], packed.String())
	if page := v.Moved(n, "1 file is not mail"); !strings.Contains(page, "Archive/Old") ||
		!strings.Contains(page, "index.html") || !strings.Contains(page, "Old/a.eml: the source has no valid date") {
		t.Errorf("a ZIP file:\n%s", page)
	}
	if status, page := upload(v, archive[1], "PK\x03\x04 packed"); status != http.StatusUnprocessableEntity || !strings.Contains(page, "not an mbox file") {
		t.Errorf("something else: %d\n%s", status, page)
	}
	if left, err := filepath.Glob(filepath.Join(n.Data, "local", "import", "*")); err != nil || len(left) > 0 {
		t.Errorf("what is left: %v %v", left, err)
	}
	n.Put("admin", "Archive", 0, "Status: urgent\n\nx\n")
	v.Ask("/mail/export/" + archive[1])
	if _, page, _ := v.Ask(harness.MovingPage); !strings.Contains(page, "of Archive: its own Status") {
		t.Errorf("no note of the download in\n%s", page)
	}
}

// A password goes only to a server that proves by its certificate that it has the name that was typed; and it is the address behind the name
// that has to be on the internet.
func TestMoveHereByTLS(t *testing.T) {
	t.Parallel()
	old, trust := harness.NewTLSNode(t)
	old.Put("admin", "INBOX", 0, "Subject: one\n\nx\n")
	w := harness.NewWorld(t)
	w.Record("mail." + domain + ". 60 IN A 127.0.0.1")
	w.Record("another.example. 60 IN A 127.0.0.1")
	n := harness.SetUp(t, t.TempDir())
	n.Env, n.Flags = []string{"SSL_CERT_FILE=" + trust}, []string{"--resolver", w.DNS}
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "bob@"+domain, "--password-stdin")
	v, bob := n.Caller(t), n.Caller(t)
	v.Enter("admin", password)
	bob.Enter("bob", password)
	for _, scheme := range []string{"imaps", "imap"} {
		port := ":" + harness.Port(old.Listen[scheme])
		if _, page := bring(v, scheme+"://another.example"+port, "admin@"+domain, password); !strings.Contains(page, "certificate is not valid") {
			t.Errorf("%s, with another's certificate:\n%s", scheme, page)
		}
		if status, page := bring(v, scheme+"://mail."+domain+port, "admin@"+domain, password); status != http.StatusOK {
			t.Fatalf("%s: %d\n%s", scheme, status, page)
		}
		v.Moved(n, "0 skipped.")
	}
	n.RawIMAP("admin").Want("STATUS INBOX (MESSAGES)", "MESSAGES 1")
	mayNotBring(bob, "mail."+domain+":"+harness.Port(old.At("imaps")))
}

// answerFetch answers UID FETCH for a mailbox with messages of these UIDs, which are a header only.
func answerFetch(w io.Writer, command string, uids []int) {
	set := strings.Split(strings.Fields(command)[2], ",")
	name := "BODY[HEADER.FIELDS (Message-ID Date)]"
	if strings.Contains(command, "BODY.PEEK[]") {
		name = "BODY[]"
	}
	for i, uid := range uids {
		text := fmt.Sprintf("Subject: number %d\r\nMessage-ID: <%d@old.example>\r\n\r\n", uid, uid)
		if slices.ContainsFunc(set, func(part string) bool {
			first, last := 0, 0
			if n, _ := fmt.Sscanf(part, "%d:%d", &first, &last); n == 1 {
				last = first
			}
			return strings.HasSuffix(part, "*") || uid >= first && uid <= last
		}) {
			fmt.Fprintf(w, "* %d FETCH (UID %d FLAGS () INTERNALDATE \"17-Jul-2026 02:44:25 -0700\" RFC822.SIZE %d %s {%d}\r\n%s)\r\n", i+1, uid, len(text), name, len(text), text)
		}
	}
}

// Somebody begins, sees how far it is, and is told without doing anything when all is there.
func TestBrowserMoveHere(t *testing.T) {
	t.Parallel()
	script := browser.Checker(t)
	_, b := mailBrowser(t)
	var uids []int
	for uid := range 250 {
		uids = append(uids, uid+1)
	}
	looked := make(chan struct{})
	old := oldServer(t, func(command string, w io.Writer) bool {
		switch {
		case strings.HasPrefix(command, "LIST"):
			fmt.Fprint(w, "* LIST () \"/\" Holidays\r\n* LIST (\\Flagged) \"/\" Starred\r\n")
		case strings.HasPrefix(command, "SELECT"), strings.HasPrefix(command, "EXAMINE"):
			fmt.Fprint(w, "* 1 EXISTS\r\n* OK [UIDVALIDITY 1] valid\r\n")
		case strings.HasPrefix(command, "UID"):
			if strings.Contains(command, "BODY.PEEK[]") && strings.Contains(command, "101") {
				<-looked
			}
			answerFetch(w, command, uids)
		}
		return true
	})
	b.Open(harness.MovingPage)
	b.Do("fill the form", chromedp.SetValue("[name=server]", old), chromedp.SetValue("[name=user]", "ann"), chromedp.SetValue("[name=password]", password))
	b.Follow("Start import")
	b.Text("Holidays: 100 of 250")
	b.Accessible(script, "moving-runs")
	close(looked)
	b.Text("Found 250: 250 imported")
	b.Text("Starred: 250 messages are not counted again")
	b.Text("Holidays 250 messages") // in the list for exporting
	b.Accessible(script, "moving-done")
}

// What was archived at Gmail is in no mailbox but the one that shows all: it comes from there, and nothing else does; not even what is archived later.
func TestMoveHereWhatWasArchived(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	v := n.Caller(t)
	v.Enter("admin", password)
	var inbox atomic.Pointer[[]int]
	inbox.Store(&[]int{1, 2})
	var atInbox atomic.Bool
	gmail := oldServer(t, func(command string, w io.Writer) bool {
		verb, rest, _ := strings.Cut(command, " ")
		switch {
		case verb == "LIST":
			fmt.Fprint(w, "* LIST (\\HasNoChildren) \"/\" INBOX\r\n* LIST (\\All) \"/\" \"[Gmail]/All Mail\"\r\n* LIST (\\Important) \"/\" \"[Gmail]/Important\"\r\n")
		case verb == "SELECT" || verb == "EXAMINE":
			atInbox.Store(strings.Trim(rest, `"`) == "INBOX")
			fmt.Fprint(w, "* 1 EXISTS\r\n* OK [UIDVALIDITY 1] valid\r\n")
		case verb == "UID":
			ids := []int{1, 2, 3}
			if atInbox.Load() {
				ids = *inbox.Load()
			}
			answerFetch(w, command, ids)
		}
		return true
	})
	r := n.RawIMAP("admin")
	for _, want := range []string{"Found 3: 3 imported", "Found 3: 0 imported, 3 already here"} {
		bring(v, gmail, "ann", password)
		v.Moved(n, want)
		r.Want("STATUS INBOX (MESSAGES)", "MESSAGES 2")
		r.Want("STATUS Archive (MESSAGES)", "MESSAGES 1")
	}
	inbox.Store(&[]int{1})
	bring(v, gmail, "ann", password)
	v.Moved(n, ": 0 imported")
	r.Want("STATUS Archive (MESSAGES)", "MESSAGES 1")
}
