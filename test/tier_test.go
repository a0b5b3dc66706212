package test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
)

// tierNode is a node whose commands can reach an S3 server.
type tierNode struct {
	peopleNode
	s3 *s3test.Server
}

func (n tierNode) awaitMoved(messages int) {
	n.t.Helper()
	n.until("storage tier", fmt.Sprintf(`"messages":%d,`, messages))
}

// restored returns a running node that was restored with some arguments.
func (n tierNode) restored(args string) tierNode {
	n.t.Helper()
	n.node = &node{t: n.t, data: filepath.Join(n.t.TempDir(), "restored"), listen: usualListeners(n.t)}
	n.runAgainst(n.s3, "restore "+args+" --listen "+n.listenFlag())
	n.start()
	n.t.Cleanup(n.stop)
	return n
}

// newTierCluster returns a node that has moved ann's mail to S3. The first message is large.
func newTierCluster(t *testing.T) (*cluster, tierNode, []mail) {
	t.Parallel()
	s3 := s3test.Start(t)
	c := startCluster(t, 1, clusterOptions{flags: []string{"--housekeeping", "200ms", "--log-keep", "1MiB",
		"--log-snapshot", "1MiB"}}, "ann")
	n := tierNode{peopleNode{c.nodes[0]}, s3}
	mails := append(mailsTo("ann", 1, 1<<20), mailsTo("ann", 199, 500)...) // 200 are indexed at once
	sendAll(t, n.at("smtp"), 1, mails)
	n.runAgainst(n.s3, "storage tier s3://shelf/old --after 1h")
	n.run("storage tier", "s3://shelf/old", "!"+s3test.Secret)
	s3.Inject(s3test.Every(3, s3test.Cut))
	n.run("storage tier --after 0s")
	n.awaitMoved(len(mails))
	s3.Inject(nil)
	return c, n, mails
}

// countObjectRequests counts the requests other than those of health checks and listings.
func countObjectRequests(s3 *s3test.Server) *atomic.Int64 {
	var count atomic.Int64
	s3.Inject(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if !strings.HasSuffix(r.URL.Path, "/README") && !r.URL.Query().Has("prefix") {
			count.Add(1)
		}
		server.ServeHTTP(w, r)
	})
	return &count
}

func TestTierOutage(t *testing.T) {
	_, n, mails := newTierCluster(t)
	const ann = "ann@" + domain
	imap := func(commands ...string) string {
		return n.imap(ann, password, append([]string{"SELECT INBOX"}, commands...)...)
	}
	n.run("storage tier --after 1h")
	requests := countObjectRequests(n.s3)
	n.has(imap("FETCH 1 BODY.PEEK[]", "FETCH 1 BODY.PEEK[HEADER]"), mails[0].token)
	if requests.Load() != 1 {
		t.Errorf("a cold message of 1 MiB costs %d requests", requests.Load())
	}

	n.s3.Inject(s3test.Down)
	mails = append(mails, mailsTo("ann", 1, 500)...)
	sendAll(t, n.at("smtp"), 1, mails[200:])
	n.has(imap("FETCH 201 BODY[]", "FETCH 1:* (ENVELOPE BODYSTRUCTURE)", `STORE 5 +FLAGS (\Flagged)`,
		"SEARCH BODY zebra", "SEARCH SUBJECT "+mails[4].token, "COPY 5 Trash"), "* SEARCH 5", "! NO ")
	n.has(imap("FETCH 5 BODY[]", "SEARCH SEEN"), "NO [UNAVAILABLE]", "!BODY[]", "* SEARCH 201\r\n")
	// The S3 client does not retry this answer, which keeps the test short.
	n.s3.Inject(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusForbidden) })
	for _, command := range []string{"FETCH 5 BODY[TEXT]", "FETCH 5 BINARY[1]", "FETCH 5 BODY[HEADER.FIELDS (To)]",
		"SEARCH TEXT quick", "SEARCH HEADER Content-Type plain"} {
		n.has(imap(command, "NOOP"), "NO [UNAVAILABLE]", "!* SEARCH", "!shelf")
	}
	v := n.visitor(ann)
	inbox := regexp.MustCompile(`/mail/b/[0-9]+`).FindString(n.has(v.get("/mail"), "200 OK", mails[199].token))
	for _, path := range []string{inbox + "/5", "/mail/search?q=quick"} {
		n.has(v.get(path), "503 ", "storage for old mail", "!shelf")
	}
	n.has(n.sql(ann, "SELECT subject FROM message"), "200 ")
	n.has(n.sql(ann, "SELECT count(value) FROM header"), "503 ", "try again", "!shelf")
	n.refuses("export mbox "+t.TempDir()+"/out --account "+ann, "UNAVAILABLE")
	n.refuses("account export "+ann+" "+t.TempDir()+"/ann.zip", "exit status")
	n.refuses("verify", "tiered storage cannot be checked")
	n.refuses("backup "+t.TempDir(), "mail in tiered storage; everything else was backed up")
	n.has(n.doctor(), "cannot read old mail")
	n.has(v.get("/metrics"), "trivet_tier_messages 200", "!trivet_tier_fetch_failures_total 0")
	admin := n.visitor("admin@" + domain)
	n.has(admin.get("/admin/storage"), "cannot read old mail", "!"+s3test.Secret)

	n.s3.Inject(nil)
	n.checkInbox("ann", mails)
	n.has(admin.post("/admin/storage", "do=tier-set&where=s3://shelf/old&after=2w&cache=5"), "Saved")
	n.run("storage tier", `"after":"14d"`, `"cache":5000000`)
	n.run("storage tier --off")
	n.awaitMoved(0)
	n.s3.Inject(s3test.Hang)
	n.checkInbox("ann", mails)
	n.verify()
}

