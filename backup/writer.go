package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// blobBytes is about how much an object of data has: few requests, and little memory.
	blobBytes = 4 << 20
	// uploads is how many objects are on their way at once.
	uploads = 3
	// noteEvery is how often it is written down which objects an unfinished backup has stored.
	noteEvery = 30 * time.Second
	// leastLive: of an object of which less than 1/leastLive is still in the last backup, nothing is used again, so that it can go.
	leastLive = 2
)

// Writer makes one backup. Add and Reuse are called in the order of the parts, then Finish, and Close in any case, by one goroutine.
type Writer struct {
	r       *Repository
	cluster Keys
	id      string
	began   time.Time
	paced   pace

	index   *index
	lineage string
	there   map[string]int64 // the objects of data, with their sizes, when it began
	base    map[string]part  // the final ones of the last backup of this lineage
	known   map[sum]piece
	size    int64
	open    blobBuffer // what will be the next blob

	caller   context.Context
	group    *errgroup.Group
	ctx      context.Context // ends when an upload fails, or all have ended
	progress func(Progress)
	finished bool
	notes    []string // objects below unfinished/ that this backup makes needless

	mu     sync.Mutex
	stored int64
	done   []stored // since the last note
	noted  time.Time
}

// Progress is how far a backup is.
type Progress struct {
	Read   int64 `json:"read"`   // octets of the state
	Stored int64 `json:"stored"` // octets that were new, as they are kept
}

// Plan is what a backup is to be.
type Plan struct {
	Lineage string // see [Backup]
	// Since is an index of the log: backups of earlier states have what was erased, and the first
	// one after them shares no object with them.
	Since uint64
	// Cluster is a key that the index is readable with as well, so that the next backup finds what this one has. It may be zero
	// where there are no recipients.
	Cluster Keys
	// Rate bounds the octets that are stored in a second; 0: no bound.
	Rate int64
	// Progress is called by one goroutine at a time, often; or nil.
	Progress func(Progress)
}

// Begin begins a backup. Nothing that is in the store is changed by it.
func (r *Repository) Begin(ctx context.Context, p Plan) (*Writer, error) {
	var random [3]byte
	rand.Read(random[:]) // never fails, see crypto/rand
	began := r.now().UTC()
	w := &Writer{r: r, cluster: p.Cluster, caller: ctx, began: began, id: began.Format(idTime) + hex.EncodeToString(random[:]), paced: pace{rate: p.Rate},
		index: &index{}, lineage: p.Lineage, there: map[string]int64{}, base: map[string]part{}, known: map[sum]piece{}, progress: p.Progress, noted: time.Now()}
	if w.progress == nil {
		w.progress = func(Progress) {}
	}
	w.group, w.ctx = errgroup.WithContext(ctx)
	w.group.SetLimit(uploads)
	if err := w.learn(ctx, p.Since); err != nil {
		return nil, err
	}
	// From now on pruning leaves the base alone.
	return w, w.note(ctx)
}

// learn finds out what is in the store already: of the last backup for the same readers, and of those that were cut off since.
func (w *Writer) learn(ctx context.Context, since uint64) error {
	backups, _, err := w.r.List(ctx)
	if err != nil {
		return err
	}
	err = w.r.store.List(ctx, dataPrefix, func(o Object) error {
		w.there[o.Name] = o.Size
		return nil
	})
	if err != nil {
		return err
	}
	reader := *w.r
	reader.keys = reader.keys.And(w.cluster)
	for _, b := range slices.Backward(backups) {
		if b.Applied < since || !slices.Equal(b.Recipients, w.r.keys.Recipients()) {
			continue
		}
		x, err := reader.open(ctx, b)
		if err != nil {
			continue // damaged, or of another cluster: then everything is new
		}
		w.index.Base = b.ID
		w.adopt(x, true)
		for _, p := range x.Parts {
			if p.Final && b.Lineage == w.lineage && !slices.ContainsFunc(p.Pieces, func(p piece) bool { return !w.has(w.index.Blobs[p.Blob]) }) {
				w.base[p.Name] = p
			}
		}
		break
	}
	if since > 0 && w.index.Base == "" {
		return nil // those that were cut off may be of earlier states too
	}
	return w.r.store.List(ctx, unfinishedPrefix, func(o Object) error {
		data, err := w.r.store.Get(ctx, o.Name, maxIndexObject)
		if missing(err) {
			return nil
		}
		if err != nil {
			return err
		}
		x, err := decodeIndex(data)
		if err == nil {
			err = x.open(reader.codec, reader.keys)
		}
		if err == nil && x.readable(w.r.keys) {
			w.done = append(w.done, x.stored()...) // into a note of this backup: whoever wrote the other one may remove it
			w.adopt(x, false)
			w.notes = append(w.notes, o.Name)
		}
		return nil
	})
}

