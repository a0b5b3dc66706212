package pagepatch

import (
	"io"
	"slices"
)

// Overlay returns the file as [Apply] would leave it, without writing anything.
func Overlay(file, patch *io.SectionReader, pageSize int64) (*io.SectionReader, error) {
	t, err := readTable(io.NewSectionReader(patch, 0, patch.Size()), patch.Size(), pageSize)
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(overlay{t, file, patch}, 0, t.Length*pageSize), nil
}

type overlay struct {
	Table
	file, patch *io.SectionReader
}

func (o overlay) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		within := at % o.PageSize
		to := p[n:min(len(p), n+int(o.PageSize-within))]
		switch i, changed := slices.BinarySearch(o.Pages, uint32(at/o.PageSize+1)); {
		case changed:
			_, err = o.patch.ReadAt(to, o.Size()+int64(i)*o.PageSize+within)
		case at < o.file.Size():
			_, err = o.file.ReadAt(to, at)
		default: // SQLite does not write a page that it frees in the transaction that adds it
			clear(to)
		}
		if err != nil {
			return n, err
		}
		n += len(to)
	}
	return n, nil
}
