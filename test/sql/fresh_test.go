package sql

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"trivet/pgsql"
	"trivet/test/internal/harness"
)

// freshCluster has three nodes, and in each dialect a database of that name with the table t.
type freshCluster struct {
	*harness.Cluster
	leader    *harness.Node
	followers []*harness.Node
}

var freshDialects = []string{"postgresql", "sqlite", "auto"}

func newFreshCluster(t *testing.T) freshCluster {
	c := freshCluster{Cluster: harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})}
	for _, dialect := range freshDialects {
		createDatabaseIn(c.Cluster, dialect, dialect)
		c.Nodes[0].Command("", "sql", "-d", dialect, "-c", "CREATE TABLE t (n integer); INSERT INTO t VALUES (0)")
	}
	c.Settle()

	c.leader = c.Leader()
	c.followers = slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == c.leader })
	return c
}

// askHTTP posts a body as the administrator, and returns the answer or the error.
func askHTTP(n *harness.Node, path, body string) string {
	request := pgsql.Must(http.NewRequest(http.MethodPost, "http://"+n.Listen["http"]+path, strings.NewReader(body)))
	if body == "" {
		request.Method = http.MethodGet
	}
	request.SetBasicAuth("admin@"+harness.Domain, harness.Password)

	response, err := (&http.Client{Timeout: harness.Patience}).Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()

	answer, _ := io.ReadAll(response.Body) // a short answer fails the test
	return string(answer)
}

// readers returns ways to ask a query at a node with the defaults, by name. Each has its own connection.
func readers(n *harness.Node, database, query string) map[string]func() string {
	driver := func(sql string) func() string {
		s := openSession(n, database)
		read := func() string {
			defer resultOf(s.PgConn, "ROLLBACK")
			return resultOf(s.PgConn, sql)
		}
		read() // so that the schema is loaded
		return read
	}
	web := func(path, body string) func() string {
		askHTTP(n, path, body) // so that the login is cached
		return func() string { return askHTTP(n, path, body) }
	}

	rqlite := "/db/query?" + url.Values{"db": {database}, "q": {query}}.Encode()
	return map[string]func() string{
		"driver":      driver(query),
		"transaction": driver("BEGIN; " + query),
		"HTTP":        web("/api/v1/sql", fmt.Sprintf(`{"database": %q, "sql": %q}`, database, query)),
		"HTTP list":   web("/api/v1/sql", fmt.Sprintf(`{"database": %q, "statements": [{"sql": %q}, {"sql": %[2]q}]}`, database, query)),
		"rqlite":      web(rqlite, ""),
		"rqlite weak": web(rqlite+"&level=weak", ""),
	}
}

func TestFollowerReadsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	c := newFreshCluster(t)
	follower := c.followers[0]

	n := 0
	check := func(database, query string, write func()) {
		for way, read := range readers(follower, database, query) {
			for range 5 {
				n++
				write()
				if got, want := read(), fmt.Sprintf("[%d]", n); !strings.Contains(got, want) {
					t.Errorf("%s, %s, %s: got %s, want %s", database, way, query, got, want)
					break
				}
			}
		}
	}

	for _, dialect := range freshDialects {
		writer := openSession(c.leader, dialect)
		check(dialect, "SELECT n FROM t", func() { writer.value(fmt.Sprint("UPDATE t SET n = ", n)) })
	}

	deliver := func() {
		raw := fmt.Sprintf("From: a@remote.example\r\nSubject: %d\r\n\r\nText\r\n", n)
		if err := c.leader.Inbound("a@remote.example", "admin@"+harness.Domain, []byte(raw)); err != nil {
			t.Fatal(err)
		}
	}
	const newest = "SELECT max(CAST(subject AS integer)) FROM %s WHERE from_address = 'a@remote.example'"
	check("mail", fmt.Sprintf(newest, "message"), deliver)
	check("sqlite", fmt.Sprintf(newest, "mail.message"), deliver)
}

func TestFollowerFindsWhatWasJustCreated(t *testing.T) {
	t.Parallel()
	c := newFreshCluster(t)
	follower := c.followers[0]

	for _, dialect := range freshDialects {
		writer, reader := openSession(c.leader, dialect), openSession(follower, dialect)
		for i := range 5 {
			insert := fmt.Sprintf("INSERT INTO new%d VALUES (7) RETURNING n", i)
			writer.value(fmt.Sprintf("CREATE TABLE new%d (n integer)", i))
			if got := resultOf(reader.PgConn, insert); got != "[7]" {
				t.Errorf("%s: %s: got %s, want [7]", dialect, insert, got)
			}

			writer.value(fmt.Sprintf("CREATE TABLE posted%d (n integer)", i))
			body := fmt.Sprintf(`{"database": %q, "sql": "INSERT INTO posted%d VALUES (7) RETURNING n"}`, dialect, i)
			if got := askHTTP(follower, "/api/v1/sql", body); !strings.Contains(got, "[7]") {
				t.Errorf("%s: got %s, want [7]", body, got)
			}

			name := fmt.Sprint(dialect, i)
			c.leader.Command("", "database", "add", name, "--dialect", dialect)
			body = fmt.Sprintf(`{"database": %q, "sql": %q}`, name, []string{"SELECT 1", "CREATE TABLE t (n integer)"}[i%2])
			if got := askHTTP(follower, "/api/v1/sql", body); strings.Contains(got, "error") {
				t.Errorf("%s: got %s, want no error", body, got)
			}
		}
	}
}