// has reports whether an object is in the store. One that somebody removed is stored again when its pieces are met.
func (w *Writer) has(b blob) bool {
	size, ok := w.there[b.Sum.object()]
	return ok && size == b.Size
}

// readable reports whether the blobs of an unfinished backup are for the same readers: Notes names them.
func (x *index) readable(keys Keys) bool {
	return string(x.Notes) == strings.Join(keys.Recipients(), " ")
}

// adopt makes the pieces of x known, and its blobs those of this backup. thrifty leaves out those of which little is of use.
func (w *Writer) adopt(x *index, thrifty bool) {
	first := uint32(len(w.index.Blobs))
	w.index.Blobs = append(w.index.Blobs, x.Blobs...)
	live := x.live()
	for _, p := range x.Parts {
		for i, piece := range p.Pieces {
			b := x.Blobs[piece.Blob]
			worth := w.has(b) && (!thrifty || live[piece.Blob]*leastLive >= b.Size)
			piece.Blob += first
			p.Pieces[i] = piece
			if _, ok := w.known[piece.Sum]; !ok && worth {
				w.known[piece.Sum] = piece
			}
		}
	}
}

// live returns how many octets of each blob the parts use.
func (x *index) live() []int64 {
	live := make([]int64, len(x.Blobs))
	type place struct{ blob, offset uint32 }
	seen := map[place]bool{}
	for _, p := range x.Parts {
		for _, piece := range p.Pieces {
			if at := (place{piece.Blob, piece.Offset}); !seen[at] {
				seen[at] = true
				live[piece.Blob] += int64(piece.Stored)
			}
		}
	}
	return live
}

// Part is a part of the state on its way into a backup.
type Part struct {
	Name string
	// Final says that later states of this lineage need nothing under this name that is not in it.
	Final bool
	// Pieces have PieceSize octets, beginning Lead octets behind the start, so that they are the same again when only some of
	// the part has changed.
	Lead, PieceSize int
	io.Reader
}

// Base returns the size of a final part in the last backup of this lineage, which [Writer.Reuse] can take over.
func (w *Writer) Base(name string) (size int64, ok bool) {
	p, ok := w.base[name]
	return p.Size, ok
}

// Reuse makes a part of the last backup one of this, without reading it.
func (w *Writer) Reuse(name string) error {
	p, ok := w.base[name]
	if !ok {
		return fmt.Errorf("the last backup has no part %q", name)
	}
	w.index.Parts = append(w.index.Parts, p)
	w.size += p.Size
	return nil
}

// Add reads a part to its end.
func (w *Writer) Add(from Part) error {
	p := part{Name: from.Name, Final: from.Final}
	buffer := make([]byte, from.Lead+from.PieceSize)
	for next := buffer; ; next = buffer[:from.PieceSize] {
		n, err := io.ReadFull(from, next)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && err != io.EOF {
			return fmt.Errorf("read %s: %w", from.Name, err)
		}
		if n > 0 {
			piece, err := w.piece(next[:n])
			if err != nil {
				return err
			}
			p.Pieces, p.Size, w.size = append(p.Pieces, piece), p.Size+int64(n), w.size+int64(n)
			w.report()
		}
		if n < len(next) {
			w.index.Parts = append(w.index.Parts, p)
			return nil
		}
	}
}

func (w *Writer) report() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress(Progress{Read: w.size, Stored: w.stored})
}

// piece stores a piece unless it is there.
func (w *Writer) piece(data []byte) (piece, error) {
	hash := sum(sha256.Sum256(data))
	if p, ok := w.known[hash]; ok {
		return p, nil
	}
	p := w.open.add(w.r.codec, hash, data, uint32(len(w.index.Blobs)))
	w.known[hash] = p
	if len(w.open.data) < blobBytes {
		return p, nil
	}
	return p, w.flush()
}

// blobBuffer gathers pieces.
type blobBuffer struct {
	data   []byte
	pieces []piece
}

func (b *blobBuffer) add(c codec, hash sum, data []byte, blob uint32) piece {
	p := piece{Sum: hash, Size: uint32(len(data)), Blob: blob, Offset: uint32(len(b.data))}
	b.data = c.encoder.EncodeAll(data, b.data)
	if n := len(b.data) - int(p.Offset); n >= len(data) {
		b.data = append(b.data[:p.Offset], data...) // so the length says that it is not compressed
	}
	p.Stored = uint32(len(b.data)) - p.Offset
	b.pieces = append(b.pieces, p)
	return p
}

// stored is a blob that is in the store.
type stored struct {
	blob
	pieces []piece
}

// stored returns the blobs with their pieces.
func (x *index) stored() []stored {
	all := make([]stored, len(x.Blobs))
	for i, b := range x.Blobs {
		all[i].blob = b
	}
	for _, p := range x.Parts {
		for _, piece := range p.Pieces {
			all[piece.Blob].pieces = append(all[piece.Blob].pieces, piece)
		}
	}
	return all
}

