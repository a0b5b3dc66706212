package cluster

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

	"github.com/minio/minio-go/v7/pkg/signer"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

// tierNode is a node whose commands can reach an S3 server.
type tierNode struct {
	harness.Office
	s3 *s3test.Server
}

func (n tierNode) awaitMoved(messages int) {
	n.T.Helper()
	n.Until("storage tier", fmt.Sprintf(`"messages":%d,`, messages))
}

// awaitAllMoved also counts the alerts that a node mails to admin@ after some minutes.
func (n tierNode) awaitAllMoved() {
	n.T.Helper()
	n.Wait("done moving", func() bool {
		_, count, _ := strings.Cut(string(n.Plain("sql", "-d", "mail", "--csv", "-c", "SELECT count(*) FROM message")), "\n")
		_, metrics := n.Asks("/metrics")
		return strings.Contains(metrics, "\ntrivet_tier_messages "+strings.TrimSpace(count)+"\n")
	})
}

// restored returns a running node that was restored with some arguments.
func (n tierNode) restored(args string) tierNode {
	n.T.Helper()
	n.Node = &harness.Node{T: n.T, Data: filepath.Join(n.T.TempDir(), "restored"), Listen: harness.UsualListeners(n.T)}
	n.RunAgainst(n.s3, "restore "+args+" --listen "+n.ListenFlag())
	n.Start()
	n.T.Cleanup(n.Stop)
	return n
}

// newTierCluster returns a node that has moved ann's mail to S3. The first message is large.
func newTierCluster(t *testing.T) (*harness.Cluster, tierNode, []harness.Mail) {
	t.Parallel()
	s3 := s3test.Start(t)
	c := harness.StartCluster(t, 1, harness.ClusterOptions{Flags: []string{"--housekeeping", "200ms", "--log-keep", "1MiB",
		"--log-snapshot", "1MiB"}}, "ann")
	n := tierNode{harness.Office{Node: c.Nodes[0]}, s3}
	mails := append(harness.MailsTo("ann", 1, 1<<20), harness.MailsTo("ann", 199, 500)...) // 200 are indexed at once
	harness.SendAll(t, n.At("smtp"), 1, mails)
	n.RunAgainst(n.s3, "storage tier s3://shelf/old --after 1h")
	n.Run("storage tier", "s3://shelf/old", "!"+s3test.Secret)
	s3.Inject(s3test.Every(3, s3test.Cut))
	n.Run("storage tier --after 0s")
	n.awaitMoved(len(mails))
	s3.Inject(nil)
	return c, n, mails
}

