package mail

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

const (
	robotClient  = "127.0.9.1"
	forgerClient = "127.0.8.1"
	listedLink   = "https://files.listed.example/log"
	sendersPage  = "/mail/settings/senders"
)

// corrector is Ann with all her clients. Robots at app.example write to her: they pass SPF for another
// domain, and fail DMARC. A block list sends mail with listedLink to Junk, and nothing else does.
type corrector struct {
	harness.Office
	db   harness.MailDB
	peer *harness.JMAPPeer
	web  *harness.Caller
	sent int
}

func newCorrector(t *testing.T) *corrector {
	shop := harness.NewMailShop(t)
	shop.World.Sink("app.example")
	shop.World.Record(`_dmarc.app.example. 60 IN TXT "v=DMARC1; p=none"`)
	shop.World.Record(`cloud.example. 60 IN TXT "v=spf1 ip4:127.0.9.0/24 ?all"`)
	shop.World.Record("listed.example.dbl.example. 60 IN A 127.0.1.2")
	c := &corrector{Office: harness.Office{Node: shop.Node}, db: shop.Create("ann", "sqlite")}
	c.Run("spam dnsbl add dbl.example --domains --points 20")
	c.Run("spam policy * --junk 0.9999 --reject 1")
	c.peer = harness.TrivetJMAPPeer(shop.Node)
	c.web = shop.Caller(t).Enter("ann", harness.Password)
	return c
}

// robotMail is a message in the selected mailbox.
type robotMail struct{ author, id, uid string }

// arrives sends a message from a client, and expects it in a mailbox.
func (c *corrector) arrives(mailbox, client, author, text string) robotMail {
	c.T.Helper()
	c.sent++
	subject := fmt.Sprintf("report-%d-x", c.sent)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	conn, err := dialer.Dial("tcp", c.At("smtp"))
	c.Must(err)
	defer conn.Close()
	smtp, err := harness.GreetSMTP(conn)
	c.Must(err)
	_, err = smtp.Post(subject+"@cloud.example", []byte(spamLetter(author, subject, "", text)), [2]string{}, "ann@"+domain)
	c.Must(err)
	c.peer.Must("SELECT %s", mailbox)
	uid := regexp.MustCompile(`SEARCH (\d+)`).FindStringSubmatch(c.peer.Must("UID SEARCH SUBJECT %s", subject))
	if uid == nil {
		c.T.Fatalf("%s of %s from %s is not in %s", subject, author, client, mailbox)
	}
	return robotMail{author, subject + "@here.example", uid[1]}
}

func (c *corrector) byIMAP(command string) func(robotMail) {
	return func(m robotMail) { c.peer.Must(command, m.uid) }
}

func (c *corrector) byJMAP(patch string) func(robotMail) {
	return func(m robotMail) {
		id := harness.ObjectIDIn("EMAILID", c.peer.Must("UID FETCH %s (EMAILID)", m.uid))
		c.peer.Ask(fmt.Sprintf(`Email/set {{{A}},"update":{%q:%s}}`, id, patch))
	}
}

func (c *corrector) byWeb(mailbox, action string) func(robotMail) {
	return func(m robotMail) { c.web.Ask("/mail/act", "do", action, "sel", c.mailboxID(mailbox)+"."+m.uid) }
}

func (c *corrector) mailboxID(name string) string {
	answer := c.SQL("ann@"+domain, "SELECT id FROM mailbox WHERE name = '"+name+"'")
	return regexp.MustCompile(`\[\["?(\d+)`).FindStringSubmatch(answer)[1]
}

// slip moves a message in the webmail, and presses Undo.
func (c *corrector) slip(from, to string, m robotMail) {
	status := "STATUS " + to + " (MESSAGES UIDNEXT)"
	before := regexp.MustCompile(`(MESSAGES \d+ )UIDNEXT (\d+)`).FindStringSubmatch(c.peer.Must("%s", status))
	source, dest := c.mailboxID(from), c.mailboxID(to)
	c.web.Ask("/mail/act", "do", "move:"+dest, "sel", source+"."+m.uid)
	c.web.Ask("/mail/act", "do", "undo", "undo", dest+"."+before[2]+"~"+source)
	c.Has(c.peer.Must("%s", status), before[1], "!"+before[0]+")")
}

