package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

// task is something that a user does at one node, with the most that it may cost a follower.
type task struct {
	name           string
	calls, entries int
	// prepare does what is not counted, and returns the task itself.
	prepare func(u user) func()
}

// user is a client of one node.
type user struct {
	*testing.T
	node *harness.Node
}

const (
	saveItem   = "INSERT INTO item (k, v) VALUES ('key', 'value') RETURNING id;"
	readItem   = "SELECT v FROM item WHERE id = 1;"
	createItem = "CREATE TABLE item (id bigserial PRIMARY KEY, k text, v text);"
	updateItem = "UPDATE item SET v = v || '+' WHERE id = 1;"
)

// A connection opens without a call, so its first statement pays one to catch up.
var tasks = []task{
	{"SELECT, on a new connection", 1, 0, queries(readItem)},
	{"INSERT, on a new connection", 2, 1, queries(saveItem)},
	{"BEGIN, INSERT, COMMIT", 3, 1, queries("BEGIN", saveItem, "COMMIT")},
	{"five statements, as in TPC-B", 6, 1, again(queries("BEGIN", updateItem, readItem, updateItem, updateItem, saveItem, "COMMIT"))},
	{"20 pipelined INSERTs", 2, 1, again(batch(20, saveItem))},
	{"20 pipelined INSERTs, on a new connection", 3, 1, batch(20, saveItem)},
	{"20 pipelined SELECTs", 1, 0, batch(20, readItem)},
	{"21 pipelined writes and reads", 2, 1, again(batch(7, updateItem, readItem, saveItem))},
	{"20 INSERTs in one query", 3, 1, queries("BEGIN;" + strings.Repeat(saveItem, 20) + "COMMIT")},
	{"an ORM's migration", 48, 1, user.migration},

	{"9 pipelined STOREs", 1, 1, pipelined(`STORE %d +FLAGS (\Seen)`)},
	{"9 pipelined STOREs of different keywords", 9, 9, pipelined("UID STORE %d +FLAGS.SILENT (k%[1]d)")},
	{"9 pipelined MOVEs", 1, 1, pipelined("UID MOVE %d Trash")},
	{"9 pipelined APPENDs", 1, 1, pipelined("APPEND Trash {14+}\r\nSubject: %d\r\n\r\n")},
	{"a delivery", 1, 1, user.delivery},
	{"mbsync's first upload of 100 messages", 50, 50, user.upload}, // about 5, unless mbsync stalls
	{"an import of 100 messages", 5, 5, user.importing},            // two of them record the folder and its messages
	{"a login in the webmail", 1, 1, user.login},
	{"a reply in the webmail", 2, 2, user.reply},
}

const leaderCalls = "trivet_raft_leader_calls_total"

// TestCostAtFollower bounds the calls to the leader and the log entries of each task. Background work
// only adds to them, so one of several runs must be within the bounds.
func TestCostAtFollower(t *testing.T) {
	t.Parallel()
	const applied = "trivet_raft_applied_index"
	c := startThree(t, 0)

	for _, task := range tasks {
		t.Run(task.name, func(t *testing.T) {
			calls, entries := math.MaxInt, math.MaxInt
			for try := 0; try < 5 && (calls > task.calls || entries > task.entries); try++ {
				n := followerOf(c)
				run := task.prepare(user{t, n})

				callsBefore, entriesBefore := n.Metric(leaderCalls), n.Metric(applied)
				run()
				calls = min(calls, n.Metric(leaderCalls)-callsBefore)
				entries = min(entries, n.Metric(applied)-entriesBefore)
			}

			t.Logf("%d calls, %d entries", calls, entries)
			if calls == 0 || calls > task.calls || entries > task.entries {
				t.Errorf("want 1 to %d calls, and at most %d entries", task.calls, task.entries)
			}
		})
	}

	t.Run("concurrent readers", func(t *testing.T) { user{t, followerOf(c)}.checkSharedCalls() })
}

func (u user) checkSharedCalls() {
	const clients, reads = 16, 40
	var conns []*pgconn.PgConn
	for range clients {
		conns = append(conns, u.connect())
	}

	before := u.node.Metric(leaderCalls)
	var readers sync.WaitGroup
	for _, conn := range conns {
		readers.Go(func() {
			for range reads {
				u.check(conn.Exec(u.Context(), readItem).Close())
			}
		})
	}
	readers.Wait()

	calls := u.node.Metric(leaderCalls) - before
	u.Logf("%d calls for %d reads", calls, clients*reads)
	if most := clients * reads * 9 / 10; calls > most {
		u.Errorf("want at most %d calls", most)
	}
}

