package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
)

// Frame is one protocol message.
type Frame struct {
	Op    string
	Event uint32
	Call  uint32 // not 0 in a call and in its reply
	Head  []byte // JSON
	Body  []byte
}

// prefixSize is the encoded size of Event, Call and the lengths of Op, Head and Body.
const prefixSize = 5 * 4

// ErrTooLarge is returned by [Read], before allocating, for a frame over the limit.
var ErrTooLarge = errors.New("frame too large")

// Size returns the length of the frame in bytes, excluding its prefix.
func (f Frame) Size() int64 { return int64(len(f.Op) + len(f.Head) + len(f.Body)) }

// Write buffers a frame. The next Flush of w reports errors.
func Write(w *bufio.Writer, f Frame) {
	prefix := w.AvailableBuffer()
	for _, n := range [...]uint32{
		f.Event, f.Call, uint32(len(f.Op)), uint32(len(f.Head)), uint32(len(f.Body)),
	} {
		prefix = binary.LittleEndian.AppendUint32(prefix, n)
	}
	w.Write(append(prefix, f.Op...))
	w.Write(f.Head)
	w.Write(f.Body)
}

// Read reads a frame of at most limit bytes.
func Read(r io.Reader, limit int64) (Frame, error) {
	var prefix [prefixSize]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return Frame{}, err
	}
	field := func(i int) uint32 { return binary.LittleEndian.Uint32(prefix[4*i:]) }
	head := int64(field(2))
	body := head + int64(field(3))
	size := body + int64(field(4))
	if size > limit {
		return Frame{}, ErrTooLarge
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(r, data); err != nil {
		return Frame{}, err
	}
	return Frame{
		Op: string(data[:head]), Event: field(0), Call: field(1),
		Head: data[head:body], Body: data[body:],
	}, nil
}