func (c *corrector) replyByJMAP(m robotMail) {
	c.peer.Call(`Identity/get {{{A}}}`).Want(`{"list":[{"id":"{{identity}}"}]}`)
	c.peer.Ask(fmt.Sprintf(`Email/set {{{A}},"create":{"d":{"mailboxIds":{"{{Drafts}}":true},
		"from":[{"email":%q}],"to":[{"email":%q}],"inReplyTo":[%q]}}}`, "ann@"+domain, m.author, m.id),
		`EmailSubmission/set {{{A}},"create":{"s":{"identityId":"{{identity}}","emailId":"#d"}}}`)
}

func (c *corrector) replyBySMTP(m robotMail) {
	conn, err := tls.Dial("tcp", c.At("submissions"), &tls.Config{InsecureSkipVerify: true})
	c.Must(err)
	defer conn.Close()
	smtp, err := harness.GreetSMTP(conn)
	c.Must(err)
	c.Must(smtp.Authenticate("ann@"+domain, harness.Password))
	raw := append([]byte("In-Reply-To: <"+m.id+">\r\n"), harness.PlainMessage("ann@"+domain, m.author, "reply")...)
	_, err = smtp.Post("ann@"+domain, raw, [2]string{}, m.author)
	c.Must(err)
}

func (c *corrector) replyBySQL(m robotMail) {
	c.db.Run(fmt.Sprintf("INSERT INTO mail_outbox (recipient, subject, text, in_reply_to) VALUES ('%s', 'Re', 'Thanks', '%s')",
		m.author, m.id))
	c.db.Yields("SELECT count(*) FROM mail_outbox WHERE state = 'pending'", "0")
}

// TestCorrectionHoldsAtOnce marks or answers one message in each way, and sends the next without waiting.
func TestCorrectionHoldsAtOnce(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	for i, allow := range []func(robotMail){
		c.byIMAP("UID STORE %s +FLAGS ($NotJunk)"), c.byIMAP("UID MOVE %s INBOX"), c.byIMAP(`UID STORE %s +FLAGS (\Answered)`),
		c.byJMAP(`{"keywords/$notjunk":true}`), c.byJMAP(`{"mailboxIds":{"{{INBOX}}":true}}`), c.byWeb("Junk", "notjunk"),
		c.replyBySMTP, c.replyByJMAP, c.replyBySQL,
	} {
		author := fmt.Sprintf("good%d@app.example", i)
		allow(c.arrives("Junk", robotClient, author, listedLink))
		c.arrives("INBOX", robotClient, author, listedLink)
		c.arrives("Junk", forgerClient, author, listedLink)
	}
	for i, block := range []func(robotMail){
		c.byIMAP("UID STORE %s +FLAGS ($Junk)"), c.byIMAP("UID COPY %s Junk"),
		c.byJMAP(`{"keywords/$junk":true}`), c.byJMAP(`{"mailboxIds":{"{{Junk}}":true}}`), c.byWeb("INBOX", "junk"),
	} {
		author := fmt.Sprintf("bad%d@app.example", i)
		block(c.arrives("INBOX", robotClient, author, "Hello."))
		c.arrives("Junk", robotClient, author, "Hello.")
	}

	c.Has(c.web.Showing(200, "good0@app.example", sendersPage), "bad0@app.example", "cloud.example", "You replied")
	c.Has(c.SQL("ann@"+domain, "SELECT action, kind, name FROM spam_correction WHERE sender = 'bad0@app.example'"),
		`[["junk","envelope","cloud.example"]]`)
	c.Run("account add bob@" + domain + " --password-stdin")
	c.Has(c.SQL("bob@"+domain, "SELECT count(*) FROM spam_correction"), "[[0]]")

	c.Has(c.web.Showing(200, "good1@", sendersPage, "sender", "good0@app.example", "cause", "not-junk"), "!good0@")
	c.arrives("Junk", robotClient, "good0@app.example", listedLink)
	c.Run("spam correction remove ann@" + domain + " bad0@app.example")
	c.Run("spam correction list ann@"+domain, `"sender":"bad1@app.example","action":"junk"`, "!bad0@")
	c.arrives("INBOX", robotClient, "bad0@app.example", "Hello.")

	c.Run("spam settings --local none") // now greylisting applies
	c.arrives("INBOX", robotClient, "good1@app.example", listedLink)
}

