package test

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
)

// keptBackup is what `trivet backup --json` prints, as far as tests look.
type keptBackup struct {
	ID   string `json:"id"`
	Node string `json:"node"`
	New  int64  `json:"new"`
}

func (n *node) backUp(to string, flags ...string) (b keptBackup) {
	n.t.Helper()
	if err := json.Unmarshal(n.command("", append([]string{"backup", to}, flags...)...), &b); err != nil {
		n.t.Fatal(err)
	}
	return b
}

// backups lists them, after all that they need was found sound.
func (n *node) backups(in string) (all []keptBackup) {
	n.t.Helper()
	n.command("", "backup", "verify", in)
	if err := json.Unmarshal(n.command("", "backup", "list", in), &all); err != nil {
		n.t.Fatal(err)
	}
	return all
}

// slowBackup begins one that takes long, and returns once it has stored something.
func (n *node) slowBackup(to string) *exec.Cmd {
	n.t.Helper()
	cmd := exec.Command(n.program(), "backup", to, "--data", n.data, "--rate", "1MiB")
	before := objectsIn(to)
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.wait("backed up in part", func() bool { return objectsIn(to) > before })
	return cmd
}

func objectsIn(folder string) int {
	files, _ := filepath.Glob(filepath.Join(folder, "data", "*", "*"))
	return len(files)
}

// ledgerOf is what was acknowledged at some moment.
type ledgerOf struct {
	mails []mail
	rows  int
	box   *imap.SelectData
	inbox map[imap.UID]received
}

// TestBackupAndRestore backs up three nodes on which mail and rows arrive all the time, with backups and nodes killed in the middle. Then
// everything is destroyed, and what was acknowledged before the backup began has to come back, under the same UIDs.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{flags: []string{"--pack-size", "4MiB", "--housekeeping", "1s"}}, "ann")
	first := c.nodes[0]
	first.command("", "database", "create", "shop", "--owner", "admin@"+domain)
	first.mustSQL("CREATE TABLE sold (n INTEGER PRIMARY KEY)")
	to := filepath.Join(t.TempDir(), "kept")

	sent, stop := &outbox{}, make(chan struct{})
	var rows sequence
	var wg sync.WaitGroup
	for worker := range 3 {
		wg.Go(func() { c.keepSending(worker, []string{"ann"}, sent, 5*time.Millisecond, stop) })
	}
	wg.Go(func() { rows.keepInserting(c, stop) })
	first.wait("filled", func() bool { return len(sent.all()) > 300 })

	one := c.nodes[1].backUp(to)
	large := mailsTo("ann", 100, 1<<20) // longer than a slow backup takes to be killed
	sendAll(t, first.at("smtp"), 4, large)
	for _, m := range large {
		sent.add(m)
	}
	killed := c.nodes[1].slowBackup(to)
	killed.Process.Kill()
	killed.Wait()
	cut := c.nodes[2].slowBackup(to)
	c.nodes[2].kill()
	if err := cut.Wait(); err == nil {
		t.Error("a backup of a node that died in the middle succeeded")
	}
	c.nodes[2].start()
	if got := first.backups(to); len(got) != 1 || got[0].ID != one.ID {
		t.Errorf("after two that were cut off there are %+v", got)
	}

	before := ledgerOf{mails: sent.all(), rows: rows.acknowledged()}
	before.box, before.inbox = first.readInbox("ann")
	two := c.nodes[2].backUp(to)
	t.Logf("%d messages and %d rows; the second backup stored %d KiB", len(before.mails), before.rows, two.New>>10)
	first.wait("filled beyond the backup", func() bool { return len(sent.all()) > len(before.mails)+50 })
	close(stop)
	wg.Wait()
	after, _ := first.readInbox("ann")
	for _, n := range c.nodes {
		n.kill()
		if err := os.RemoveAll(n.data); err != nil {
			t.Fatal(err)
		}
	}

	n := &node{t: t, data: filepath.Join(t.TempDir(), "restored"), listen: map[string]string{"smtp": free(t), "imap": free(t), "http": free(t), "cluster": free(t)}}
	n.command("", "restore", to, "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.holds(before, sent.all())
	if box, _ := n.readInbox("ann"); box.UIDValidity != before.box.UIDValidity || box.UIDNext <= after.UIDNext {
		t.Errorf("INBOX has UIDVALIDITY %d, UIDNEXT %d; it had %d, %d", box.UIDValidity, box.UIDNext, before.box.UIDValidity, after.UIDNext)
	}
	n.verify()
	again := &cluster{t: t, nodes: []*node{n}}
	again.add() // others join as ever
	again.agree()
}