// countObjectRequests counts the requests other than those of health checks, tokens and listings.
func countObjectRequests(s3 *s3test.Server) *atomic.Int64 {
	var count atomic.Int64
	s3.Inject(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if !strings.HasSuffix(r.URL.Path, "/README") && !strings.Contains(r.URL.Path, "/writers/") && !r.URL.Query().Has("prefix") {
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
		return n.IMAP(ann, password, append([]string{"SELECT INBOX"}, commands...)...)
	}
	n.Run("storage tier --after 1h")
	requests := countObjectRequests(n.s3)
	n.Has(imap("FETCH 1 BODY.PEEK[]", "FETCH 1 BODY.PEEK[HEADER]"), mails[0].Token)
	if requests.Load() != 1 {
		t.Errorf("a cold message of 1 MiB costs %d requests", requests.Load())
	}

	n.s3.Inject(s3test.Down)
	mails = append(mails, harness.MailsTo("ann", 1, 500)...)
	harness.SendAll(t, n.At("smtp"), 1, mails[200:])
	n.Has(imap("FETCH 201 BODY[]", "FETCH 1:* (ENVELOPE BODYSTRUCTURE)", `STORE 5 +FLAGS (\Flagged)`,
		"SEARCH BODY zebra", "SEARCH SUBJECT "+mails[4].Token, "COPY 5 Trash"), "* SEARCH 5", "! NO ")
	n.Has(imap("FETCH 5 BODY[]", "SEARCH SEEN"), "NO [UNAVAILABLE]", "!BODY[]", "* SEARCH 201\r\n")
	// The S3 client does not retry this answer, which keeps the test short.
	n.s3.Inject(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusForbidden) })
	for _, command := range []string{"FETCH 5 BODY[TEXT]", "FETCH 5 BINARY[1]", "FETCH 5 BODY[HEADER.FIELDS (To)]",
		"SEARCH TEXT quick", "SEARCH HEADER Content-Type plain"} {
		n.Has(imap(command, "NOOP"), "NO [UNAVAILABLE]", "!* SEARCH", "!shelf")
	}
	v := n.Visitor(ann)
	inbox := regexp.MustCompile(`/mail/b/[0-9]+`).FindString(n.Has(v.Get("/mail"), "200 OK", mails[199].Token))
	for _, path := range []string{inbox + "/5", "/mail/search?q=quick"} {
		n.Has(v.Get(path), "503 ", "storage for old mail", "!shelf")
	}
	n.Has(n.SQL(ann, "SELECT subject FROM message"), "200 ")
	n.Has(n.SQL(ann, "SELECT count(value) FROM header"), "503 ", "try again", "!shelf")
	n.Refuses("export mbox "+t.TempDir()+"/out --account "+ann, "UNAVAILABLE")
	n.Refuses("account export "+ann+" "+t.TempDir()+"/ann.zip", "exit status")
	n.Refuses("verify", "tiered storage cannot be checked")
	n.Refuses("backup "+t.TempDir(), "mail in tiered storage; everything else was backed up")
	n.Has(doctor(n.Office), "cannot read old mail")
	n.Has(v.Get("/metrics"), "trivet_tier_messages 200", "!trivet_tier_fetch_failures_total 0")
	admin := n.Visitor("admin@" + domain)
	n.Has(admin.Get("/admin/storage"), "cannot read old mail", "!"+s3test.Secret)

	n.s3.Inject(nil)
	n.CheckInbox("ann", mails)
	n.Has(admin.Post("/admin/storage", "do=tier-set&where=s3://shelf/old&after=2w&cache=5"), "Saved")
	n.Run("storage tier", `"after":"14d"`, `"cache":5000000`)
	n.Run("storage tier --off")
	n.awaitMoved(0)
	n.s3.Inject(s3test.Hang)
	n.CheckInbox("ann", mails)
	n.Verify()
}

func TestTierBackups(t *testing.T) {
	_, n, mails := newTierCluster(t)
	shelf := t.TempDir()
	n.BackUp(shelf)
	requests := countObjectRequests(n.s3)
	n.BackUp(shelf)
	if requests.Load() > 0 {
		t.Error("the second backup downloads the objects again")
	}
	n.Run("upgrade --check "+n.Program(), `"messages":200,`)

	n.Must(os.RemoveAll(filepath.Join(n.s3.Dir, "old")))
	for args, status := range map[string]string{"": `"messages":0,`, " --tier s3://shelf/new": `"messages":200,`} {
		copied := n.restored(shelf + args)
		copied.Run("storage tier", status, `"leaving":0`)
		copied.CheckInbox("ann", mails)
	}
	n.Run("storage repair "+shelf, `!"objects":0`)
	n.CheckInbox("ann", mails)
}

// TestTierRestoreAt replays a log that moves mail into objects which no backup has, and which are gone.
func TestTierRestoreAt(t *testing.T) {
	_, n, mails := newTierCluster(t)
	shelf, volume := t.TempDir(), t.TempDir()
	n.Run("backup schedule " + shelf + " --continuous")
	n.ShippedSecond()
	mails = append(mails, harness.MailsTo("ann", 200, 500)...)
	harness.SendAll(t, n.At("smtp"), 1, mails[200:])
	n.Run("storage tier " + volume)
	n.awaitMoved(len(mails))
	n.Until("storage tier", `"leaving":0`)
	at := n.ShippedSecond()
	n.Wait("in the next second", func() bool { return n.RestorableUntil().After(at) })
	n.Run("storage tier --after 1h")
	n.s3.Inject(s3test.Down)
	n.Must(os.RemoveAll(volume))
	n.Has(n.IMAP("ann@"+domain, password, "SELECT INBOX", `STORE 1:* +FLAGS.SILENT (\Deleted)`, "EXPUNGE"), "! NO ")
	n.restored(shelf+atFlag(at)).CheckInbox("ann", mails)
	n.Run("restore " + shelf + atFlag(at) + " --missing --account ann@" + domain)
	n.CheckInbox("ann", mails)
}

