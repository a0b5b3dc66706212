package engine

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// SealedPack describes a file of message bodies that receives no new ones. Unreferenced bodies are
// still deleted from it.
type SealedPack struct {
	ID   int64
	Name string // its name in a state stream
	Size int64  // bytes
}

// SealedPacks returns the sealed packs.
func (m *Machine) SealedPacks() ([]SealedPack, error) {
	m.swap.RLock()
	defer m.swap.RUnlock()
	if err := m.Readable(); err != nil || m.shut {
		return nil, errors.Join(err, errClosed)
	}
	var packs []SealedPack
	for _, id := range m.files.packs.sealed() {
		info, err := os.Stat(m.files.packs.path(id))
		if err != nil {
			return nil, err
		}
		packs = append(packs, SealedPack{ID: id, Name: packFileName(id), Size: info.Size()})
	}
	return packs, nil
}

// StreamWhole is like [Machine.Stream] for a backup. It includes the sealed packs, except those in
// without, which the caller already has. Restore accepts such a stream without Prepare, once the
// omitted packs have been inserted before its end.
func (m *Machine) StreamWhole(ctx context.Context, without []int64) (*State, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// Open the sealed packs first, without blocking apply: they only lose unreferenced chunks.
	// Packs that are sealed meanwhile are added below.
	sealed := &State{whole: true}
	err := m.addSealedTo(sealed, without)
	s := &State{whole: true}
	if err == nil {
		err = m.freeze(s)
	}
	s.sources = append(s.sources, sealed.sources...)
	if err == nil {
		err = m.addSealedTo(s, without)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("stream state: %w", err), s.Close())
	}
	s.measure()
	return s, nil
}

// addSealedTo adds the sealed packs that are neither in s nor in without.
func (m *Machine) addSealedTo(s *State, without []int64) error {
	packs, err := m.SealedPacks()
	if err != nil {
		return err
	}
	for _, p := range packs {
		if slices.Contains(without, p.ID) ||
			slices.ContainsFunc(s.sources, func(f *source) bool { return f.name == p.Name }) {
			continue
		}
		if err := s.add(m.dir, p.Name); err != nil {
			return err
		}
	}
	return nil
}

// ReadPacksFrom redirects reads of bodies to other files. uri maps a pack's name in a stream to a
// SQLite URI. No commands may be applied to such a state.
func (m *Machine) ReadPacksFrom(uri func(name string) string) (err error) {
	m.swap.Lock()
	defer m.swap.Unlock()
	packs := m.files.packs
	packs.mu.Lock()
	defer packs.mu.Unlock()
	for i, f := range packs.table {
		err = errors.Join(err, f.pool.close())
		packs.table[i].pool = newPool(uri(packFileName(f.id)), packs.readers)
	}
	return err
}

// StreamParts splits the output of [Machine.StreamWhole] into parts, whose concatenation is the
// stream.
type StreamParts struct {
	in    *bufio.Reader
	begun bool
	rest  io.Reader // the unread bytes of the last part
	ended bool
}

// StreamPart is the header of a stream, one file in it, or its end.
type StreamPart struct {
	Name      string // a file name, StreamBegin or StreamEnd
	Lead      int    // bytes before the first page
	io.Reader        // the part's bytes; Next skips what is not read
}

// The names of the parts that are not files.
const (
	StreamBegin = "begin"
	StreamEnd   = "end"
)

// NewStreamParts returns a StreamParts that reads from r.
func NewStreamParts(r io.Reader) *StreamParts {
	return &StreamParts{in: bufio.NewReaderSize(r, 256<<10), rest: bytes.NewReader(nil)}
}

// Next returns the next part, or io.EOF after StreamEnd.
func (p *StreamParts) Next() (StreamPart, error) {
	if _, err := io.Copy(io.Discard, p.rest); err != nil {
		return StreamPart{}, err
	}
	if p.ended {
		return StreamPart{}, io.EOF
	}
	part := StreamPart{Name: StreamBegin}
	if !p.begun {
		magic := make([]byte, len(wholeStreamMagic))
		if _, err := io.ReadFull(p.in, magic); err != nil {
			return part, err
		}
		if string(magic) != wholeStreamMagic {
			return part, errors.New("invalid header in the backup's state stream")
		}
		p.begun, part.Reader = true, bytes.NewReader(magic)
		return part, nil
	}
	h, more, err := readFileHead(p.in)
	if err != nil {
		return part, err
	}
	if !more {
		p.ended, part.Name, part.Reader = true, StreamEnd, bytes.NewReader([]byte{0})
		return part, nil
	}
	head := h.encode()
	p.rest = io.MultiReader(bytes.NewReader(head),
		&exactReader{p.in, h.pageSize*h.pages + sha256.Size})
	return StreamPart{Name: h.name, Lead: len(head), Reader: p.rest}, nil
}

// exactReader is like io.LimitedReader, but returns an error if the input ends early.
type exactReader struct {
	r    io.Reader
	left int64
}

func (e *exactReader) Read(p []byte) (int, error) {
	if e.left == 0 {
		return 0, io.EOF
	}
	n, err := e.r.Read(p[:min(int64(len(p)), e.left)])
	e.left -= int64(n)
	if err == io.EOF && e.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
