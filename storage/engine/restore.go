package engine

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"

	"zombiezen.com/go/sqlite"
)

// Restore replaces the state by the output of another node's [Machine.Stream] and the sealed packs
// from Prepare. The new files are complete and durable before they replace the old ones, so the
// next Open after a crash finds one state or the other.
func (m *Machine) Restore(r io.Reader) error {
	if !m.preparing.TryLock() {
		return Fail("restore state", KindUnavailable, "packs are being fetched from another node")
	}
	defer m.preparing.Unlock()
	incoming := filepath.Join(filepath.Dir(m.dir), incomingState)
	sealed, err := receiveState(incoming, r)
	for _, id := range sealed {
		if _, ok := m.prepared[id]; !ok && err == nil {
			err = fmt.Errorf("pack %d has not been fetched", id)
		}
	}
	if err == nil {
		err = checkIncoming(incoming, versionOf(m.steps))
	}
	if err != nil {
		return fmt.Errorf("restore state: %w", errors.Join(err, os.RemoveAll(incoming)))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.replace(incoming, sealed); err != nil {
		return fmt.Errorf("restore state: %w", err)
	}
	m.dropExtras()
	m.prepared = map[int64]prepared{}
	m.audits.forget()
	for _, g := range m.followers {
		g.advance()
	}
	m.databasesReplaced()
	m.feed.publishAll()
	return os.RemoveAll(filepath.Join(filepath.Dir(m.dir), preparedPacks))
}

// checkIncoming returns an error if this release cannot use a received state.
func checkIncoming(dir string, known int) error {
	c, err := openReader(mailFile(dir))
	if err != nil {
		return err
	}
	defer c.close()
	version := 0
	if _, err := c.Row("PRAGMA user_version",
		func(st *sqlite.Stmt) { version = st.ColumnInt(0) }); err != nil {
		return err
	}
	if version > known {
		return fmt.Errorf(
			"schema version %d is newer than this release knows (%d); upgrade this node",
			version, known)
	}
	_, err = readLevel(c)
	return err
}

// replace closes the files and opens the incoming ones in their place. If that fails, the machine
// stays shut until reopen succeeds. The caller holds mu.
func (m *Machine) replace(incoming string, sealed []int64) error {
	m.swap.Lock() // waits for the reads that are running
	defer m.swap.Unlock()
	if !m.shut {
		m.shut = true
		if err := m.files.close(); err != nil && m.Damaged() == nil {
			return err
		}
	}
	if m.Damaged() != nil {
		if err := m.keepEvidence(); err != nil {
			m.log.Warn("cannot keep the damaged files for inspection", "error", err)
		}
	}
	for _, id := range sealed {
		if err := m.addSealed(incoming, id); err != nil {
			return fmt.Errorf("pack %d: %w", id, err)
		}
	}
	if err := m.markMissing(incoming); err != nil {
		return err
	}
	if err := markWhole(incoming); err != nil {
		return err
	}
	if err := replaceState(m.dir); err != nil {
		return err
	}
	return m.openAgain()
}

// addSealed links a sealed pack into the incoming state. The original stays until the state has
// been replaced.
func (m *Machine) addSealed(incoming string, id int64) error {
	from := filepath.Join(filepath.Dir(m.dir), preparedPacks, filepath.Base(packFileName(id)))
	if m.prepared[id].own {
		from = filepath.Join(m.dir, packFileName(id))
	}
	if info, err := os.Stat(from + "-wal"); err == nil && info.Size() > 0 {
		return errors.New("the file is in use")
	}
	return linkOrCopy(from, filepath.Join(incoming, packFileName(id)))
}

// linkOrCopy creates a hard link, or a copy if the file system has no links.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// dropExtras deletes the chunks that the new state does not refer to. The caller holds mu.
func (m *Machine) dropExtras() {
	for id, p := range m.prepared {
		if len(p.extras) == 0 {
			continue
		}
		c, err := openWriter(m.files.packs.path(id))
		if err == nil {
			err = errors.Join(dropChunks(c, p.extras), c.script("PRAGMA incremental_vacuum"),
				c.script("PRAGMA wal_checkpoint(PASSIVE)"), c.close())
		}
		if err != nil {
			m.log.Warn("cannot delete unreferenced chunks from a pack", "pack", id, "chunks",
				len(p.extras), "error", err)
		}
	}
}

// reopen returns an error if the files are unusable, and reopens them if a failed restore left them
// closed. The caller holds mu.
func (m *Machine) reopen() error {
	if err := errors.Join(m.Damaged(), m.disk.check()); err != nil {
		return err
	}
	if !m.shut {
		return nil
	}
	m.swap.Lock()
	defer m.swap.Unlock()
	if err := settleState(m.dir); err != nil {
		return err
	}
	return m.openAgain()
}

func (m *Machine) openAgain() error {
	if err := renewWALs(m.dir); err != nil {
		return err
	}
	if err := m.openFiles(); err != nil {
		return err
	}
	m.shut = false
	m.damage.cause.Store(nil)
	return nil
}

// The directories beside DATA/state during a restore.
const (
	incomingState = "state.incoming"
	replacedState = "state.replaced"
	wholeMark     = "whole" // a file in incomingState, created last
)

// receiveState writes the files of a stream into dir, and returns the IDs of the sealed packs that
// belong to them.
func receiveState(dir string, r io.Reader) (sealed []int64, err error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	for _, d := range stateDirs {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o700); err != nil {
			return nil, err
		}
	}
	in := bufio.NewReaderSize(r, 256<<10)
	magic := make([]byte, len(streamMagic))
	if _, err := io.ReadFull(in, magic); err != nil {
		return nil, err
	}
	switch string(magic) {
	case streamMagic:
		if sealed, err = receiveSealed(in); err != nil {
			return nil, err
		}
	case wholeStreamMagic:
	default:
		return nil, errors.New("invalid header in the state stream")
	}
	for {
		more, err := receiveFile(dir, in)
		if err != nil {
			return nil, err
		}
		if !more {
			return sealed, nil
		}
	}
}