// flush sends the pieces that have gathered on their way.
func (w *Writer) flush() error {
	if len(w.open.data) == 0 {
		return nil
	}
	sealed, err := w.r.keys.seal(w.open.data)
	if err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	s := stored{blob{Sum: sha256.Sum256(sealed), Size: int64(len(sealed))}, w.open.pieces}
	w.index.Blobs = append(w.index.Blobs, s.blob)
	w.open = blobBuffer{}
	if err := w.paced.wait(w.ctx, s.Size); err != nil {
		return w.failure()
	}
	w.group.Go(func() error { return w.put(s, sealed) })
	if w.ctx.Err() != nil {
		return w.failure()
	}
	return nil
}

// failure waits for the uploads and returns the first error.
func (w *Writer) failure() error {
	if err := w.group.Wait(); err != nil {
		return err
	}
	return w.caller.Err()
}

func (w *Writer) put(s stored, sealed []byte) error {
	if err := w.r.store.Put(w.ctx, s.Sum.object(), sealed); err != nil {
		return fmt.Errorf("store a piece of the backup: %w", err)
	}
	w.mu.Lock()
	w.stored += s.Size
	w.done = append(w.done, s)
	due := time.Since(w.noted) > noteEvery
	w.mu.Unlock()
	if due {
		return w.note(w.ctx)
	}
	return nil
}

// note writes down what was stored since the last note, for whoever goes on if this backup is cut off.
func (w *Writer) note(ctx context.Context) error {
	w.mu.Lock()
	done := w.done
	w.done, w.noted = nil, time.Now()
	w.mu.Unlock()
	x := &index{Base: w.index.Base}
	x.Notes = []byte(strings.Join(w.r.keys.Recipients(), " "))
	p := part{}
	for i, s := range done {
		x.Blobs = append(x.Blobs, s.blob)
		for _, piece := range s.pieces {
			piece.Blob = uint32(i)
			p.Pieces = append(p.Pieces, piece)
		}
	}
	x.Parts = []part{p}
	data, err := x.encode(w.r.codec, w.r.keys, w.cluster)
	if err != nil {
		return err
	}
	w.mu.Lock()
	name := fmt.Sprintf("%s%s/%d", unfinishedPrefix, w.id, len(w.notes))
	w.notes = append(w.notes, name)
	w.mu.Unlock()
	return w.r.store.Put(ctx, name, data)
}

// closePatience is how long a backup that was given up may take to say what it had stored.
const closePatience = 10 * time.Second

// Close gives up a backup that is not finished. What it has stored is noted, so that the next one does not store it again.
func (w *Writer) Close() error {
	if w.finished {
		return nil
	}
	_ = w.group.Wait() // its error is why this one is given up
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.caller), closePatience)
	defer cancel()
	return w.note(ctx)
}

// Finish makes a backup of what was added. about says whose state it is; notes come back from [Repository.Read].
func (w *Writer) Finish(about Backup, notes []byte) (Backup, error) {
	if err := w.flush(); err != nil {
		return Backup{}, err
	}
	if err := w.group.Wait(); err != nil {
		return Backup{}, err
	}
	ctx := w.caller
	w.index.Base, w.index.Notes = "", notes
	w.index.compact()
	data, err := w.index.encode(w.r.codec, w.r.keys, w.cluster)
	if err != nil {
		return Backup{}, err
	}
	b := about
	b.ID, b.Time, b.Lineage, b.Size, b.New = w.id, w.began, w.lineage, w.size, w.stored+int64(len(data))
	b.Recipients, b.Index = w.r.keys.Recipients(), sha256.Sum256(data)
	if err := w.r.store.Put(ctx, b.Index.object(), data); err != nil {
		return Backup{}, fmt.Errorf("store the index: %w", err)
	}
	text, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return Backup{}, err
	}
	if err := w.r.store.Put(ctx, backupPrefix+b.ID, text); err != nil {
		return Backup{}, fmt.Errorf("store the backup's name: %w", err)
	}
	w.finished = true
	for _, name := range w.notes {
		if err := w.r.store.Delete(ctx, name); err != nil {
			return b, fmt.Errorf("the backup is whole, but %s stays behind: %w", name, err)
		}
	}
	return b, nil
}

// compact leaves out blobs that nothing is used of.
func (x *index) compact() {
	live := x.live()
	place := make([]uint32, len(x.Blobs))
	var blobs []blob
	for i, b := range x.Blobs {
		place[i] = uint32(len(blobs))
		if live[i] > 0 {
			blobs = append(blobs, b)
		}
	}
	x.Blobs = blobs
	for _, p := range x.Parts {
		for i := range p.Pieces {
			p.Pieces[i].Blob = place[p.Pieces[i].Blob]
		}
	}
}