// A leader that wakes up after its successor has taken a write may fail, but must not answer from its own file.
func TestDeposedLeaderGivesNoOldAnswer(t *testing.T) {
	t.Parallel()
	c := newFreshCluster(t)

	const old = "[0]"
	all := map[string]func() string{}
	for _, dialect := range freshDialects {
		for way, read := range readers(c.leader, dialect, "SELECT n FROM t") {
			all[dialect+", "+way] = read
		}

		idle := openSession(c.leader, dialect)
		all[dialect+", a write without effect"] = func() string {
			return resultOf(idle.PgConn, "UPDATE t SET n = n RETURNING n")
		}
	}

	writing := openSession(c.leader, "postgresql")
	writing.value("CREATE TABLE other (n integer)")
	writing.value("BEGIN; INSERT INTO other VALUES (1)")
	all["a transaction that has written"] = func() string { return resultOf(writing.PgConn, "SELECT n FROM t") }

	c.leader.Signal(syscall.SIGSTOP)
	defer c.leader.Signal(syscall.SIGCONT)
	for _, dialect := range freshDialects {
		c.followers[0].Wait("able to write", func() bool {
			_, err := c.followers[0].Try("", "sql", "-d", dialect, "-c", "UPDATE t SET n = 1")
			return err == nil
		})
	}

	// With the others frozen, only the former leader's own caution stands between a read and its file.
	for _, n := range c.followers {
		n.Signal(syscall.SIGSTOP)
		defer n.Signal(syscall.SIGCONT)
	}

	var reads sync.WaitGroup
	for way, read := range all {
		reads.Go(func() {
			if got := read(); strings.Contains(got, old) {
				t.Errorf("%s: got %s, want an error or [1]", way, got)
			}
		})
	}
	c.leader.Signal(syscall.SIGCONT)
	reads.Wait()
}

func TestReadWithoutMajorityFailsUnlessItIsLocal(t *testing.T) {
	t.Parallel()
	c := newFreshCluster(t)
	last := c.followers[0]

	queries := map[string]string{"mail": "SELECT count(*) FROM message WHERE subject = 'none'"}
	for _, dialect := range freshDialects {
		queries[dialect] = "SELECT n FROM t"
	}
	all := map[string]map[string]func() string{}
	for database, query := range queries {
		all[database] = readers(last, database, query)
	}

	c.followers[1].Kill()
	c.leader.Kill()

	for database, query := range queries {
		for way, read := range all[database] {
			if got := read(); !strings.Contains(got, "57P03") {
				t.Errorf("%s, %s: got %s, want 57P03", database, way, got)
			}
		}

		s := openSession(last, database)
		for _, step := range [][2]string{
			{query, "error 57P03"},
			{"SET trivet.consistency = session", "SET"},
			{query, "[0]"},
			{"RESET trivet.consistency", "RESET"},
			{query, "error 57P03"},
			{"SET trivet.consistency = local; " + query, "[0]"},
			{"DISCARD ALL", "DISCARD ALL"},
			{query, "error 57P03"},
			{"SET trivet.consistency = session", "SET"},
			{"SELECT 0; RESET ALL", "[0]"}, // as the pool of asyncpg resets a connection
			{query, "error 57P03"},
			{"SET LOCAL trivet.consistency = session", "SET"},
			{query, "error 57P03"},
		} {
			if got := resultOf(s.PgConn, step[0]); got != step[1] {
				t.Errorf("%s: %s: got %q, want %q", database, step[0], got, step[1])
			}
		}

		rqlite := "/db/query?" + url.Values{"db": {database}, "q": {query}, "level": {"none"}}.Encode()
		for _, request := range [][3]string{
			{rqlite, "", "[0]"},
			{rqlite + "&transaction", "", "[0]"},
			{"/api/v1/sql", fmt.Sprintf(`{"database": %q, "sql": %q}`, database, query), "trivet.consistency = session"},
			{"/api/v1/sql", fmt.Sprintf(`{"database": %q, "sql": %q, "statements": [{"sql": %[2]q}], "consistency": "session"}`, database, query), "[0]"},
		} {
			if got := askHTTP(last, request[0], request[1]); !strings.Contains(got, request[2]) {
				t.Errorf("%s %s: got %s, want %s", request[0], request[1], got, request[2])
			}
		}
		last.Command("", "sql", "-d", database, "--linearizable=false", "-c", query)
	}

	for _, dialect := range freshDialects {
		last.Command("", "database", "export", dialect, filepath.Join(t.TempDir(), "t.csv"), "--table", "t")
		last.Command("", "database", "export", dialect, filepath.Join(t.TempDir(), "all.sqlite"))
		if got := askHTTP(last, "/db/backup?db="+dialect, ""); !strings.HasPrefix(got, "SQLite format 3") {
			t.Errorf("%s: rqlite's backup has %.200q, want a file of SQLite", dialect, got)
		}
	}
	if got := last.Outcome("doctor"); !strings.Contains(got, "databases") || strings.Contains(got, "acknowledged write") {
		t.Errorf("doctor says %s, want a check of the databases", got)
	}
	last.ReadInbox("admin")
}