// startThree starts three nodes with the postgresql database bank.
func startThree(t *testing.T, roundTrip time.Duration) *harness.Cluster {
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}, RoundTrip: roundTrip}, "ann")
	c.Nodes[0].Command("", "database", "add", "bank", "--dialect", "postgresql")

	queries(createItem, saveItem)(user{t, c.Nodes[0]})()
	return c
}

func followerOf(c *harness.Cluster) *harness.Node {
	if c.Nodes[1].Metric("trivet_raft_leader") == 1 {
		return c.Nodes[2]
	}
	return c.Nodes[1]
}

func (u user) check(err error) {
	u.Helper()
	if err != nil {
		u.Error(err)
	}
}

func (u user) connect() *pgconn.PgConn {
	conn, err := u.node.ConnectWhenThere("bank")
	if err != nil {
		u.Fatal(err)
	}

	u.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// queries sends each query after the answer to the last.
func queries(all ...string) func(user) func() {
	return func(u user) func() {
		conn := u.connect()
		return func() {
			for _, sql := range all {
				u.check(conn.Exec(u.Context(), sql).Close())
			}
		}
	}
}

// again counts the second run of a task, when its connection knows the tables.
func again(prepare func(user) func()) func(user) func() {
	return func(u user) func() {
		run := prepare(u)
		run()
		return run
	}
}

// batch sends statements several times in one pipeline.
func batch(times int, statements ...string) func(user) func() {
	return func(u user) func() {
		var b pgconn.Batch
		for i := range times * len(statements) {
			b.ExecParams(statements[i%len(statements)], nil, nil, nil, nil)
		}

		conn := u.connect()
		return func() { u.check(conn.ExecBatch(u.Context(), &b).Close()) }
	}
}

func (u user) migration() func() {
	script := strings.ReplaceAll(`BEGIN
		CREATE TABLE author# (id serial PRIMARY KEY, name varchar(100) NOT NULL, email text UNIQUE)
		CREATE TABLE post# (id serial PRIMARY KEY, author int NOT NULL, title text, at timestamptz DEFAULT now())
		ALTER TABLE post# ADD CONSTRAINT by# FOREIGN KEY (author) REFERENCES author# (id)
		CREATE INDEX of# ON post# (author)
		ALTER TABLE author# ADD COLUMN active boolean NOT NULL DEFAULT true
		INSERT INTO item (k) VALUES ('migration #')
		COMMIT`, "#", rand.Text())
	return queries(strings.Split(script, "\n")...)(u)
}

// pipelined sends an IMAP command for each of the nine messages in a new mailbox.
func pipelined(format string) func(user) func() {
	return func(u user) func() {
		box := rand.Text()
		c := u.node.RawIMAP("ann")
		u.Cleanup(func() { c.Close() })
		c.Must("CREATE "+box, "APPEND "+box+strings.Repeat(" {14+}\r\nSubject: s\r\n\r\n", 9), "SELECT "+box)

		var commands string
		for i := range 9 {
			commands += "p " + fmt.Sprintf(format, i+1) + "\r\n"
		}

		return func() {
			_, err := io.WriteString(c, commands)
			u.check(err)
			if reply := string(c.Command("NOOP")); strings.Count(reply, "p OK") != 9 {
				u.Errorf("got %s, want nine times OK", reply)
			}
		}
	}
}

func (u user) delivery() func() {
	return func() { u.node.MustReceive("bob@elsewhere.example", "ann@"+domain, rand.Text(), "") }
}

// maildir returns a folder with one Maildir of 100 new messages, and the name of that.
func (u user) maildir() (folder, name string) {
	name = rand.Text()
	files := harness.SiteFiles{name + "/new/.keep": "", name + "/tmp/.keep": ""}
	for i := range 100 {
		files[fmt.Sprintf("%s/cur/%d.a.host:2,S", name, i)] = fmt.Sprintf("Subject: %s %d\n\n%s", name, i,
			strings.Repeat(rand.Text()+"\n", 100))
	}

	folder = files.Folder(u.T)
	for _, dir := range []string{"new", "cur"} { // mbsync waits a second for a folder that has just changed
		u.check(os.Chtimes(filepath.Join(folder, name, dir), time.Time{}, time.Unix(1, 0)))
	}
	return folder, name
}

func (u user) upload() func() {
	client := harness.NewClient(u.T, "mbsync")
	folder, name := u.maildir()
	settings := client.Write("rc", fmt.Sprintf("FSync no\n\nIMAPStore far\nHost 127.0.0.1\nPort %s\nUser ann@%s\nPass %q\n"+
		"SSLType None\nAuthMechs LOGIN\n\nMaildirStore near\nPath %s/\n\n"+
		"Channel one\nFar :far:%s\nNear :near:%[5]s\nCreate Far\nSyncState *\n",
		harness.Port(u.node.At("imap")), domain, password, folder, name))

	u.Cleanup(func() {
		if got := u.node.MailboxSize("ann", name); got != 100 {
			u.Errorf("mbsync has uploaded %d messages, want 100", got)
		}
	})
	return func() { client.Run("mbsync", "-a", "-c", settings) }
}

func (u user) importing() func() {
	folder, name := u.maildir()
	return func() {
		u.node.Command("", "import", "maildir", folder+"/"+name, "--account", "ann@"+domain, "--into", name)
	}
}

// TestCostOfAnImportAtADistantFollower also logs the times, which a busy machine distorts.
func TestCostOfAnImportAtADistantFollower(t *testing.T) {
	t.Parallel()
	c := startThree(t, 20*time.Millisecond)
	callsOf := func(name string, prepare func(user) func()) int {
		n := followerOf(c)
		run := prepare(user{t, n})

		before, began := n.Metric(leaderCalls), time.Now()
		run()
		calls := n.Metric(leaderCalls) - before
		t.Logf("%s: %d calls, %v", name, calls, time.Since(began).Round(time.Millisecond))
		return calls
	}

	most := callsOf("COPY", user.copying) * 2 // an import also inspects the table, and tries its first rows
	for name, intoTable := range map[string]bool{"into a new table": false, "into a table": true} {
		if calls := callsOf(name, importingRows(intoTable)); calls > most {
			t.Errorf("the import %s took %d calls to the leader, want at most %d", name, calls, most)
		}
	}
}

// sales returns a CSV file of 20,000 rows, and a name for their table, which it creates if asked to.
func (u user) sales(create bool) (table, csv string) {
	table = "sale_" + strings.ToLower(rand.Text())
	if create {
		queries("CREATE TABLE " + table + " (id bigint PRIMARY KEY, item text, price numeric)")(u)()
	}

	var text strings.Builder
	text.WriteString("id,item,price\n")
	for id := range 20_000 {
		fmt.Fprintf(&text, "%d,tea %[1]d,%d.50\n", id, id%90)
	}
	return table, text.String()
}

func (u user) copying() func() {
	table, csv := u.sales(true)
	conn := u.connect()
	return func() {
		_, err := conn.CopyFrom(u.Context(), strings.NewReader(csv), "COPY "+table+" FROM STDIN (FORMAT csv, HEADER)")
		u.check(err)
	}
}

func importingRows(intoTable bool) func(user) func() {
	return func(u user) func() {
		table, csv := u.sales(intoTable)
		file := harness.SiteFiles{"sales.csv": csv}.Folder(u.T) + "/sales.csv"
		return func() { u.node.Command("", "database", "import", "bank", file, "--table", table) }
	}
}

func (u user) login() func() {
	return func() { u.node.Caller(u.T).Enter("ann", password) }
}

// reply opens a new message, and answers it.
func (u user) reply() func() {
	u.node.Put("ann", "INBOX", 0, string(harness.PlainMessage("admin@"+domain, "ann@"+domain, rand.Text())))
	browser := u.node.Caller(u.T).Enter("ann", password)
	find := func(path, pattern string) string {
		_, page, _ := browser.Ask(path)
		found := regexp.MustCompile(pattern).FindStringSubmatch(page)
		if found == nil {
			u.Fatalf("%s lacks %s:\n%s", path, pattern, page)
		}
		return found[1]
	}
	message := find("/mail", `href="(/mail/b/\w+/\d+[^"]*)"`)

	return func() {
		form := find(message, `href="(/mail/compose\?[^"]*reply=[^"]+)"`)
		source := find(form, `name="source" value="([^"]+)"`)
		browser.Showing(http.StatusOK, "", "/mail/compose", "do", "send", "source", source, "to", "admin@"+domain,
			"subject", "Re: a question", "text", rand.Text())
	}
}
