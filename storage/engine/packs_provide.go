package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"zombiezen.com/go/sqlite"
)

// A snapshot does not contain the sealed packs. The receiver first fetches what it lacks, with
// these queries:
//
//   - "packs" returns the number of sealed packs and their IDs.
//   - "list PACK" returns the number of chunks, and the ID and CRC-32C of each.
//   - "chunks PACK FROM TO" returns the ID, length and bytes of each chunk in the range. The
//     response may stop before TO, and ends with the ID 0.
//
// Numbers are uvarints, chunk IDs are differences from the previous one, and CRCs have four bytes.
const (
	askPacks  = "packs"
	askList   = "list %d"
	askChunks = "chunks %d %d %d"
	// provideBytes is the approximate size of one response.
	provideBytes = 4 << 20
	// maxChunkBytes limits the compressed size of a chunk.
	maxChunkBytes = 2 * ChunkSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Provide answers a query from another node's [Machine.Prepare].
func (m *Machine) Provide(ctx context.Context, query string, w io.Writer) error {
	m.swap.RLock()
	defer m.swap.RUnlock()

	if err := m.Readable(); err != nil || m.closed {
		return errors.Join(err, errClosed)
	}

	var pack, from, to int64
	if query == askPacks {
		ids := m.files.packs.sealed()
		b := binary.AppendUvarint(nil, uint64(len(ids)))
		for _, id := range ids {
			b = binary.AppendUvarint(b, uint64(id))
		}
		_, err := w.Write(b)
		return err
	}

	if n, _ := fmt.Sscanf(query, askChunks, &pack, &from, &to); n == 3 {
		return m.provideChunks(ctx, pack, from, to, w)
	}

	if n, _ := fmt.Sscanf(query, askList, &pack); n == 1 {
		list, err := m.listSealed(ctx, pack)
		if err != nil {
			return err
		}
		_, err = w.Write(list.encode())
		return err
	}
	return fmt.Errorf("unknown query %q", query)
}

// sealed returns the ids of the sealed packs.
func (p *packs) sealed() (ids []int64) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, f := range p.table[:len(p.table)-1] {
		ids = append(ids, f.id)
	}
	return ids
}

// sealedReader opens a sealed pack.
func (m *Machine) sealedReader(pack int64) (*Conn, error) {
	for _, id := range m.files.packs.sealed() {
		if id == pack {
			return openReader(m.files.packs.path(pack))
		}
	}
	return nil, fmt.Errorf("there is no sealed pack %d", pack)
}

func (m *Machine) listSealed(ctx context.Context, pack int64) (packList, error) {
	c, err := m.sealedReader(pack)
	if err != nil {
		return packList{}, err
	}
	defer c.close()
	return listPack(ctx, c)
}

// provideChunks buffers the response, so that no read transaction waits for the network.
func (m *Machine) provideChunks(ctx context.Context, pack, from, to int64, w io.Writer) error {
	c, err := m.sealedReader(pack)
	if err != nil {
		return err
	}
	defer c.close()

	var out bytes.Buffer
	last := int64(0)
	err = c.Rows("SELECT id, data FROM chunk WHERE id BETWEEN ? AND ? ORDER BY id",
		func(st *sqlite.Stmt) bool {
			data := ColumnBytes(st, 1)
			head := binary.AppendUvarint(nil, uint64(st.ColumnInt64(0)-last))
			out.Write(binary.AppendUvarint(head, uint64(len(data))))
			out.Write(data)
			last = st.ColumnInt64(0)
			return out.Len() < provideBytes && ctx.Err() == nil
		}, from, to)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	out.WriteByte(0)
	_, err = w.Write(out.Bytes())
	return err
}
