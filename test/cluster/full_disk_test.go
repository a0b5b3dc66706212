package cluster

import (
	"bytes"
	"errors"
	"net/http"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"trivet/test/internal/harness"
)

// smallFiles have a node do with little room: the reserve is 8 MiB.
var smallFiles = []string{"--disk-reserve", "8MiB", "--log-keep", "1MiB", "--log-snapshot", "1MiB", "--housekeeping", "100ms"}

// leave takes all the space of a disk but for so many octets.
func leave(t testing.TB, disk string, octets int64) (ballast string) {
	t.Helper()
	f, err := os.Create(filepath.Join(disk, "ballast"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var fs unix.Statfs_t
	if err := errors.Join(unix.Statfs(disk, &fs), unix.Fallocate(int(f.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-octets)); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// emptyTrash does so in the webmail.
func emptyTrash(t *testing.T, n *harness.Node, account string) {
	t.Helper()
	query := "SELECT id FROM mailbox WHERE name = 'Trash' AND account = '" + account + "@" + domain + "'"
	_, trash, _ := strings.Cut(string(n.Plain("sql", "-d", "mail", "--csv", "-c", query)), "\n")

	n.Caller(t).Enter(account, password).Showing(http.StatusOK, "Trash", "/mail/act", "do", "empty", "sure", "1", "to", strings.TrimSpace(trash))
	if left := n.MailboxSize(account, "Trash"); left > 0 {
		t.Errorf("%d messages are left in Trash", left)
	}
}

// TestDeletingOnAFullDisk: people delete in every way there is, and the node takes mail again once that is collected.
func TestDeletingOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := harness.SmallDisk(t, "200m")
	n := harness.SetUp(t, filepath.Join(disk, "data"))
	clock := filepath.Join(t.TempDir(), "clock")
	n.Flags, n.Env = smallFiles, []string{"TRIVET_CLOCK_FILE=" + clock}
	n.Start()
	t.Cleanup(n.Stop)
	for _, a := range []string{"ann", "bob"} {
		n.Command(password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	n.Command("", "sql", "--database", "shop", "--command", `CREATE TABLE t (a); CREATE TABLE u (a); INSERT INTO u VALUES (1);
		INSERT INTO t WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 9000) SELECT randomblob(100) FROM c`)
	harness.SendAll(t, n.At("smtp"), 4, append(harness.MailsTo("ann", 60, 1_000_000), harness.MailsTo("bob", 5, 100_000)...))
	leave(t, disk, 5<<20) // of the reserve
	n.Wait("out of room", func() bool { return takesNothing(t, n) })
	if status, body := n.Asks("/readyz"); status != 200 || !strings.HasPrefix(body, "ready, but no mail is accepted: ") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	if status, body := n.Asks("/readyz/mail"); status != 503 {
		t.Errorf("/readyz/mail: %d %s", status, body)
	}
	if out := n.Command("", "cluster", "status"); !bytes.Contains(out, []byte(`"no_mail":`)) || !bytes.Contains(out, []byte(`"disk_full":true`)) {
		t.Errorf("cluster status: %s", out)
	}

	r := n.RawIMAP("ann")
	defer r.Close()
	r.Must(`COPY 1:20 Trash`, `STORE 1:20 +FLAGS (\Deleted)`, `EXPUNGE`, `MOVE 1:35 Trash`, `DELETE Drafts`)
	emptyTrash(t, n, "ann")
	if reply := r.Command("APPEND INBOX {5+}\r\nhello"); r.Succeeded(reply) {
		t.Errorf("APPEND: %s", reply)
	}
	if out, err := n.Try("", "sql", "--database", "shop", "--command", "INSERT INTO u VALUES (2)"); err == nil {
		t.Errorf("INSERT: %s", out)
	}
	n.Command("", "sql", "--database", "shop", "--command", "DELETE FROM t WHERE rowid > 1000; DROP TABLE t", "--command", "VACUUM")
	n.Command("", "queue", "remove", "--all")
	n.Command("", "account", "remove", "bob@"+domain)
	n.Command("", "database", "drop", "shop", "--yes")

	// What was deleted is collected after ten minutes.
	n.Stop()
	if err := os.WriteFile(clock, []byte("11m"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.Wait("accepting mail again", func() bool { status, _ := n.Asks("/readyz/mail"); return status == 200 })
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 1, 100_000))
	n.Verify()
}

// TestFullDisksOfACluster: mail goes on while a majority has room, and people delete when none has.
func TestFullDisksOfACluster(t *testing.T) {
	t.Parallel()
	disks := harness.SmallDisks(t, 3, "150m")
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Data: func(i int) string { return filepath.Join(disks[i], "data") }, Flags: smallFiles}, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 4, harness.MailsTo("ann", 20, 10_000))

	full := c.Leader()
	ballast := leave(t, filepath.Dir(full.Data), 5<<20)
	full.Wait("led by another", func() bool { return c.Leader() != full })
	refuses(full, harness.NewMail(1, 1000, "ann@"+domain))
	harness.SendAll(t, c.Leader().At("smtp"), 4, harness.MailsTo("ann", 20, 10_000))
	os.Remove(ballast)

	for _, n := range c.Nodes {
		if n != c.Leader() {
			leave(t, filepath.Dir(n.Data), 5<<20)
		}
	}
	c.Leader().Wait("out of room, as the others are", func() bool { return takesNothing(t, c.Leader()) })
	for _, n := range c.Nodes {
		c.Settle() // or it chooses messages that the node before has taken away
		r := n.RawIMAP("ann")
		r.Must(`STORE 1:5 +FLAGS (\Deleted)`, `EXPUNGE`)
		r.Close()
	}
	leave(t, filepath.Dir(c.Leader().Data), 5<<20)
	c.Leader().Wait("out of room", func() bool { return takesNothing(t, c.Leader()) })
	for _, n := range c.Nodes {
		c.Settle() // or it chooses messages that the node before has taken away
		r := n.RawIMAP("ann")
		r.Must(`MOVE 1:5 Trash`)
		r.Close()
	}
	for _, disk := range disks {
		os.Remove(filepath.Join(disk, "ballast"))
	}
	harness.SendAll(t, c.Nodes[0].At("smtp"), 1, harness.MailsTo("ann", 1, 1000))
	c.Settle()
	c.Agree()
}

// takesNothing reports whether a message is answered with 452.
func takesNothing(t *testing.T, n *harness.Node) bool {
	s, err := harness.DialSMTP(n.At("smtp"))
	if err != nil {
		return false
	}
	defer s.Close()
	var reply *textproto.Error
	return errors.As(s.Send(harness.NewMail(uint64(time.Now().UnixNano()), 1000, "ann@"+domain)), &reply) && reply.Code == 452
}
