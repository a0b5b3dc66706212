package database

import (
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

// grown makes files of so many pages, of which none but the first was ever used: they take no
// room on the disk.
func (f *fixture) grown(pages uint32) {
	f.t.Helper()
	for i, file := range f.log.files {
		if err := file.Close(); err != nil {
			f.t.Fatal(err)
		}
		if err := grow(file.path, pages); err != nil {
			f.t.Fatal(err)
		}
		opened, err := OpenFile(file.path)
		if err != nil {
			f.t.Fatal(err)
		}
		f.log.files[i] = opened
	}
}

func grow(path string, pages uint32) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt(binary.BigEndian.AppendUint32(nil, pages), headerPages); err != nil {
		return err
	}
	return f.Truncate(int64(pages) * pageSize)
}

// withLockBytePage makes of an effect what releases up to level 4 wrote to the log when a database
// grew past 1 GiB: the page was in it, as an empty one.
func withLockBytePage(t *testing.T) func([]byte) []byte {
	return func(effect []byte) []byte {
		e, err := DecodeEffect(effect)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(e.patches, func(p patch) bool { return p.number > lockBytePage })
		if i < 0 {
			return effect
		}
		var empty [pageSize]byte
		e.addNew(lockBytePage, empty[:], empty[:])
		last := len(e.patches) - 1
		e.patches = slices.Insert(e.patches[:last:last], i, e.patches[last])
		encoded, err := e.Encode()
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
}

// TestLockBytePage has a database grow past 1 GiB, in the middle of an effect and where one begins.
func TestLockBytePage(t *testing.T) {
	tests := map[string]struct {
		before uint32
		alter  func([]byte) []byte
	}{
		"in the middle":         {lockBytePage - 4, nil},
		"at the beginning":      {lockBytePage - 2, nil},
		"by an earlier release": {lockBytePage - 4, withLockBytePage(t)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, Limits{})
			f.grown(test.before)
			f.log.alter = test.alter
			s := f.session()
			f.must(s, "CREATE TABLE t (a)")
			f.must(s, "INSERT INTO t VALUES (randomblob(40000))")
			f.must(s, "INSERT INTO t VALUES (randomblob(40000))")
			want := f.must(s, "SELECT group_concat(hex(a)) FROM t")[0][0]
			for i, file := range f.log.files {
				if file.pages <= lockBytePage {
					t.Errorf("file %d has %d pages", i, file.pages)
				}
				c, err := openReader(file.path)
				if err != nil {
					t.Fatal(err)
				}
				var got string
				if _, err := c.row("SELECT group_concat(hex(a)) FROM t", func(st *stmt) { got = st.text(0) }); err != nil || got != want {
					t.Errorf("file %d: %v, %d octets", i, err, len(got))
				}
				c.close()
			}
		})
	}
}

// TestLargestDatabase: the statement that would cross the limit says so, and the others go on.
func TestLargestDatabase(t *testing.T) {
	f := newFixture(t, Limits{})
	f.grown(maxPages - 5)
	s := f.session()
	f.must(s, "CREATE TABLE t (a)")
	_, err := run(s, "INSERT INTO t VALUES (zeroblob(40000))")
	if StateOf(err) != StateFull || !strings.Contains(err.Error(), "16 GiB") {
		t.Errorf("over the limit: %v", err)
	}
	f.must(s, "INSERT INTO t VALUES (1)")
}

// TestUnappliableEffects: what no file can take is found without one.
func TestUnappliableEffects(t *testing.T) {
	var empty, page [pageSize]byte
	page[7] = 1
	behind, emptySource, run := &Effect{Pages: 2}, &Effect{}, &Effect{Pages: 2}
	behind.addNew(3, empty[:], page[:])
	run.addNew(2, empty[:], page[:])
	if err := run.Check(); err != nil {
		t.Errorf("an effect that is sound: %v", err)
	}
	run.patches[0].runs = []byte{1, 200, 1}
	for name, e := range map[string]*Effect{"a page behind the end": behind, "no pages": emptySource, "a run that is cut": run} {
		if err := e.Check(); !errors.Is(err, errEffect) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
