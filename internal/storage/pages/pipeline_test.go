package pages

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/storage/spill"
)

type emptyFile struct{ Empty }

func (emptyFile) Refresh() error  { return nil }
func (emptyFile) Version() uint64 { return 0 }

// staleFile is a file of three pages that are not empty.
type staleFile struct{ emptyFile }

func (staleFile) Size() uint32 { return 3 }

func (staleFile) Page(_ uint32, into []byte) error {
	into[0] = 1
	return nil
}

// A page that one group removes and the next adds without writing it is empty.
func TestRemovedPageDoesNotComeBack(t *testing.T) {
	p := &Pipeline{File: staleFile{}}
	o := NewOverlay(&spill.Space{Resident: 1, Disk: &spill.Disk{}, Take: func(int64) bool { return true }, Give: func(int64) {}})
	page := make([]byte, Size)
	for _, change := range []func(){func() { o.truncate(Size) }, func() { o.write(page, 2*Size) }} {
		o.Rebase(p, 1, false)
		change()
		if _, err := p.Add(t.Context(), o, nil); err != nil {
			t.Fatal(err)
		}
		p.open = nil // as if it were proposed
	}
	if err := p.Page(2, page); err != nil || page[0] != 0 {
		t.Errorf("the page begins with %d: %v", page[0], err)
	}
}

func TestGroupWaitsForComingCommits(t *testing.T) {
	for name, c := range map[string]struct {
		coming, commits int
		reader          bool // somebody who is no member waits for the commits
		waits           time.Duration
	}{
		"a lone writer":           {coming: 0, commits: 1},
		"as many as are coming":   {coming: 3, commits: 3},
		"the others never commit": {coming: 3, commits: 2, waits: gatherTime},
		"a reader needs them":     {coming: 3, commits: 2, reader: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var groups []int
				p := &Pipeline{File: emptyFile{}, Coming: func() int { return c.coming },
					Propose: func(_ context.Context, base uint64, _ *Overlay, rows []RowChange) (uint64, error) {
						groups = append(groups, len(rows))
						return base + 1, nil
					}}
				began, last := time.Now(), Ticket{}
				for range c.commits {
					o := NewOverlay(&spill.Space{Resident: 1, Disk: &spill.Disk{}, Take: func(int64) bool { return true }, Give: func(int64) {}})
					o.Rebase(Empty{}, 1, false)
					o.write(make([]byte, Size), 0)
					var err error
					if last, err = p.Add(t.Context(), o, []RowChange{{}}); err != nil {
						t.Fatal(err)
					}
					p.Flush()
				}
				if c.reader {
					last = p.Last()
				}
				if _, err := last.Wait(); err != nil || time.Since(began) != c.waits ||
					!slices.Equal(groups, []int{c.commits}) {
					t.Errorf("groups of %v commits after %v: %v", groups, time.Since(began), err)
				}
			})
		})
	}
}

// countedFile is a [staleFile] that counts its reads.
type countedFile struct {
	staleFile
	version uint64
	reads   int
}

func (f *countedFile) Version() uint64 { return f.version }

func (f *countedFile) Page(number uint32, into []byte) error {
	f.reads++
	return f.staleFile.Page(number, into)
}

func TestPagesOfLastCommitAreKept(t *testing.T) {
	for name, test := range map[string]struct {
		failure error
		version uint64 // of the file afterwards
		reads   int
	}{
		"committed":          {nil, 1, 0},
		"changed by another": {nil, 2, 1},
		"lost to another":    {ErrVersion, 1, 1},
	} {
		file := &countedFile{}
		p := &Pipeline{File: file, Coming: func() int { return 0 },
			Propose: func(context.Context, uint64, *Overlay, []RowChange) (uint64, error) { return 1, test.failure }}
		o := NewOverlay(&spill.Space{Resident: 1, Disk: &spill.Disk{}, Take: func(int64) bool { return true }, Give: func(int64) {}})
		o.Rebase(p, 1, false)
		o.write(slices.Repeat([]byte{7}, Size), Size)
		if _, err := p.Add(t.Context(), o, nil); err != nil {
			t.Fatal(err)
		}
		p.Flush()

		*file = countedFile{version: test.version}
		if _, err := p.Refresh(); err != nil {
			t.Fatal(err)
		}

		page := make([]byte, Size)
		err := p.Page(2, page)
		if err != nil || file.reads != test.reads || (page[0] == 7) != (test.reads == 0) {
			t.Errorf("%s: byte %d after %d reads of the file (%v), want %d reads", name, page[0], file.reads, err, test.reads)
		}
	}
}
