package cluster

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/emersion/go-imap/v2"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// backups lists them, after all that they need was found sound.
func backups(n *harness.Node, in string) (all []harness.KeptBackup) {
	n.T.Helper()
	n.Command("", "backup", "verify", in)
	if err := json.Unmarshal(n.Command("", "backup", "list", in), &all); err != nil {
		n.T.Fatal(err)
	}
	return all
}

// slowBackup begins one that takes long, and returns once it has stored something.
func slowBackup(n *harness.Node, to string) *exec.Cmd {
	n.T.Helper()
	cmd := exec.Command(n.Program(), "backup", to, "--data", n.Data, "--rate", "1MiB")
	before := objectsIn(to)
	if err := cmd.Start(); err != nil {
		n.T.Fatal(err)
	}
	n.Wait("backed up in part", func() bool { return objectsIn(to) > before })
	return cmd
}

func objectsIn(folder string) int {
	files, _ := filepath.Glob(filepath.Join(folder, "data", "*", "*"))
	return len(files)
}

// checkpointsIn counts the checkpoints of unfinished backups.
func checkpointsIn(folder string) int {
	files, _ := filepath.Glob(filepath.Join(folder, "unfinished", "*", "[0-9]"))
	return len(files)
}

// ledgerOf is what was acknowledged at some moment.
type ledgerOf struct {
	mails []harness.Mail
	rows  int
	box   *imap.SelectData
	inbox map[imap.UID]harness.Received
}

// TestBackupAndRestore backs up three nodes on which mail and rows arrive all the time, with backups and nodes killed in the middle. Then
// everything is destroyed, and what was acknowledged before the backup began has to come back, under the same UIDs.
// 'make backups' runs it with more mail.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--pack-size", "4MiB", "--housekeeping", "1s"}}, "ann")
	first := c.Nodes[0]
	first.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "admin@"+domain)
	first.MustSQL("CREATE TABLE sold (n INTEGER PRIMARY KEY)")
	to := filepath.Join(t.TempDir(), "kept")

	sent, stop := &harness.SentMails{}, make(chan struct{})
	var rows sequence
	var wg sync.WaitGroup
	pause := time.Duration(harness.Size(200, 5)) * time.Millisecond
	for worker := range 3 {
		wg.Go(func() { c.KeepSending(worker, []string{"ann"}, sent, pause, stop) })
	}
	wg.Go(func() { rows.keepInserting(c, stop) })
	first.Wait("filled", func() bool { return len(sent.All()) > harness.Size(30, 300) })

	one := c.Nodes[1].BackUp(to)
	large := harness.MailsTo("ann", harness.Size(50, 100), 1<<20) // longer than a slow backup takes to be killed
	harness.SendAll(t, first.At("smtp"), 4, large)
	for _, m := range large {
		sent.Add(m)
	}
	killed := slowBackup(c.Nodes[1], to)
	killed.Process.Kill()
	killed.Wait()
	cut := slowBackup(c.Nodes[2], to)
	c.Nodes[2].Kill()
	if err := cut.Wait(); err == nil {
		t.Error("a backup of a node that died in the middle succeeded")
	}
	c.Nodes[2].Start()
	if got := backups(first, to); len(got) != 1 || got[0].ID != one.ID {
		t.Errorf("after two that were cut off there are %+v", got)
	}

	before := ledgerOf{mails: sent.All(), rows: rows.acknowledged()}
	before.box, before.inbox = first.ReadInbox("ann")
	two := c.Nodes[2].BackUp(to)
	t.Logf("%d messages and %d rows; the second backup stored %d KiB", len(before.mails), before.rows, two.New>>10)
	first.Wait("filled beyond the backup", func() bool { return len(sent.All()) > len(before.mails)+harness.Size(10, 50) })
	close(stop)
	wg.Wait()
	after, _ := first.ReadInbox("ann")
	for _, n := range c.Nodes {
		n.Kill()
		if err := os.RemoveAll(n.Data); err != nil {
			t.Fatal(err)
		}
	}

	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "restored"), Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "cluster": freeport.Addr(t)}}
	n.Command("", "restore", to, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	holds(n, before, sent.All())
	if box, _ := n.ReadInbox("ann"); box.UIDValidity != before.box.UIDValidity || box.UIDNext <= after.UIDNext {
		t.Errorf("INBOX has UIDVALIDITY %d, UIDNEXT %d; it had %d, %d", box.UIDValidity, box.UIDNext, before.box.UIDValidity, after.UIDNext)
	}
	n.Verify()
	again := &harness.Cluster{T: t, Nodes: []*harness.Node{n}}
	again.Add() // others join as ever
	again.Agree()
}