func receiveSealed(in *bufio.Reader) (ids []int64, err error) {
	n, err := binary.ReadUvarint(in)
	if err != nil || n > maxPacks {
		return nil, errors.Join(err, fmt.Errorf("%d packs", n))
	}
	for range n {
		id, err := binary.ReadUvarint(in)
		if err != nil {
			return nil, err
		}
		ids = append(ids, int64(id))
	}
	return ids, nil
}

// markWhole durably marks an incoming state as complete.
func markWhole(dir string) error {
	for _, d := range []string{filepath.Join(dir, "packs"), filepath.Join(dir, "databases"), dir} {
		if err := syncDir(d); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(dir, wholeMark), nil, 0o600); err != nil {
		return err
	}
	return syncDir(dir)
}

func receiveFile(dir string, in *bufio.Reader) (more bool, err error) {
	h, more, err := readFileHead(in)
	if !more || err != nil {
		return false, err
	}
	return true, receivePages(filepath.Join(dir, h.name), in, h.pageSize*h.pages)
}

// fileHead precedes the pages of each file in a stream.
type fileHead struct {
	name            string
	pageSize, pages int64
}

func (h fileHead) encode() []byte {
	b := binary.AppendUvarint(nil, uint64(len(h.name)))
	b = append(b, h.name...)
	b = binary.AppendUvarint(b, uint64(h.pageSize))
	return binary.AppendUvarint(b, uint64(h.pages))
}

// readFileHead reads a fileHead. more is false at the end of the stream.
func readFileHead(in *bufio.Reader) (h fileHead, more bool, err error) {
	n, err := binary.ReadUvarint(in)
	if err != nil || n == 0 {
		return h, false, err
	}
	if n > 64 {
		return h, false, errors.New("a file name is too long")
	}
	name := make([]byte, n)
	if _, err := io.ReadFull(in, name); err != nil {
		return h, false, err
	}
	if !streamName.Match(name) {
		return h, false, fmt.Errorf("unexpected file %q", name)
	}
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return h, false, err
	}
	pages, err := binary.ReadUvarint(in)
	if err != nil {
		return h, false, err
	}
	if size < 512 || size > 65536 || pages > 1<<32 {
		return h, false, fmt.Errorf("%s: %d pages of %d bytes", name, pages, size)
	}
	return fileHead{string(name), int64(size), int64(pages)}, true, nil
}

func receivePages(path string, in io.Reader, size int64) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	var h hash.Hash = sha256.New()
	if _, err := io.CopyN(io.MultiWriter(f, h), in, size); err != nil {
		return err
	}
	want := make([]byte, sha256.Size)
	if _, err := io.ReadFull(in, want); err != nil {
		return err
	}
	if string(h.Sum(nil)) != string(want) {
		return fmt.Errorf("%s arrived damaged", filepath.Base(path))
	}
	return f.Sync()
}

// replaceState replaces the state in dir by the incoming one.
func replaceState(dir string) error {
	data := filepath.Dir(dir)
	replaced := filepath.Join(data, replacedState)
	if err := os.RemoveAll(replaced); err != nil {
		return err
	}
	if err := os.Rename(dir, replaced); err != nil {
		return err
	}
	return settleState(dir)
}

// settleState completes a replacement that a crash may have interrupted, and deletes its leftovers.
func settleState(dir string) error {
	data := filepath.Dir(dir)
	incoming, replaced := filepath.Join(data, incomingState), filepath.Join(data, replacedState)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		from := replaced
		if _, err := os.Stat(filepath.Join(incoming, wholeMark)); err == nil {
			from = incoming
		}
		if err := os.Rename(from, dir); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := syncDir(data); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(incoming), os.RemoveAll(replaced),
		removeIfThere(filepath.Join(dir, wholeMark)))
}

func removeIfThere(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
