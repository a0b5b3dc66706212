package sqlfile

import (
	"strings"
	"testing"

	"modernc.org/libc"
	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"
)

// soilHeap sees to it that the next small allocation is full of what is no address.
func soilHeap(t *testing.T) {
	const small, large = 16, 1024
	tls := libc.NewTLS()
	t.Cleanup(tls.Close)
	blocks := make([]uintptr, 1000)
	for i := range blocks {
		blocks[i] = libc.Xmemset(tls, libc.Xmalloc(tls, large), 0xff, large)
	}
	for _, p := range blocks {
		libc.Xfree(tls, p)
	}
	for range 20_000 { // past what is free of this size, into the pages of the large ones
		p := libc.Xmalloc(tls, small)
		t.Cleanup(func() { libc.Xfree(tls, p) })
	}
}

func TestDefensive(t *testing.T) {
	c, err := sqlite.OpenConn(":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	soilHeap(t)
	if err := confine(c); err != nil {
		t.Fatal(err)
	}
	err = sqlitex.ExecuteScript(c, "CREATE VIRTUAL TABLE t USING fts5(a); DELETE FROM t_data;", nil)
	if err == nil || !strings.Contains(err.Error(), "may not be modified") {
		t.Errorf("a change of a shadow table: %v", err)
	}
}
