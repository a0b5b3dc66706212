package database

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// Positions that SQLite's file format defines.
const (
	lockBytePage = 1<<30/pageSize + 1
	headerPages  = 28
)

// growFiles makes files of so many pages, of which none but the first was ever used: they take no
// room on the disk.
func (f *fixture) growFiles(pages uint32) {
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
		} else if e.Pages <= lockBytePage {
			return effect
		}

		// The encoding is a format byte, the size, the number of patches, and the patches.
		encoded := effect
		err = error(nil)
		if encoded[0] != 1 {
			encoded, err = zstd.DecodeTo([]byte{1}, encoded[1:])
		}

		_, sizeBytes := binary.Uvarint(encoded[1:])
		count, countBytes := binary.Uvarint(encoded[1+sizeBytes:])
		patches := encoded[1+sizeBytes+countBytes:]
		encoded = binary.AppendUvarint(slices.Clone(encoded[:1+sizeBytes]), count+1)
		encoded = binary.AppendUvarint(append(encoded, patches...), lockBytePage)
		empty := crc32.Checksum(make([]byte, pageSize), crc32.MakeTable(crc32.Castagnoli))
		encoded = append(binary.BigEndian.AppendUint32(encoded, empty), 0)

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
			f.growFiles(test.before)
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
	f.growFiles(maxPages - 5)
	s := f.session()
	f.must(s, "CREATE TABLE t (a)")

	_, err := run(s, "INSERT INTO t VALUES (zeroblob(40000))")
	if StateOf(err) != StateFull || !strings.Contains(err.Error(), "16 GiB") {
		t.Errorf("over the limit: %v", err)
	}
	f.must(s, "INSERT INTO t VALUES (1)")
}