func TestTierInACluster(t *testing.T) {
	c, first, mails := newTierCluster(t)
	first.s3.Inject(s3test.Down)
	for range 2 {
		n := harness.Office{Node: c.Add()}
		n.Wait("searches with a copied index", func() bool {
			segments, _ := filepath.Glob(filepath.Join(n.Data, "local/search/*.seg"))
			return len(segments) > 0 && !strings.Contains(n.IMAP("ann@"+domain, password, "SELECT INBOX", "SEARCH BODY zebra"), " NO ")
		})
	}
	c.Settle()
	first.s3.Inject(nil)
	n, volume := tierNode{harness.Office{Node: c.Nodes[1]}, first.s3}, t.TempDir()
	n.Run("storage tier " + volume)
	first.Kill()
	n.Until("storage tier", `"leaving":0`)
	n.s3.Inject(s3test.Down)
	n.CheckInbox("ann", mails)
	first.Start()
	c.Settle()
	c.Agree()
}

// TestTierBeyondTheDisk stores ten times as many compressed bytes as the node's file system has.
func TestTierBeyondTheDisk(t *testing.T) {
	need.Long(t, "make tier")
	const disk, size = 32 << 20, 1 << 20
	data := filepath.Join(harness.SmallDisk(t, strconv.Itoa(disk)), "data")
	n := tierNode{harness.Office{Node: &harness.Node{T: t, Data: data, Listen: harness.UsualListeners(t)}}, s3test.Start(t)}
	n.Run("setup admin@" + domain + " --password-stdin --listen " + n.ListenFlag() + " " + strings.Join(smallFiles, " "))
	n.Start()
	t.Cleanup(n.Stop)
	n.Run("account add ann@" + domain + " --password-stdin")
	n.RunAgainst(n.s3, "storage tier s3://shelf --after 0s")
	mails, random := harness.MailsTo("ann", 10*disk/size, 0), rand.NewChaCha8([32]byte{})
	var c *harness.SMTPClient
	for i := range mails {
		m, line := &mails[i], make([]byte, 600)
		m.Raw = []byte(strings.Replace(string(m.Raw), "text/plain", "application/octet-stream", 1))
		for range size/len(line) + 1 {
			_, _ = random.Read(line)
			m.Raw = append(base64.StdEncoding.AppendEncode(m.Raw, line), "\r\n"...)
		}
		c = harness.Insist(t, n.At("smtp"), c, *m)
		if i%3 == 2 { // deliveries that a full disk interrupts would occupy it for an hour
			n.awaitAllMoved()
		}
	}
	c.Close()
	n.awaitAllMoved()
	if stored, _ := strconv.Atoi(n.Value(n.Run("storage tier"), "bytes")); stored < 10*disk {
		t.Errorf("only %d bytes are stored", stored)
	}
	n.CheckInbox("ann", mails)
}

func TestKeptTierTakesReplacedKeys(t *testing.T) {
	_, n, mails := newTierCluster(t)
	shelf := t.TempDir()
	n.BackUp(shelf)
	n.Stop()
	n.s3.Inject(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if !strings.Contains(r.Header.Get("Authorization"), "=newkey/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		server.ServeHTTP(w, signer.SignV4(*r, s3test.Key, s3test.Secret, "", s3test.Region))
	})

	restored := beside(t)
	restore := func(endpoint string) string {
		cmd := restored.Exec(t.Context(), "restore", shelf, "--tier", "keep", "--data", restored.Data)
		cmd.Env = append(append(os.Environ(), n.s3.Env()...), "AWS_ACCESS_KEY_ID=newkey", "AWS_ENDPOINT_URL_S3="+endpoint)
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	n.Has(restore(n.s3.URL+"/another"), "check the S3 credentials")
	n.Has(restore(n.s3.URL), "has the state of")
	restored.Start()
	restored.CheckInbox("ann", mails)
}
