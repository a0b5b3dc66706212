package sqliteos

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	lib "modernc.org/sqlite/lib"
	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/base/crypt"
	"trivet/internal/storage/cptr"
	"trivet/internal/testkit/need"
)

func TestEncryptedFileFollowsTheStandardOne(t *testing.T) {
	if size := cptr.At[lib.Tsqlite3_vfs](standardFS()).FszOsFile; uintptr(size) != unsafe.Sizeof(lib.TunixFile{}) {
		t.Errorf("the standard file has %d bytes", size)
	}
}

func useKey(t *testing.T) {
	crypt.Use(crypt.NewKey())
	t.Cleanup(func() { crypt.Use(crypt.Plain) })
}

const secret = "a-secret-value"

func connect(t *testing.T, path string, flags sqlite.OpenFlags, statements ...string) *sqlite.Conn {
	t.Helper()
	c, err := sqlite.OpenConn(path, flags)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	for _, sql := range statements {
		if err := sqlitex.ExecuteTransient(c, sql, nil); err != nil {
			t.Fatal(sql, err)
		}
	}
	return c
}

func count(c *sqlite.Conn) (int, error) {
	st, _, err := c.PrepareTransient("SELECT count(*) FROM t")
	if err != nil {
		return 0, err
	}
	defer st.Finalize()
	return sqlitex.ResultInt(st)
}

// fill is for a table t of 3,000 rows.
const fill = `CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000)
	SELECT '` + secret + `' || hex(randomblob(500)) AS v FROM n`

// A sort, a temporary table, a rollback journal and a WAL are all on the disk at once.
func TestTemporaryFilesAreEncrypted(t *testing.T) {
	need.Linux(t)
	revealing := func() (names []string) {
		dir, err := filepath.EvalSymlinks(t.TempDir()) // as /proc shows it
		if err != nil {
			t.Fatal(err)
		}
		const flags = sqlite.OpenReadWrite | sqlite.OpenCreate
		wal := connect(t, dir+"/wal", flags, "PRAGMA journal_mode=WAL", "PRAGMA wal_autocheckpoint=0", fill)
		c := connect(t, dir+"/journal", flags, "PRAGMA temp_store=FILE", "PRAGMA cache_size=10", "PRAGMA temp.cache_size=10",
			fill, "CREATE TEMP TABLE copied AS SELECT * FROM t", "BEGIN", "UPDATE t SET v = v || '.'")
		sorting := c.Prep("SELECT v FROM t ORDER BY v")
		if _, err := sorting.Step(); err != nil || !strings.HasPrefix(sorting.ColumnText(0), secret) {
			t.Fatal("the sort fails:", err)
		}
		descriptors, _ := filepath.Glob("/proc/self/fd/*")
		for _, path := range descriptors {
			name, _ := os.Readlink(path)
			if !strings.HasPrefix(name, dir) && !strings.Contains(name, " (deleted)") {
				continue
			}
			if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(secret)) {
				names = append(names, name)
			}
		}
		if err := errors.Join(c.Close(), wal.Close()); err != nil {
			t.Fatal(err)
		}
		return names
	}
	if names := revealing(); len(names) < 5 {
		t.Fatalf("without a key, only these have the value: %v", names)
	}
	useKey(t)
	if names := revealing(); len(names) > 0 {
		t.Errorf("these have the value: %v", names)
	}
}

func TestPlainDatabaseIsOnlyRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	connect(t, path, sqlite.OpenReadWrite|sqlite.OpenCreate, "PRAGMA journal_mode=WAL", "PRAGMA wal_autocheckpoint=0", fill)
	useKey(t)
	if n, err := count(connect(t, path, sqlite.OpenReadOnly)); n != 3000 {
		t.Errorf("%d rows from the plain WAL, %v", n, err)
	}
	if _, err := sqlite.OpenConn(path, sqlite.OpenReadWrite); sqlite.ErrCode(err) != sqlite.ResultNotADB {
		t.Errorf("open it for writing: %v", err)
	}
}

// A power cut may keep any page of a WAL that was never synced.
func TestWALWithoutItsHeader(t *testing.T) {
	useKey(t)
	dir := t.TempDir()
	connect(t, dir+"/db", sqlite.OpenReadWrite|sqlite.OpenCreate, "PRAGMA journal_mode=WAL", fill,
		"PRAGMA wal_checkpoint(TRUNCATE)", "DELETE FROM t WHERE rowid > 10")
	for lost, want := range map[int]int{0: 10, 4096: 3000} {
		db, _ := os.ReadFile(dir + "/db")
		wal, _ := os.ReadFile(dir + "/db-wal")
		clear(wal[:lost])
		path := filepath.Join(t.TempDir(), "db")
		if err := errors.Join(os.WriteFile(path, db, 0o600), os.WriteFile(path+"-wal", wal, 0o600)); err != nil {
			t.Fatal(err)
		}
		n, err := count(connect(t, path, sqlite.OpenReadWrite, "INSERT INTO t VALUES ('"+secret+"')"))
		if wal, _ = os.ReadFile(path + "-wal"); n != want+1 || bytes.Contains(wal, []byte(secret)) {
			t.Errorf("with %d bytes lost: %d rows, %v; or the WAL is plain", lost, n, err)
		}
	}
}

// A power cut may keep the size of a new database without its header.
func TestDatabaseWithoutItsHeader(t *testing.T) {
	useKey(t)
	for size, want := range map[int]sqlite.ResultCode{4096: sqlite.ResultOK, 8192: sqlite.ResultNotADB} {
		path := filepath.Join(t.TempDir(), "db")
		if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := sqlite.OpenConn(path, sqlite.OpenReadWrite)
		if err == nil {
			err = errors.Join(sqlitex.ExecuteTransient(c, fill, nil), c.Close())
		}
		if sqlite.ErrCode(err) != want {
			t.Errorf("%d zeros: %v", size, err)
		}
	}
}