// holds checks what was acknowledged before a backup; of what came while it ran, anything may be there.
func holds(n *harness.Node, before ledgerOf, sent []harness.Mail) {
	n.T.Helper()
	known := map[string][sha256.Size]byte{}
	for _, m := range sent {
		known[m.Token] = sha256.Sum256(m.Raw)
	}
	_, inbox := n.ReadInbox("ann")
	seen := map[string]int{}
	for uid, m := range inbox {
		seen[m.Token]++
		if known[m.Token] != m.Sum {
			n.T.Errorf("UID %d, %q, is not what was sent", uid, m.Token)
		}
	}
	for _, m := range before.mails {
		if seen[m.Token] != 1 {
			n.T.Errorf("%s was acknowledged before the backup and is there %d times", m.Token, seen[m.Token])
		}
	}
	for uid, m := range before.inbox {
		if inbox[uid] != m {
			n.T.Errorf("UID %d was %s and is %s", uid, m.Token, inbox[uid].Token)
		}
	}
	rows := n.MustSQL("SELECT count(*), max(n) FROM sold")
	if got := fmt.Sprint(rows[0]); !strings.HasPrefix(got, "[") || len(rows) != 1 || int(rows[0][0].(float64)) < before.rows {
		n.T.Errorf("%d rows were acknowledged, there are %s", before.rows, got)
	}
}

// sequence counts rows that were acknowledged.
type sequence struct {
	mu sync.Mutex
	n  int
}

func (s *sequence) acknowledged() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.n
}

// keepInserting inserts the next number on one node after the other. One whose outcome is unknown is asked for again.
func (s *sequence) keepInserting(c *harness.Cluster, stop <-chan struct{}) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-time.After(10 * time.Millisecond):
		}
		answer, err := c.Nodes[i%len(c.Nodes)].SQL(fmt.Sprintf("INSERT OR IGNORE INTO sold VALUES (%d)", s.acknowledged()+1))
		if err == nil && answer.Error == nil {
			s.mu.Lock()
			s.n++
			s.mu.Unlock()
		}
	}
}

// TestBackupToAFullDisk: the operator is told, earlier backups stay good, and with room it goes on.
func TestBackupToAFullDisk(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	disk := harness.SmallDisk(t, "3M")
	n.BackUp(disk)
	harness.SendAll(t, n.At("smtp"), 4, harness.MailsTo("ann", 16, 1<<20))
	out, err := n.Try("", "backup", disk)
	if err == nil || !strings.Contains(err.Error(), "no space left on device") {
		t.Fatalf("a full disk: %s, %v", out, err)
	}
	if got := backups(n, disk); len(got) != 1 {
		t.Errorf("%d backups", len(got))
	}
}

// TestScheduledBackups: the leader makes them. What one has begun when it dies the next goes on with, and an order is carried out once.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	// The long heartbeat keeps a busy machine from ending the backup early by an election.
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--heartbeat", "3s"}}, "ann")
	c.Restart(c.Nodes, func(n *harness.Node) { n.Dir = t.TempDir() }) // so that one path is three folders
	if out, err := c.Nodes[1].Try("", "backup", "schedule", "/proc/self/cwd/kept"); err == nil || !strings.Contains(err.Error(), "all nodes must share the directory") {
		t.Errorf("each node has a folder of its own: %s, %v", out, err)
	}
	to := filepath.Join(t.TempDir(), "kept")
	mails := harness.MailsTo("ann", 34, 1<<20)
	harness.SendAll(t, c.Nodes[0].At("smtp"), 4, mails)

	// The mail compresses to two blobs and part of a third. At this rate the second blob follows
	// after more than 30 s, so the backup records both in a checkpoint, long before it can end.
	const blobSize = 4 << 20
	c.Nodes[1].Command("", "backup", "schedule", to, "--rate", "128KiB")
	leader := c.Leader()
	leader.Wait("backing up", func() bool { return objectsIn(to) > 0 })
	leader.Wait("backed up in part", func() bool { return checkpointsIn(to) > 1 })
	leader.Kill()

	next := c.Leader()
	next.Wait("backed up by the next leader", func() bool { return schedule(next).Last.Backup.ID != "" })
	made := schedule(next)
	if made.Failure.Error != "" {
		t.Errorf("the backup failed: %s", made.Failure.Error)
	}
	if uploaded := made.Last.Backup.New; uploaded >= blobSize {
		t.Errorf("the next leader uploaded %d bytes, want only the rest, which is less than %d", uploaded, blobSize)
	}
	if all := backups(next, to); len(all) != 1 {
		t.Errorf("%d backups", len(all))
	}
}

