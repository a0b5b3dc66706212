// Package pagepatch defines the patches by which a backup holds only the changed pages of a SQLite
// file. The file is then a whole copy from an earlier backup, followed by a chain of patches.
//
// A patch starts with a [Table] of big-endian 32-bit numbers, padded to whole pages: the length of
// the patched file in pages, the number of changed pages, and their numbers. The pages follow.
package pagepatch

import (
	"encoding/binary"
	"errors"
	"io"

	"trivet/internal/base/crypt"
)

// Table lists the pages of a patch.
type Table struct {
	PageSize int64
	Length   int64    // of the patched file, in pages
	Pages    []uint32 // ascending, counted from 1
}

// Size returns the length of the encoded table in bytes.
func (t Table) Size() int64 {
	return (8 + 4*int64(len(t.Pages)) + t.PageSize - 1) / t.PageSize * t.PageSize
}

// Encode returns the table as it starts a patch.
func (t Table) Encode() []byte {
	b := make([]byte, t.Size())
	binary.BigEndian.PutUint32(b, uint32(t.Length))
	binary.BigEndian.PutUint32(b[4:], uint32(len(t.Pages)))
	for i, page := range t.Pages {
		binary.BigEndian.PutUint32(b[8+4*i:], page)
	}
	return b
}

var errInvalid = errors.New("the table of a patch is invalid")

// readTable reads the table of a patch that has size bytes.
func readTable(r io.Reader, size, pageSize int64) (Table, error) {
	var head struct{ Length, Count uint32 }
	if err := binary.Read(r, binary.BigEndian, &head); err != nil {
		return Table{}, err
	}
	t := Table{PageSize: pageSize, Length: int64(head.Length)}
	list, err := io.ReadAll(io.LimitReader(r, size-int64(head.Count)*pageSize-8))
	if err != nil || int64(len(list)) < 4*int64(head.Count) {
		return t, errors.Join(err, errInvalid)
	}
	for i := range int(head.Count) {
		page := binary.BigEndian.Uint32(list[4*i:])
		if page == 0 || page > head.Length || i > 0 && page <= t.Pages[i-1] {
			return t, errInvalid
		}
		t.Pages = append(t.Pages, page)
	}
	if t.Size() != int64(len(list))+8 {
		return t, errInvalid
	}
	return t, nil
}

// Apply reads a patch of size bytes from r, and writes it into the file.
func Apply(file crypt.File, r io.Reader, size, pageSize int64) error {
	t, err := readTable(r, size, pageSize)
	if err != nil {
		return err
	}
	page := make([]byte, pageSize)
	for _, number := range t.Pages {
		if _, err := io.ReadFull(r, page); err != nil {
			return err
		}
		if _, err := file.WriteAt(page, int64(number-1)*pageSize); err != nil {
			return err
		}
	}
	return file.Truncate(t.Length * pageSize)
}
