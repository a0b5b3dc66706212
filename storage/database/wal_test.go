package database

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/testkit/need"
)

// plainConn is a connection without an overlay, whose errors end the test.
type plainConn struct {
	*conn
	t *testing.T
}

func openPlain(t *testing.T, path, vfs string) plainConn {
	c, err := openConn(path, lib.SQLITE_OPEN_READWRITE|lib.SQLITE_OPEN_CREATE, vfs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.close() })

	p := plainConn{c, t}
	p.do("PRAGMA synchronous=OFF; PRAGMA journal_mode=WAL;" +
		"CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, v)")
	return p
}

// do runs statements, and returns the last value that one has answered.
func (c plainConn) do(script string) (answer string) {
	c.t.Helper()
	for sql := range strings.SplitSeq(script, ";") {
		if _, err := c.row(sql, func(st *stmt) { answer = st.text(0) }); err != nil {
			c.t.Fatalf("%s: %v", sql, err)
		}
	}
	return answer
}

func randomTransaction(r *rand.Rand) string {
	script := "BEGIN; SAVEPOINT s;"
	for range 1 + r.IntN(30) {
		script += fmt.Sprintf("REPLACE INTO t VALUES (%d, printf('%%%dd', %d));",
			r.IntN(40), r.IntN(1<<(8+r.IntN(10))), r.Int())
		if r.IntN(5) == 0 {
			script += []string{"SAVEPOINT s;", "ROLLBACK TO s;"}[r.IntN(2)]
		}
	}

	return script + []string{"COMMIT", "COMMIT", "ROLLBACK"}[r.IntN(3)]
}

// Two writers with small caches spill, overwrite and abandon frames. After each transaction the
// other writer, and SQLite's own recovery of a copy, find what a database in memory has.
func TestBufferedWAL(t *testing.T) {
	need.FullRun(t)
	const content = "SELECT group_concat(id || ':' || length(v) || ltrim(v)) FROM t"
	path := filepath.Join(t.TempDir(), "a.db")

	r := rand.New(rand.NewPCG(1, 2))
	model := openPlain(t, ":memory:", "")
	writers := []plainConn{openPlain(t, path, ""), openPlain(t, path, "")}
	for round := range 150 {
		i := r.IntN(2)
		script := randomTransaction(r)
		writers[i].do(fmt.Sprintf("PRAGMA cache_size=%d;", 10<<r.IntN(4)) + script)
		want := model.do(script + ";" + content)

		for _, suffix := range []string{"", "-wal"} {
			data, _ := os.ReadFile(path + suffix)
			if err := os.WriteFile(path+".copy"+suffix, data, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		recovered := openPlain(t, path+".copy", "unix")
		for _, c := range []plainConn{writers[1-i], recovered} {
			if c.do(content) != want || c.do("PRAGMA integrity_check") != "ok" {
				t.Fatalf("round %d: other content after %s", round, script)
			}
		}
		recovered.close()
	}
}

func TestCommitIsOneWrite(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	writes := func() (n int) {
		text, err := os.ReadFile("/proc/thread-self/io")
		need.Kernel(t, "I/O accounting in /proc", err)
		_, line, _ := strings.Cut(string(text), "syscw:")
		fmt.Sscan(line, &n)
		return n
	}

	c := openPlain(t, filepath.Join(t.TempDir(), "a.db"), "")
	least := 1000
	for range 5 { // Go's runtime writes, too
		before := writes()
		c.do("INSERT INTO t (v) VALUES (zeroblob(80000))")
		least = min(least, writes()-before)
	}

	if least != 1 {
		t.Errorf("a commit of 20 pages takes %d writes, want 1", least)
	}
}