// holds checks what was acknowledged before a backup; of what came while it ran, anything may be there.
func (n *node) holds(before ledgerOf, sent []mail) {
	n.t.Helper()
	known := map[string][sha256.Size]byte{}
	for _, m := range sent {
		known[m.token] = sha256.Sum256(m.raw)
	}
	_, inbox := n.readInbox("ann")
	seen := map[string]int{}
	for uid, m := range inbox {
		if seen[m.token]++; known[m.token] != m.sum {
			n.t.Errorf("UID %d, %q, is not what was sent", uid, m.token)
		}
	}
	for _, m := range before.mails {
		if seen[m.token] != 1 {
			n.t.Errorf("%s was acknowledged before the backup and is there %d times", m.token, seen[m.token])
		}
	}
	for uid, m := range before.inbox {
		if inbox[uid] != m {
			n.t.Errorf("UID %d was %s and is %s", uid, m.token, inbox[uid].token)
		}
	}
	rows := n.mustSQL("SELECT count(*), max(n) FROM sold")
	if got := fmt.Sprint(rows[0]); !strings.HasPrefix(got, "[") || len(rows) != 1 || int(rows[0][0].(float64)) < before.rows {
		n.t.Errorf("%d rows were acknowledged, there are %s", before.rows, got)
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
func (s *sequence) keepInserting(c *cluster, stop <-chan struct{}) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-time.After(10 * time.Millisecond):
		}
		answer, err := c.nodes[i%len(c.nodes)].sql(fmt.Sprintf("INSERT OR IGNORE INTO sold VALUES (%d)", s.acknowledged()+1))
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
	n := newNode(t, "ann")
	disk := smallDisk(t, "3M")
	n.backUp(disk)
	sendAll(t, n.at("smtp"), 4, mailsTo("ann", 16, 1<<20))
	out, err := n.try("", "backup", disk)
	if err == nil || !strings.Contains(err.Error(), "no space left on device") {
		t.Fatalf("a full disk: %s, %v", out, err)
	}
	if got := n.backups(disk); len(got) != 1 {
		t.Errorf("%d backups", len(got))
	}
}

// TestScheduledBackups: the leader makes them. What one has begun when it dies the next goes on with, and an order is carried out once.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{}, "ann")
	c.restart(c.nodes, func(n *node) { n.dir = t.TempDir() }) // so that one path is three folders
	if out, err := c.nodes[1].try("", "backup", "schedule", "/proc/self/cwd/kept"); err == nil || !strings.Contains(err.Error(), "all nodes must share the directory") {
		t.Errorf("each node has a folder of its own: %s, %v", out, err)
	}
	to := filepath.Join(t.TempDir(), "kept")
	mails := mailsTo("ann", 16, 1<<20)
	sendAll(t, c.nodes[0].at("smtp"), 4, mails)
	c.nodes[1].command("", "backup", "schedule", to, "--rate", "1MiB")
	leader := c.leader()
	leader.wait("backed up in part", func() bool { return objectsIn(to) > 1 })
	leader.kill()
	next := c.leader()
	begun := objectsIn(to)

	next.wait("backed up by the next leader", func() bool { return next.schedule().Last.Backup.ID != "" })
	made := next.schedule()
	if made.Failure.Error != "" || made.Last.Backup.New >= 16<<20 {
		t.Errorf("%d pieces were there already: %+v", begun, made)
	}
	if all := next.backups(to); len(all) != 1 {
		t.Errorf("%d backups", len(all))
	}
}

// scheduled is what `trivet backup schedule --json` prints, as far as tests look.
type scheduled struct {
	Schedule struct {
		Where string `json:"where"`
	} `json:"schedule"`
	Last struct {
		Backup keptBackup `json:"backup"`
	} `json:"last"`
	Failure struct {
		Error string `json:"error"`
	} `json:"failure"`
	Next time.Time `json:"next"`
}

func (n *node) schedule() (s scheduled) {
	n.t.Helper()
	if err := json.Unmarshal(n.command("", "backup", "schedule"), &s); err != nil {
		n.t.Fatal(err)
	}
	return s
}

// examined is what doctor says of backups, with how bad it finds that.
func (n *node) examined() string {
	n.t.Helper()
	var findings []struct{ Check, Status, Found, Advice string }
	out, _ := n.try("", "doctor", "--offline") // fails when something is bad
	if err := json.Unmarshal(out, &findings); err != nil {
		n.t.Fatalf("%v: %s", err, out)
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
	n := setUp(t, t.TempDir())
	n.env = []string{"TRIVET_CLOCK_FILE=" + clock, "INVOCATION_ID=1"}
	n.start()
	t.Cleanup(n.stop)
	says := func(want string) {
		t.Helper()
		n.wait("saying "+want, func() bool { return strings.Contains(n.examined(), want) })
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
		if out, err := n.try("", "backup", "schedule", c.where); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: %s, %v", c.where, c.key, out, err)
		}
	}
	if s := n.schedule(); s.Schedule.Where != "" {
		t.Errorf("%s is scheduled", s.Schedule.Where)
	}

	to := filepath.Join(t.TempDir(), "kept")
	n.command("", "backup", "schedule", to)
	n.wait("backed up", func() bool { return n.schedule().Last.Backup.ID != "" })
	before := n.schedule()
	n.backUp(t.TempDir())
	if after := n.schedule(); !after.Next.Equal(before.Next) || after.Last.Backup.ID == before.Last.Backup.ID {
		t.Errorf("a backup by hand elsewhere: %+v became %+v", before, after)
	}
	if left, _ := filepath.Glob(filepath.Join(to, "trial", "*")); len(left) > 0 {
		t.Errorf("of the trial there is still %v", left)
	}
	n.command("", "backup", "schedule", "--off")
	later(9)
	says("warn no backup for 9 days")
	later(16)
	says("fail no backup for 16 days")
}