func TestUndoneMoveCorrectsNothing(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	const list, friend = "spam correction list ann@" + domain, "friend@app.example"
	c.slip("INBOX", "Junk", c.arrives("INBOX", robotClient, "a@app.example", "Hello."))
	c.slip("Junk", "INBOX", c.arrives("Junk", robotClient, "b@app.example", listedLink))
	c.slip("Junk", "Trash", c.arrives("Junk", robotClient, "c@app.example", listedLink))
	c.Run(list, "!@app.example")

	c.byIMAP("UID MOVE %s INBOX")(c.arrives("Junk", robotClient, friend, listedLink))
	c.slip("INBOX", "Junk", c.arrives("INBOX", robotClient, friend, listedLink))
	c.slip("INBOX", "Junk", c.arrives("INBOX", forgerClient, friend, "Hello."))
	c.Run(list, "cloud.example", "!127.0.8.", `!"action":"junk"`)
	c.arrives("INBOX", robotClient, friend, listedLink)
	c.arrives("Junk", forgerClient, friend, listedLink)
}

func TestReputationComesFromPeople(t *testing.T) {
	t.Parallel()
	c := newCorrector(t)
	var last robotMail
	for range 4 {
		last = c.arrives("Junk", robotClient, "robot@app.example", listedLink)
	}
	c.byIMAP("UID STORE %s +FLAGS ($Junk)")(last) // as clients do by themselves
	c.peer.IMAP.Append("INBOX", "Received: from x ([192.0.2.1]) by y with ESMTP id 1\n\nhttps://uploaded.example/\n")
	c.arrives("INBOX", robotClient, "shop@app.example", "https://marked.example/")
	c.peer.Must("MOVE 1:2 Junk")
	c.Until("spam reputation list", "marked.example")
	c.Run("spam reputation list", "!listed.example", "!uploaded.example", `"name":"marked.example","wanted":0,`)
}

// TestImportTrains imports on one of three nodes in each way, and has another judge the first day's mail.
func TestImportTrains(t *testing.T) {
	t.Parallel()
	accounts := []string{"mbox", "maildir", "append"}
	c := harness.NewCluster(t, 3, accounts...)
	n := harness.Office{Node: c.Nodes[1]}
	const each = 40
	folders := map[string][]string{"Sent": {"To: person0@host0.example\r\nIn-Reply-To: <taste-0-false@elsewhere.example>\r\n\r\nYes\r\n"}}
	for i := range each {
		folders["INBOX"] = append(folders["INBOX"], string(taste(i, false, "old@example.net").Raw))
		folders["Junk"] = append(folders["Junk"], string(taste(100+i, true, "old@example.net").Raw))
	}
	dir := t.TempDir()
	write := func(name, text string) {
		n.Must(os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o700))
		n.Must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	const separator = "From x Sun Nov 22 10:00:00 2026\n"
	client := n.RawIMAP("append")
	defer client.Close()
	for folder, messages := range folders {
		write("mbox/"+folder+".mbox", separator+strings.Join(messages, "\n"+separator))
		literals := ""
		for i, m := range messages {
			write(fmt.Sprintf("maildir/.%s/cur/%d:2,S", strings.TrimPrefix(folder, "INBOX"), i), m)
			literals += fmt.Sprintf(" {%d+}\r\n%s", len(m), m)
		}
		client.Want("APPEND "+folder+literals, "APPENDUID")
	}
	n.Command("", "import", "mbox", filepath.Join(dir, "mbox"), "--account", "mbox@"+domain)
	n.Command("", "import", "maildir", filepath.Join(dir, "maildir"), "--account", "maildir@"+domain, "--into", "Old")

	other := harness.Office{Node: c.Nodes[2]}
	for _, account := range accounts {
		address := account + "@" + domain
		other.Wait(address+" is trained", func() bool { return learned(other.Node, address) == learnedBy{address, each, each, 0} })
		other.Until("spam correction list "+address, `"sender":"person0@host0.example","action":"accept","cause":"import"`)
		for unwanted, action := range map[bool]string{false: "accept", true: "junk"} {
			write("new", string(taste(999, unwanted, address).Raw))
			other.Run("spam check "+filepath.Join(dir, "new")+" --account "+address, `"action":"`+action)
		}
	}
	c.Agree()
}
