package database

import (
	"bufio"
	"io"

	"github.com/fxamacker/cbor/v2"

	"trivet/internal/storage/spill"
)

// surplus holds the rows of a result that exceed the limit of a [Rows]. The results of a serializable
// transaction may be as large as those of a query on its own node.
type surplus struct {
	file     *spill.File
	maxBytes int64               // bytes
	count    int                 // of the rows that have not been sent
	decode   func(row any) error // reads the next row; nil before the first
}

// surplusDecoding preserves the types of values, and text that is not UTF-8. Its options are valid.
var surplusDecoding, _ = cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// newSurplus returns a surplus that must be closed, or nil if the step's statement gets none.
func (d *Database) newSurplus(j *Job) *surplus {
	if !j.Statements[0].Serializable {
		return nil
	}
	return &surplus{file: d.engine.space.NewFileFor(&j.Statements[0].Account), maxBytes: d.engine.Limits.ResultBytes}
}

func (s *surplus) hasRows() bool { return s != nil && s.count > 0 }

func (s *surplus) close() {
	if s != nil {
		s.file.Truncate(0)
	}
}

func (s *surplus) add(row []Value) error {
	if s.file.Size() > s.maxBytes {
		return fail(StateTooLong, "return fewer rows or columns", "the returned rows exceed %d bytes", s.maxBytes)
	}
	if err := cbor.NewEncoder(s.file).Encode(row); err != nil {
		return noSpace(err)
	}

	s.count++
	return nil
}

// send sends the next rows to sink, until they exceed some bytes. s may be nil.
func (s *surplus) send(sink Sink, bytes int64) error {
	for ; s.hasRows() && bytes > 0; s.count-- {
		if s.decode == nil {
			s.decode = surplusDecoding.NewDecoder(bufio.NewReader(io.NewSectionReader(s.file, 0, s.file.Size()))).Decode
		}

		var row []Value
		if err := s.decode(&row); err != nil {
			return err
		}
		if err := sink.Row(row); err != nil {
			return err
		}
		bytes -= sizeOf(row)
	}
	return nil
}

// fetchBytes is the size of the parts in which another node fetches a surplus.
const fetchBytes = 4 << 20

// keepSurplus leaves rows with a transaction for stepFetch, or closes s. It reports whether there are any.
func (wr *writer) keepSurplus(id uint64, s *surplus) bool {
	if !s.hasRows() {
		s.close()
		return false
	}

	wr.mu.Lock()
	defer wr.mu.Unlock()
	if t := wr.open[id]; t != nil {
		t.unsent, s = s, t.unsent
	}
	s.close()
	return true
}

// fetch sends the next part of the last statement's surplus, and reports whether more remain.
func (t *sharedTx) fetch(sink Sink) (more bool, err error) {
	t.wr.mu.Lock()
	s := t.unsent
	t.unsent = nil
	t.wr.mu.Unlock()
	if s == nil {
		return false, errWriterLost
	}

	err = s.send(sink, fetchBytes)
	return t.wr.keepSurplus(t.id, s), err
}
