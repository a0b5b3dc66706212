package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"zombiezen.com/go/sqlite"
)

// packList lists the chunks of a pack with their checksums.
type packList struct {
	ids  []int64 // ascending
	sums []uint32
}

// listPack reads a whole pack. On an error it also returns the chunks read so far.
func listPack(ctx context.Context, c *Conn) (packList, error) {
	var l packList
	var buffer []byte
	err := c.Rows("SELECT id, data FROM chunk ORDER BY id", func(st *sqlite.Stmt) bool {
		buffer = readColumn(st, 1, buffer)
		l.ids = append(l.ids, st.ColumnInt64(0))
		l.sums = append(l.sums, crc32.Checksum(buffer, castagnoli))
		return ctx.Err() == nil
	})
	if err != nil {
		return l, err
	}
	return l, ctx.Err()
}

// readColumn reads a BLOB into buffer, growing it if necessary.
func readColumn(st *sqlite.Stmt, col int, buffer []byte) []byte {
	n := st.ColumnLen(col)
	if cap(buffer) < n {
		buffer = make([]byte, n, 2*n)
	}

	buffer = buffer[:n]
	if n > 0 {
		st.ColumnBytes(col, buffer)
	}
	return buffer
}

func (l packList) encode() []byte {
	b := binary.AppendUvarint(make([]byte, 0, 8+7*len(l.ids)), uint64(len(l.ids)))
	last := int64(0)
	for i, id := range l.ids {
		b = binary.AppendUvarint(b, uint64(id-last))
		b = binary.BigEndian.AppendUint32(b, l.sums[i])
		last = id
	}
	return b
}

func (l packList) equal(other packList) bool {
	return bytes.Equal(l.encode(), other.encode())
}

// minus returns the chunks of l that are missing or different in other.
func (l packList) minus(other packList) (ids []int64) {
	at := 0
	for i, id := range l.ids {
		for at < len(other.ids) && other.ids[at] < id {
			at++
		}
		if at == len(other.ids) || other.ids[at] != id || other.sums[at] != l.sums[i] {
			ids = append(ids, id)
		}
	}
	return ids
}

// matches reports whether l lists the chunk id with the checksum of data.
func (l packList) matches(id int64, data []byte) bool {
	i, found := slices.BinarySearch(l.ids, id)
	return found && data != nil && crc32.Checksum(data, castagnoli) == l.sums[i]
}

// chunkRange is an inclusive range of chunk IDs.
type chunkRange struct{ first, last int64 }

// ranges groups chunk IDs that are close to each other in l.
func (l packList) ranges(ids []int64) (ranges []chunkRange) {
	before := 0
	for _, id := range ids {
		at, _ := slices.BinarySearch(l.ids, id)
		if n := len(ranges); n > 0 && at-before <= gapChunks {
			ranges[n-1].last = id
		} else {
			ranges = append(ranges, chunkRange{id, id})
		}
		before = at
	}
	return ranges
}
