package test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/textproto"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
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

// asks returns what the node answers to a path.
func (n *node) asks(path string) (status int, body string) {
	n.t.Helper()
	r, err := http.Get("http://" + n.at("http") + path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

// must sends commands that have to succeed.
func (r *rawIMAP) must(commands ...string) {
	r.t.Helper()
	for _, c := range commands {
		if reply := r.command("%s", c); !r.succeeded(reply) {
			r.t.Errorf("%s: %.300s", c, reply)
		}
	}
}

// emptyTrash does so in the webmail.
func (n *node) emptyTrash(account string) {
	n.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	client, page := &http.Client{Jar: jar, Timeout: patience}, ""
	post := func(path string, form url.Values) {
		r, err := client.PostForm("http://"+n.at("http")+path, form)
		if err != nil {
			n.t.Fatal(err)
		}
		defer r.Body.Close()
		if text, err := io.ReadAll(r.Body); err != nil || r.StatusCode != http.StatusOK {
			n.t.Fatalf("%s: %d %.300s %v", path, r.StatusCode, text, err)
		} else {
			page = string(text)
		}
	}
	post("/login", url.Values{"address": {account + "@" + domain}, "password": {password}})
	boxes := regexp.MustCompile(`/mail/b/([0-9]+)`).FindAllStringSubmatch(page[:strings.Index(page, "Trash")], -1)
	post("/mail/act", url.Values{"do": {"empty"}, "to": {boxes[len(boxes)-1][1]}})
	if left := n.mailboxSize(account, "Trash"); left > 0 {
		n.t.Errorf("%d messages are left in Trash", left)
	}
}

// TestDeletingOnAFullDisk: people delete in every way there is, and the node takes mail again once that is collected.
func TestDeletingOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := smallDisk(t, "200m")
	n := setUp(t, filepath.Join(disk, "data"))
	clock := filepath.Join(t.TempDir(), "clock")
	n.flags, n.env = smallFiles, []string{"TRIVET_CLOCK_FILE=" + clock}
	n.start()
	t.Cleanup(n.stop)
	for _, a := range []string{"ann", "bob"} {
		n.command(password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	n.command("", "database", "create", "shop")
	n.command("", "sql", "--database", "shop", "--command", `CREATE TABLE t (a); CREATE TABLE u (a); INSERT INTO u VALUES (1);
		INSERT INTO t WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 9000) SELECT randomblob(100) FROM c`)
	sendAll(t, n.at("smtp"), 4, append(mailsTo("ann", 60, 1_000_000), mailsTo("bob", 5, 100_000)...))
	leave(t, disk, 5<<20) // of the reserve
	n.wait("out of room", func() bool { return takesNothing(t, n) })
	if status, body := n.asks("/readyz"); status != 200 || !strings.HasPrefix(body, "ready, but no mail is accepted: ") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	if status, body := n.asks("/readyz/mail"); status != 503 {
		t.Errorf("/readyz/mail: %d %s", status, body)
	}
	if out := n.command("", "cluster", "status"); !bytes.Contains(out, []byte(`"no_mail":`)) || !bytes.Contains(out, []byte(`"disk_full":true`)) {
		t.Errorf("cluster status: %s", out)
	}

	r := n.rawIMAP("ann")
	defer r.Close()
	r.must(`COPY 1:20 Trash`, `STORE 1:20 +FLAGS (\Deleted)`, `EXPUNGE`, `MOVE 1:35 Trash`, `DELETE Drafts`)
	n.emptyTrash("ann")
	if reply := r.command("APPEND INBOX {5+}\r\nhello"); r.succeeded(reply) {
		t.Errorf("APPEND: %s", reply)
	}
	if out, err := n.try("", "sql", "--database", "shop", "--command", "INSERT INTO u VALUES (2)"); err == nil {
		t.Errorf("INSERT: %s", out)
	}
	n.command("", "sql", "--database", "shop", "--command", "DELETE FROM t WHERE rowid > 1000; DROP TABLE t", "--command", "VACUUM")
	n.command("", "queue", "drop", "--all")
	n.command("", "account", "remove", "bob@"+domain)
	n.command("", "database", "drop", "shop", "--yes")

	// What was deleted is collected after ten minutes.
	n.stop()
	if err := os.WriteFile(clock, []byte("11m"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.start()
	n.wait("accepting mail again", func() bool { status, _ := n.asks("/readyz/mail"); return status == 200 })
	sendAll(t, n.at("smtp"), 1, mailsTo("ann", 1, 100_000))
	n.verify()
}

// TestFullDisksOfACluster: mail goes on while a majority has room, and people delete when none has.
func TestFullDisksOfACluster(t *testing.T) {
	t.Parallel()
	disks := smallDisks(t, 3, "150m")
	c := startCluster(t, 3, clusterOptions{data: func(i int) string { return filepath.Join(disks[i], "data") }, flags: smallFiles}, "ann")
	sendAll(t, c.nodes[0].at("smtp"), 4, mailsTo("ann", 20, 10_000))

	full := c.leader()
	ballast := leave(t, filepath.Dir(full.data), 5<<20)
	full.wait("led by another", func() bool { return c.leader() != full })
	full.refuses(newMail(1, 1000, "ann@"+domain))
	sendAll(t, c.leader().at("smtp"), 4, mailsTo("ann", 20, 10_000))
	os.Remove(ballast)

	for _, n := range c.nodes {
		if n != c.leader() {
			leave(t, filepath.Dir(n.data), 5<<20)
		}
	}
	c.leader().wait("out of room, as the others are", func() bool { return takesNothing(t, c.leader()) })
	for _, n := range c.nodes {
		c.settle() // or it chooses messages that the node before has taken away
		r := n.rawIMAP("ann")
		r.must(`STORE 1:5 +FLAGS (\Deleted)`, `EXPUNGE`)
		r.Close()
	}
	leave(t, filepath.Dir(c.leader().data), 5<<20)
	c.leader().wait("out of room", func() bool { return takesNothing(t, c.leader()) })
	for _, n := range c.nodes {
		c.settle() // or it chooses messages that the node before has taken away
		r := n.rawIMAP("ann")
		r.must(`MOVE 1:5 Trash`)
		r.Close()
	}
	for _, disk := range disks {
		os.Remove(filepath.Join(disk, "ballast"))
	}
	sendAll(t, c.nodes[0].at("smtp"), 1, mailsTo("ann", 1, 1000))
	c.settle()
	c.agree()
}

// takesNothing reports whether a message is answered with 452.
func takesNothing(t *testing.T, n *node) bool {
	s, err := dialSMTP(n.at("smtp"))
	if err != nil {
		return false
	}
	defer s.close()
	var reply *textproto.Error
	return errors.As(s.send(newMail(uint64(time.Now().UnixNano()), 1000, "ann@"+domain)), &reply) && reply.Code == 452
}