func TestTierBackups(t *testing.T) {
	_, n, mails := newTierCluster(t)
	shelf := t.TempDir()
	n.backUp(shelf)
	requests := countObjectRequests(n.s3)
	if n.backUp(shelf); requests.Load() > 0 {
		t.Error("the second backup downloads the objects again")
	}
	n.run("upgrade --check "+n.program(), `"messages":200,`)

	n.must(os.RemoveAll(filepath.Join(n.s3.Dir, "old")))
	for args, status := range map[string]string{"": `"messages":0,`, " --tier s3://shelf/new": `"messages":200,`} {
		copied := n.restored(shelf + args)
		copied.run("storage tier", status, `"leaving":0`)
		copied.checkInbox("ann", mails)
	}
	n.run("storage repair "+shelf, `!"objects":0`)
	n.checkInbox("ann", mails)
}

// TestTierRestoreAt replays a log that moves mail into objects which no backup has, and which are gone.
func TestTierRestoreAt(t *testing.T) {
	_, n, mails := newTierCluster(t)
	shelf, volume := t.TempDir(), t.TempDir()
	n.run("backup schedule " + shelf + " --continuous")
	n.shippedSecond()
	mails = append(mails, mailsTo("ann", 200, 500)...)
	sendAll(t, n.at("smtp"), 1, mails[200:])
	n.run("storage tier " + volume)
	n.awaitMoved(len(mails))
	n.until("storage tier", `"leaving":0`)
	at := n.shippedSecond()
	n.wait("in the next second", func() bool { return n.restorableUntil().After(at) })
	n.run("storage tier --after 1h")
	n.s3.Inject(s3test.Down)
	n.must(os.RemoveAll(volume))
	n.has(n.imap("ann@"+domain, password, "SELECT INBOX", `STORE 1:* +FLAGS.SILENT (\Deleted)`, "EXPUNGE"), "! NO ")
	n.restored(shelf+atFlag(at)).checkInbox("ann", mails)
	n.run("restore " + shelf + atFlag(at) + " --missing --account ann@" + domain)
	n.checkInbox("ann", mails)
}

func TestTierInACluster(t *testing.T) {
	c, first, mails := newTierCluster(t)
	first.s3.Inject(s3test.Down)
	for range 2 {
		n := peopleNode{c.add()}
		n.wait("searches with a copied index", func() bool {
			segments, _ := filepath.Glob(filepath.Join(n.data, "local/search/*.seg"))
			return len(segments) > 0 && !strings.Contains(n.imap("ann@"+domain, password, "SELECT INBOX", "SEARCH BODY zebra"), " NO ")
		})
	}
	c.settle()
	first.s3.Inject(nil)
	n, volume := tierNode{peopleNode{c.nodes[1]}, first.s3}, t.TempDir()
	n.run("storage tier " + volume)
	first.kill()
	n.until("storage tier", `"leaving":0`)
	n.s3.Inject(s3test.Down)
	n.checkInbox("ann", mails)
	first.start()
	c.settle()
	c.agree()
}

// TestTierBeyondTheDisk stores ten times as many compressed bytes as the node's file system has.
func TestTierBeyondTheDisk(t *testing.T) {
	need.Variable(t, "TRIVET_TIER", "make tier")
	const disk, size = 32 << 20, 1 << 20
	data := filepath.Join(smallDisk(t, strconv.Itoa(disk)), "data")
	n := tierNode{peopleNode{&node{t: t, data: data, listen: usualListeners(t)}}, s3test.Start(t)}
	n.run("setup admin@" + domain + " --password-stdin --listen " + n.listenFlag() + " " + strings.Join(smallFiles, " "))
	n.start()
	t.Cleanup(n.stop)
	n.run("account add ann@" + domain + " --password-stdin")
	n.runAgainst(n.s3, "storage tier s3://shelf --after 0s")
	mails, random := mailsTo("ann", 10*disk/size, 0), rand.NewChaCha8([32]byte{})
	var c *smtpClient
	for i := range mails {
		m, line := &mails[i], make([]byte, 600)
		m.raw = []byte(strings.Replace(string(m.raw), "text/plain", "application/octet-stream", 1))
		for range size/len(line) + 1 {
			_, _ = random.Read(line)
			m.raw = append(base64.StdEncoding.AppendEncode(m.raw, line), "\r\n"...)
		}
		c = insist(t, n.at("smtp"), c, *m)
		if i%3 == 2 { // deliveries that a full disk interrupts would occupy it for an hour
			n.wait("moved", func() bool {
				_, metrics := n.asks("/metrics")
				return strings.Contains(metrics, fmt.Sprintf("\ntrivet_tier_messages %d\n", i+1))
			})
		}
	}
	c.close()
	n.awaitMoved(len(mails))
	if stored, _ := strconv.Atoi(n.value(n.run("storage tier"), "bytes")); stored < 10*disk {
		t.Errorf("only %d bytes are stored", stored)
	}
	n.checkInbox("ann", mails)
}
