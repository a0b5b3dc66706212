package pgwire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"sync/atomic"

	"trivet/internal/base/crypt"
	"trivet/internal/storage/spill"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

const (
	// MaxHeld limits the unfetched rows of all cursors and suspended portals of an account, in bytes.
	MaxHeld = 4 << 30
	// heldMemory is how many bytes of one cursor's or portal's rows stay in memory. The rest goes
	// to a file.
	heldMemory = 64 << 10
)

// heldRows buffers rows until the client fetches them. Their statement has finished, so a slow client
// holds neither a transaction nor much memory.
type heldRows struct {
	dir          string
	accountBytes *atomic.Int64 // the account's total, in bytes
	claim        spill.Claim   // of the file
	size         int64
	rows         int64
	memory       []byte
	file         crypt.File // unlinked; nil if all rows are in memory
	in           *bufio.Reader
	scratch      []byte
}

func (s *session) newHeldRows() *heldRows {
	cfg := &s.server.cfg
	account := s.identity.AccountID
	total, _ := s.server.heldBytes.LoadOrStore(account, new(atomic.Int64))
	return &heldRows{dir: cfg.SpoolDir, accountBytes: total.(*atomic.Int64), claim: spill.Claim{Disk: cfg.Disk, Account: account}}
}

// cannotHold returns the error for rows that get no disk space. The cause may name a path, so the client
// does not see it.
func cannotHold(cause error) error {
	return &storage.SQLError{State: database.StateFull, Err: cause,
		Message: "the rows that wait to be fetched exceed your share of the node's disk space",
		Hint:    "close cursors that are not needed, or ask for fewer rows"}
}

// put appends a row. It must not be called after take.
func (h *heldRows) put(row []storage.SQLValue) error {
	size := 0
	for _, v := range row {
		size += types.Type{}.FormatSize(v)
	}

	var memory database.Reservation
	defer memory.Release()

	if err := memory.Take(int64(size)); err != nil {
		return err
	}

	b := slices.Grow(h.scratch[:0], size)
	for _, v := range row {
		switch v := v.(type) {
		case int64:
			b = binary.AppendVarint(append(b, 'i'), v)
		case float64:
			b = binary.LittleEndian.AppendUint64(append(b, 'f'), math.Float64bits(v))
		case string:
			b = append(binary.AppendUvarint(append(b, 's'), uint64(len(v))), v...)
		case []byte:
			b = append(binary.AppendUvarint(append(b, 'b'), uint64(len(v))), v...)
		default:
			b = append(b, 'n')
		}
	}

	if size <= largeRow {
		h.scratch = b
	}

	h.size += int64(len(b))
	h.rows++
	if h.accountBytes.Add(int64(len(b))) > MaxHeld {
		return cannotHold(nil)
	}
	if len(h.memory)+len(b) < heldMemory {
		h.memory = append(h.memory, b...)
		return nil
	}
	if err := h.claim.Extend(h.size); err != nil {
		return cannotHold(err)
	}

	if h.file == nil {
		file, err := crypt.Spool(h.dir, "sql-*")
		if err != nil {
			return cannotHold(err)
		}
		h.file = file
	}

	_, err := (&net.Buffers{h.memory, b}).WriteTo(h.file)
	h.memory = h.memory[:0]
	if err != nil {
		return cannotHold(err)
	}
	return nil
}

// take reads the next row into row. It returns io.EOF after the last.
func (h *heldRows) take(row []storage.SQLValue) error {
	if h.rows == 0 {
		return io.EOF
	}

	if h.in == nil {
		if h.file != nil {
			if _, err := h.file.Write(h.memory); err != nil {
				return cannotHold(err)
			}
			if _, err := h.file.Seek(0, io.SeekStart); err != nil {
				return fmt.Errorf("read rows: %w", err)
			}
			h.in = bufio.NewReader(h.file)
		} else {
			h.in = bufio.NewReader(bytes.NewReader(h.memory))
		}
	}

	h.rows--
	for i := range row {
		v, err := h.value()
		if err != nil {
			return fmt.Errorf("read rows: %w", err)
		}
		row[i] = v
	}
	return nil
}

// value reads one value in the encoding of [heldRows.put].
func (h *heldRows) value() (storage.SQLValue, error) {
	kind, err := h.in.ReadByte()
	if err != nil {
		return nil, err
	}

	switch kind {
	case 'i':
		return binary.ReadVarint(h.in)
	case 'f':
		var b [8]byte
		_, err := io.ReadFull(h.in, b[:])
		return math.Float64frombits(binary.LittleEndian.Uint64(b[:])), err
	case 's', 'b':
		size, err := binary.ReadUvarint(h.in)
		if err != nil {
			return nil, err
		}

		data := make([]byte, size)
		_, err = io.ReadFull(h.in, data)
		if kind == 's' {
			return string(data), err
		}
		return data, err
	}
	return nil, nil
}

// Close discards the rows. It may be called more than once.
func (h *heldRows) Close() {
	if h == nil {
		return
	}

	h.accountBytes.Add(-h.size)
	h.claim.Release()
	h.size = 0
	h.rows = 0
	h.memory = nil

	if h.file != nil {
		h.file.Close()
		h.file = nil
	}
}
