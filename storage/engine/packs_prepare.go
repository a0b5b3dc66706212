package engine

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/storage/disk"
	"trivet/internal/storage/statedir"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/durable"
)

// preparedPacks is the directory, beside DATA/state, for the full files of message bodies (sealed
// packs) that are fetched before a snapshot is installed. It survives a restart.
const preparedPacks = "state.packs"

const (
	// preparedAge is how long prefetched files of message bodies are kept if no snapshot follows.
	preparedAge = 24 * time.Hour
	// maxPackChunks limits the number of chunks that another node may announce.
	maxPackChunks = 1 << 26
	// gapChunks is the largest gap of chunks that are fetched needlessly to merge two requests.
	gapChunks = 4
)

// Get sends a query to the node that is about to send a snapshot; see [Machine.Provide].
type Get func(ctx context.Context, query string) (io.ReadCloser, error)

// preparedPack records where a sealed pack of the coming snapshot is.
type preparedPack struct {
	own    bool    // this node's own pack; otherwise it is in preparedPacks
	extras []int64 // chunks in the own pack that the other node has deleted
}

// Prepare fetches the sealed packs, or the chunks of them, that this node lacks for the coming
// snapshot. It resumes interrupted attempts, and does not change the current state.
//
// The sender may delete chunks after it has listed them. That is harmless: either the snapshot does
// not refer to them, or the deleting command follows it in the log.
func (m *Machine) Prepare(ctx context.Context, get Get) error {
	m.preparing.Lock()
	defer m.preparing.Unlock()

	ids, err := askForPacks(ctx, get)
	if err != nil {
		return fmt.Errorf("list the packs: %w", err)
	}

	folder := filepath.Join(filepath.Dir(m.dir), preparedPacks)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	if err := keepPrepared(folder, ids); err != nil {
		return err
	}

	for _, id := range ids {
		if _, done := m.prepared[id]; done {
			continue
		}
		p, err := m.preparePack(ctx, get, folder, id)
		if err != nil {
			return fmt.Errorf("pack %d: %w", id, err)
		}
		m.prepared[id] = p
	}
	return durable.Sync(folder)
}

// askForPacks returns the IDs of the other node's sealed packs.
func askForPacks(ctx context.Context, get Get) (ids []int64, err error) {
	err = ask(ctx, get, askPacks, func(r *bufio.Reader) error {
		n, err := binary.ReadUvarint(r)
		if err != nil || n > statedir.MaxPacks {
			return errors.Join(err, fmt.Errorf("%d packs", n))
		}

		for range n {
			id, err := binary.ReadUvarint(r)
			if err != nil {
				return err
			}
			ids = append(ids, int64(id))
		}
		return nil
	})
	return ids, err
}

// ask sends a query and passes the response to read.
func ask(ctx context.Context, get Get, query string, read func(*bufio.Reader) error) error {
	body, err := get(ctx, query)
	if err != nil {
		return err
	}
	defer body.Close()

	if err := read(bufio.NewReaderSize(body, 128<<10)); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF // the response is truncated
		}
		return err
	}
	return nil
}

