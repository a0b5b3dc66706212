package smallzstd

import (
	"encoding/binary"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/huff0"
)

// The range of input sizes that Compress accepts, in bytes.
const (
	minSize = 256
	maxSize = 8 << 10
)

// encoder holds the reusable buffers for one frame.
type encoder struct {
	literals  []byte
	sequences []sequence
	huffman   huff0.Scratch
	block     []byte
}

var (
	encoders = sync.Pool{New: func() any { return new(encoder) }}
	le       = binary.LittleEndian
)

// Compress returns text as a single-block zstd frame with size and checksum (section 3.1.1). It
// returns nil if text is shorter than 256 bytes, longer than 8 KiB, or incompressible.
func Compress(text []byte) []byte {
	const (
		magic          = "\x28\xb5\x2f\xfd"
		descriptor     = 1<<6 | 1<<5 | 1<<2 // two bytes for the size less 256; one segment; checksum
		lastCompressed = 2<<1 | 1
		framing        = len(magic) + 3 + 3 + 4
	)
	if len(text) < minSize || len(text) > maxSize {
		return nil
	}
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	e.findMatches(text)
	e.block = appendSequences(e.appendLiterals(e.block[:0]), e.sequences)
	if len(e.block) >= len(text) {
		return nil
	}
	frame := append(make([]byte, 0, framing+len(e.block)), magic...)
	frame = le.AppendUint16(append(frame, descriptor), uint16(len(text)-256))
	frame = append(appendUint24(frame, len(e.block)<<3|lastCompressed), e.block...)
	return le.AppendUint32(frame, uint32(xxhash.Sum64(text)))
}

// appendLiterals writes the literals section (3.1.1.3.1).
func (e *encoder) appendLiterals(block []byte) []byte {
	const (
		raw         = 3 << 2   // with a size of 20 bits
		fourStreams = 2<<2 | 2 // compressed, with two sizes of 14 bits
	)
	e.huffman.Reuse = huff0.ReusePolicyNone
	coded, _, err := huff0.Compress4X(e.literals, &e.huffman)
	if err != nil { // too few literals, or incompressible
		return append(appendUint24(block, len(e.literals)<<4|raw), e.literals...)
	}
	header := len(coded)<<18 | len(e.literals)<<4 | fourStreams
	return append(le.AppendUint32(block, uint32(header)), coded...)
}

func appendUint24(b []byte, n int) []byte { return append(b, byte(n), byte(n>>8), byte(n>>16)) }
