package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"trivet/internal/base/priority"
)

// The number of blobs and pieces that an Archive caches in memory.
const (
	cachedBlobs  = 4
	cachedPieces = 16
)

// Archive gives random access to the parts of a backup. It fetches only the objects that a read
// needs, and writes nothing to disk. It is safe for concurrent use.
type Archive struct {
	r     *Repository
	ctx   context.Context
	index *index

	mu     sync.Mutex
	blobs  lruCache
	pieces lruCache
}

// Browse opens a backup for random access.
func (r *Repository) Browse(ctx context.Context, b Backup) (*Archive, error) {
	x, err := r.open(ctx, b)
	if err != nil {
		return nil, err
	}
	return r.archiveOf(ctx, x), nil
}

func (r *Repository) archiveOf(ctx context.Context, x *index) *Archive {
	return &Archive{r: r, ctx: ctx, index: x, blobs: lruCache{limit: cachedBlobs}, pieces: lruCache{limit: cachedPieces}}
}

// Notes returns the notes that were passed to [Writer.Finish].
func (a *Archive) Notes() []byte { return a.index.Notes }

// ArchivePart is one part of an [Archive].
type ArchivePart struct {
	archive *Archive
	name    string
	pieces  []piece
	starts  []int64 // the offset of each piece, and the size of the part
}

// Parts returns the parts by their names.
func (a *Archive) Parts() map[string]*ArchivePart {
	parts := map[string]*ArchivePart{}
	for _, p := range a.index.Parts {
		starts := make([]int64, len(p.Pieces)+1)
		for i, piece := range p.Pieces {
			starts[i+1] = starts[i] + int64(piece.Size)
		}
		parts[p.Name] = &ArchivePart{a, p.Name, p.Pieces, starts}
	}
	return parts
}

// Size returns the length of the part in bytes.
func (p *ArchivePart) Size() int64 { return p.starts[len(p.pieces)] }

// ReadAt implements [io.ReaderAt].
func (p *ArchivePart) ReadAt(to []byte, offset int64) (n int, err error) {
	for n < len(to) {
		at := offset + int64(n)
		if at < 0 || at >= p.Size() {
			return n, io.EOF
		}
		next, _ := slices.BinarySearch(p.starts, at+1)
		data, err := p.piece(next - 1)
		if err != nil {
			return n, err
		}
		n += copy(to[n:], data[at-p.starts[next-1]:])
	}
	return n, nil
}

// Each passes all pieces to f with their offsets, in the order that fetches each object once.
func (p *ArchivePart) Each(f func(data []byte, offset int64) error) error {
	order := make([]int, len(p.pieces))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(p.pieces[a].Blob, p.pieces[b].Blob) })
	for _, i := range order {
		priority.Yield(p.archive.ctx)
		data, err := p.piece(i)
		if err == nil {
			err = cmp.Or(p.archive.ctx.Err(), f(data, p.starts[i]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *ArchivePart) piece(i int) ([]byte, error) {
	a, piece := p.archive, p.pieces[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	data, err := a.pieces.get(piece.Sum, func() ([]byte, error) {
		name := a.index.Blobs[piece.Blob].Sum
		blob, err := a.blobs.get(name, func() ([]byte, error) { return a.r.readBlob(a.ctx, a.index, name) })
		if err == nil {
			blob, err = piece.within(blob)
		}
		if err != nil {
			return nil, err
		}
		return a.r.decodePiece(a.index, piece, slices.Clone(blob)) // cloned, so that the cache does not pin the whole blob
	})
	if err == nil && len(data) != int(piece.Size) {
		err = errIndexMismatch
	}
	if err != nil {
		return nil, fmt.Errorf("read %s of the backup: %w", p.name, err)
	}
	return data, nil
}

// lruCache is a small cache that evicts the least recently used entry.
type lruCache struct {
	limit   int
	entries []cached // the most recently used one last
}

type cached struct {
	key  sum
	data []byte
}

func (r *lruCache) get(key sum, load func() ([]byte, error)) (data []byte, err error) {
	if i := slices.IndexFunc(r.entries, func(c cached) bool { return c.key == key }); i >= 0 {
		data = r.entries[i].data
		r.entries = slices.Delete(r.entries, i, i+1)
	} else if data, err = load(); err != nil {
		return nil, err
	}
	if len(r.entries) == r.limit {
		r.entries = slices.Delete(r.entries, 0, 1)
	}
	r.entries = append(r.entries, cached{key, data})
	return data, nil
}