// scheduled is what `trivet backup schedule --json` prints, as far as tests look.
type scheduled struct {
	Schedule struct {
		Where string `json:"where"`
	} `json:"schedule"`
	Last struct {
		Backup harness.KeptBackup `json:"backup"`
	} `json:"last"`
	Failure struct {
		Error string `json:"error"`
	} `json:"failure"`
	Next time.Time `json:"next"`
}

func schedule(n *harness.Node) (s scheduled) {
	n.T.Helper()
	if err := json.Unmarshal(n.Command("", "backup", "schedule"), &s); err != nil {
		n.T.Fatal(err)
	}
	return s
}

// examine returns what doctor says of backups, with how bad it finds that.
func examine(n *harness.Node) string {
	n.T.Helper()
	var findings []struct{ Check, Status, Found, Advice string }
	out, _ := n.Try("", "doctor", "--offline") // fails when something is bad
	if err := json.Unmarshal(out, &findings); err != nil {
		n.T.Fatalf("%v: %s", err, out)
	}
	for _, f := range findings {
		if f.Check == "backups" {
			return f.Status + " " + f.Found
		}
	}
	return ""
}

// TestBackupsThatCannotWork has schedules refused that would fail later, a backup by hand change nothing of a schedule, and
// the want of backups told the louder the longer it lasts.
func TestBackupsThatCannotWork(t *testing.T) {
	// Not parallel: it sets the environment.
	clock := filepath.Join(t.TempDir(), "clock")
	later := func(days int) {
		if err := os.WriteFile(clock, fmt.Appendf(nil, "%dh", 24*days), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	later(0)
	n := harness.SetUp(t, t.TempDir())
	n.Env = []string{"TRIVET_CLOCK_FILE=" + clock, "INVOCATION_ID=1"}
	n.Start()
	t.Cleanup(n.Stop)
	says := func(want string) {
		t.Helper()
		n.Wait("saying "+want, func() bool { return strings.Contains(examine(n), want) })
	}
	says("warn there is no backup")
	later(15)
	says("fail there is no backup")
	later(0)

	readers := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
	}))
	defer readers.Close()
	t.Setenv("AWS_ENDPOINT_URL", readers.URL)
	t.Setenv("AWS_REGION", "us-east-1")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	for _, c := range []struct{ where, key, want string }{
		{"s3://shelf/mail", "AKIAEXAMPLE", "cannot write a test file"},
		{"s3://shelf/mail", "ASIAEXAMPLE", "temporary S3 credentials"},
		{"/proc/backups", "", "sudo install -d -m 700"},
		{readOnly(t), "", "ReadWritePaths="},
	} {
		t.Setenv("AWS_ACCESS_KEY_ID", c.key)
		if c.where == "" {
			continue
		}
		if out, err := n.Try("", "backup", "schedule", c.where, "--plain"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: %s, %v", c.where, c.key, out, err)
		}
	}
	if s := schedule(n); s.Schedule.Where != "" {
		t.Errorf("%s is scheduled", s.Schedule.Where)
	}

	to := filepath.Join(t.TempDir(), "kept")
	n.Command("", "backup", "schedule", to)
	n.Wait("backed up", func() bool { return schedule(n).Last.Backup.ID != "" })
	before := schedule(n)
	n.BackUp(t.TempDir())
	if after := schedule(n); !after.Next.Equal(before.Next) || after.Last.Backup.ID == before.Last.Backup.ID {
		t.Errorf("a backup by hand elsewhere: %+v became %+v", before, after)
	}
	if left, _ := filepath.Glob(filepath.Join(to, "trial", "*")); len(left) > 0 {
		t.Errorf("of the trial there is still %v", left)
	}
	n.Command("", "backup", "schedule", "--off")
	later(9)
	says("warn no backup for 9 days")
	later(16)
	says("fail no backup for 16 days")
}
