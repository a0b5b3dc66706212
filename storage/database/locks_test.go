package database

import (
	"bufio"
	"fmt"
	"path/filepath"
	"testing"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/testkit/need"
)

// outsider runs each line as a statement, in another process, and prints what came of it.
const outsider = `import sqlite3, sys
c = sqlite3.connect(sys.argv[1], timeout=0, isolation_level=None)
for line in sys.stdin:
    try: print(c.execute(line).fetchall(), flush=True)
    except sqlite3.Error as e: print(e, flush=True)`

func startOutsider(t *testing.T, path string) (expect func(sql, want string)) {
	cmd := need.CommandContext(t.Context(), t, "python3", "-c", outsider, path)
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()

	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })

	lines := bufio.NewScanner(out)
	return func(sql, want string) {
		t.Helper()
		fmt.Fprintln(in, sql)
		if !lines.Scan() || lines.Text() != want {
			t.Fatalf("%s: %q, want %q", sql, lines.Text(), want)
		}
	}
}

func TestOtherProcessesReadButDoNotWrite(t *testing.T) {
	for range 2 { // the second file gets the descriptors of the first
		t.Run("", func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.db")
			c, err := openConn(path, lib.SQLITE_OPEN_READWRITE|lib.SQLITE_OPEN_CREATE, "")
			if err != nil {
				t.Fatal(err)
			}
			defer c.close()

			run := func(statements ...string) {
				for _, sql := range statements {
					if err := c.exec(sql); err != nil {
						t.Fatal(sql, err)
					}
				}
			}

			run("PRAGMA journal_mode=WAL", "CREATE TABLE a (x)", "CREATE TABLE b AS SELECT 0 AS n")
			expect := startOutsider(t, path)
			const change, checkpoint = "UPDATE b SET n = n + 1", "PRAGMA wal_checkpoint(PASSIVE)"
			for i := range 10 {
				expect("BEGIN", "[]")
				expect("SELECT * FROM a", "[]")
				run(change, checkpoint, change, checkpoint)
				expect("SELECT n FROM b", fmt.Sprintf("[(%d,)]", 2*i))
				expect("COMMIT", "[]")
				expect(change, "database is locked")

				if i%3 == 0 {
					run("PRAGMA wal_checkpoint(TRUNCATE)")
				}
			}
		})
	}
}