// keepPrepared deletes the fetched packs that are not in ids.
func keepPrepared(folder string, ids []int64) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}

	for _, e := range entries {
		number, _, _ := strings.Cut(e.Name(), ".")
		id, err := strconv.ParseInt(number, 10, 64)
		if err == nil && slices.Contains(ids, id) {
			continue
		}
		if err := os.Remove(filepath.Join(folder, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// dropStalePrepared deletes fetched packs that no snapshot has used within preparedAge.
func dropStalePrepared(dir string) error {
	folder := filepath.Join(filepath.Dir(dir), preparedPacks)
	info, err := os.Stat(folder)
	if err != nil || time.Since(info.ModTime()) < preparedAge {
		return nil // missing or recent
	}
	return os.RemoveAll(folder)
}

// preparePack makes one file of message bodies available for the coming snapshot.
func (m *Machine) preparePack(
	ctx context.Context, get Get, folder string, id int64,
) (preparedPack, error) {
	want, err := askForList(ctx, get, id)
	if err != nil {
		return preparedPack{}, fmt.Errorf("list its chunks: %w", err)
	}

	path := filepath.Join(folder, strconv.FormatInt(id, 10)+".db")
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		if p, err := m.ownPack(ctx, id, want); p != nil || err != nil {
			return *p, err
		}
	}

	m.log.Info("fetching a pack of messages from another node", "pack", id, "chunks", len(want.ids))

	// This descriptor is opened before SQLite's, so its fsync reports every failed write, even one
	// that was already reported to SQLite.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return preparedPack{}, err
	}
	defer file.Close()

	c, err := openPrepared(path)
	if err == nil {
		if err = m.fillPack(ctx, get, c, id, want); err == nil {
			err = c.script("PRAGMA wal_checkpoint(TRUNCATE)")
		}
		err = errors.Join(err, c.close())
	}

	if syncErr := file.Sync(); IsDamaged(err) || syncErr != nil { // start over at the next attempt
		err = errors.Join(err, syncErr, disk.RemoveDatabase(path))
	}
	return preparedPack{}, err
}

// askForList returns the IDs and checksums of the chunks in a sealed pack of the other node.
func askForList(ctx context.Context, get Get, pack int64) (packList, error) {
	var l packList
	err := ask(ctx, get, fmt.Sprintf(askList, pack), func(r *bufio.Reader) error {
		n, err := binary.ReadUvarint(r)
		if err != nil || n > maxPackChunks {
			return errors.Join(err, fmt.Errorf("%d chunks", n))
		}

		last := int64(0)
		var sum [4]byte
		for range n {
			step, err := binary.ReadUvarint(r)
			if err != nil {
				return err
			}
			if _, err := io.ReadFull(r, sum[:]); err != nil {
				return err
			}

			last += int64(step)
			l.ids = append(l.ids, last)
			l.sums = append(l.sums, binary.BigEndian.Uint32(sum[:]))
		}
		return nil
	})
	return l, err
}

// ownPack returns this node's own pack if it has all wanted chunks, otherwise nil. A pack that cannot
// be read counts as lacking them. The only error is that of ctx, and comes with a result that is not
// nil.
func (m *Machine) ownPack(ctx context.Context, id int64, want packList) (*preparedPack, error) {
	c, err := openReader(filepath.Join(m.dir, packFileName(id)))
	if err != nil {
		return nil, nil // missing or damaged
	}
	defer c.close()

	have, err := listPack(ctx, c)
	if ctx.Err() != nil {
		return &preparedPack{}, ctx.Err()
	}
	if err != nil {
		return nil, nil
	}

	missing := want.minus(have)
	extras := have.minus(want)
	for _, id := range missing {
		if !m.chunkIntact(c, id) {
			return nil, nil
		}
	}

	// An intact chunk with other bytes was recompressed during a repair, and must stay.
	extras = slices.DeleteFunc(extras, func(id int64) bool {
		_, found := slices.BinarySearch(want.ids, id)
		return found
	})
	return &preparedPack{own: true, extras: extras}, nil
}

// chunkIntact reports whether a chunk exists and passes zstd's checksum.
func (m *Machine) chunkIntact(c *Conn, id int64) bool {
	var data []byte
	found, err := c.Row("SELECT data FROM chunk WHERE id = ?", func(st *sqlite.Stmt) {
		data = ColumnBytes(st, 0)
	}, id)
	if err != nil || !found || m.decoder == nil {
		return false
	}

	_, err = m.decoder.DecodeAll(data, nil)
	return err == nil
}

// openPrepared opens a pack that is being fetched.
func openPrepared(path string) (*Conn, error) {
	c, err := openWriter(path, "auto_vacuum=INCREMENTAL")
	if err != nil {
		return nil, err
	}

	if err := migrate(c, packMigrations); err != nil {
		return nil, errors.Join(err, c.close())
	}
	if err := c.script("PRAGMA wal_autocheckpoint=4096"); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// fillPack copies the missing chunks into c: from this node's own pack if possible, otherwise from
// the other node.
func (m *Machine) fillPack(ctx context.Context, get Get, c *Conn, id int64, want packList) error {
	have, err := listPack(ctx, c)
	if err != nil {
		return err
	}
	if err := dropChunks(c, have.minus(want)); err != nil {
		return err
	}

	if own, err := openReader(filepath.Join(m.dir, packFileName(id))); err == nil {
		err = errors.Join(copyChunks(ctx, own, c, want, want.minus(have)), own.close())
		if err != nil {
			m.log.Warn("part of this node's own pack is unreadable", "pack", id, "error", err)
		}
	}

	if have, err = listPack(ctx, c); err != nil {
		return err
	}

	for _, r := range want.ranges(want.minus(have)) {
		for from := r.first; from <= r.last; {
			next, err := getChunks(ctx, get, c, id, from, r.last, want)
			if err != nil {
				return err
			}
			from = next
		}
	}

	if have, err = listPack(ctx, c); err != nil {
		return err
	}
	if !have.equal(want) {
		return errors.New("the received pack fails its checksums")
	}
	return nil
}

func dropChunks(c *Conn, ids []int64) error {
	if len(ids) == 0 {
		return nil
	}

	return c.inTransaction(func() error {
		for _, id := range ids {
			if _, err := c.Exec("DELETE FROM chunk WHERE id = ?", id); err != nil {
				return err
			}
		}
		return nil
	})
}

const insertChunk = "INSERT OR REPLACE INTO chunk (id, data) VALUES (?, ?)"

// copyChunks copies those chunks in ids whose checksum in from matches want.
func copyChunks(ctx context.Context, from, to *Conn, want packList, ids []int64) error {
	for len(ids) > 0 && ctx.Err() == nil {
		n := min(len(ids), 256)
		err := to.inTransaction(func() error {
			for _, id := range ids[:n] {
				var data []byte
				if _, err := from.Row("SELECT data FROM chunk WHERE id = ?",
					func(st *sqlite.Stmt) { data = ColumnBytes(st, 0) }, id); err != nil {
					return err
				}
				if !want.matches(id, data) {
					continue
				}
				if _, err := to.Exec(insertChunk, id, data); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		ids = ids[n:]
	}
	return ctx.Err()
}

// getChunks fetches one response of chunks, and returns the ID at which to continue.
func getChunks(
	ctx context.Context, get Get, c *Conn, pack, from, to int64, want packList,
) (next int64, err error) {
	err = ask(ctx, get, fmt.Sprintf(askChunks, pack, from, to), func(r *bufio.Reader) error {
		var readErr error
		err := c.inTransaction(func() (err error) {
			next, readErr, err = readChunks(r, c, want)
			return err
		})
		return errors.Join(err, readErr)
	})
	if err == nil && next == 0 {
		return to + 1, nil // the other node has deleted the rest
	}
	return next + 1, err
}

// readChunks stores the chunks of a response and returns the last ID. If the response is truncated or
// damaged, the chunks before that point are kept. readErr reports that, and err a failure to store a
// chunk.
func readChunks(r *bufio.Reader, c *Conn, want packList) (last int64, readErr, err error) {
	for {
		step, data, err := readChunk(r)
		if err != nil || step == 0 {
			return last, err, nil
		}

		last += step
		if !want.matches(last, data) {
			return last, fmt.Errorf("chunk %d arrived damaged", last), nil
		}
		if _, err := c.Exec(insertChunk, last, data); err != nil {
			return last, nil, err
		}
	}
}

// readChunk reads one chunk of a response. step is its ID minus the previous one, or 0 at the end.
func readChunk(r *bufio.Reader) (step int64, data []byte, err error) {
	n, err := binary.ReadUvarint(r)
	if err != nil || n == 0 {
		return 0, nil, err
	}

	size, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, nil, err
	}
	if size > maxChunkBytes {
		return 0, nil, fmt.Errorf("a chunk of %d bytes exceeds the limit", size)
	}

	data = make([]byte, size)
	_, err = io.ReadFull(r, data)
	return int64(n), data, err
}
