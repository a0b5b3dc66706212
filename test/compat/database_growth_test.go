package compat

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// sqlPage is the size of a page of a database, and lockBytePage the one that SQLite never writes.
const (
	sqlPage      = 4096
	lockBytePage = 1<<30/sqlPage + 1
)

// TestDatabaseGrowsPastLockBytePage has a database grow past 1 GiB by SQL while mail flows: by
// some MB, and for `make big` from 0.9 to 1.2 GiB.
func TestDatabaseGrowsPastLockBytePage(t *testing.T) {
	t.Parallel()
	pages, rows := uint32(lockBytePage-2000), 12
	if os.Getenv("TRIVET_BIG") != "" {
		pages, rows = lockBytePage*9/10, 324
	}
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			c := harness.NewCluster(t, size, "ann")
			c.Nodes[0].Command("", "database", "add", "shop", "--dialect", "auto")
			c.Nodes[0].MustSQL("CREATE TABLE t (a)")
			c.Settle()
			c.Restart(c.Nodes, func(n *harness.Node) { growDatabase(n, pages) })
			stop, sent := make(chan struct{}), &harness.SentMails{}
			var mail sync.WaitGroup
			mail.Go(func() { c.KeepSending(0, []string{"ann"}, sent, 10*time.Millisecond, stop) })
			const bytes = 1_000_000
			for range rows / 2 {
				answer, err := c.Nodes[0].SQL("INSERT INTO t VALUES (zeroblob(1000000)), (zeroblob(1000000))")
				if err != nil || answer.Error != nil {
					t.Fatalf("insert: %v %+v", err, answer.Error)
				}
			}
			before := len(sent.All())
			c.Nodes[0].Wait("taking mail", func() bool { return len(sent.All()) > before })
			close(stop)
			mail.Wait()
			c.Settle()
			for i, n := range c.Nodes {
				got := n.MustSQL("SELECT count(*), sum(length(a)) FROM t")[0]
				if fmt.Sprint(got) != fmt.Sprint([]any{float64(rows), float64(rows * bytes)}) {
					t.Errorf("node %d: %v", i, got)
				}
				n.CheckInbox("ann", sent.All())
				if d := n.ListedDatabase(); d.Bytes <= 1<<30 {
					t.Errorf("node %d: the database has %d octets", i, d.Bytes)
				}
			}
		})
	}
}

// databaseFile is the file of the one database that there is.
func databaseFile(n *harness.Node) string {
	n.T.Helper()
	found, err := filepath.Glob(filepath.Join(n.Data, "state", "databases", "*.db"))
	if err != nil || len(found) != 1 {
		n.T.Fatalf("the files of databases are %v: %v", found, err)
	}
	return found[0]
}

// growDatabase makes the database one of so many pages while the node is stopped. Those that it did
// not have were never used, and take no room on the disk.
func growDatabase(n *harness.Node, pages uint32) {
	n.T.Helper()
	const pagesAt = 28 // https://www.sqlite.org/fileformat2.html#the_database_header
	f, err := os.OpenFile(databaseFile(n), os.O_RDWR, 0)
	if err != nil {
		n.T.Fatal(err)
	}
	defer f.Close()
	header := []byte{byte(pages >> 24), byte(pages >> 16), byte(pages >> 8), byte(pages)}
	_, err = f.WriteAt(header, pagesAt)
	if err := errors.Join(err, f.Truncate(int64(pages)*sqlPage)); err != nil {
		n.T.Fatal(err)
	}
}

// TestLogWithLockBytePage starts on the data folder of a node of commit 8e84b96. The last entry of its
// log is the change by which a database grew past 1 GiB, with the lock-byte page in it: that release
// could apply neither it nor anything after it. Of the database the folder has the pages in use.
func TestLogWithLockBytePage(t *testing.T) {
	t.Parallel()
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"),
		Listen: harness.UsualListeners(t)}
	unpack(t, filepath.Join("testdata", "lock-byte-8e84b96.tar.zst"), n.Data)
	growDatabase(n, lockBytePage-4)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)
	if got := n.MustSQL("SELECT count(*), max(length(a)) FROM t")[0]; fmt.Sprint(got) != "[2 40000]" {
		t.Errorf("the database has %v", got)
	}
	n.MustSQL("INSERT INTO t VALUES ('after')")
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{harness.NewMail(1, 2000, "admin@"+domain)})
}
