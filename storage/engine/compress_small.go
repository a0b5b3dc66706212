package engine

import (
	"bytes"
	"encoding/binary"
	"io"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// The sizes of the chunks that [smallEncoder] is for, in bytes.
const (
	minSmall = 256
	maxSmall = ownFrameFrom
)

// smallEncoder makes zstd frames from the repetitions that Snappy finds. Snappy's table fits the
// text, where zstd's has 256 KiB and is not in the processor's cache when the next message comes.
type smallEncoder struct {
	converter zstd.SnappyConverter
	snappy    [2 * maxSmall]byte
	blocks    bytes.Buffer
}

var smallEncoders = sync.Pool{New: func() any { return new(smallEncoder) }}

// compressSmall returns a frame with size and checksum (RFC 8878 section 3.1.1), or nil.
func compressSmall(plain []byte) []byte {
	const (
		magic      = "\x28\xb5\x2f\xfd"
		descriptor = 1<<6 | 1<<5 | 1<<2 // a size of two bytes, one segment, a checksum
		sizeBias   = 256
	)
	if len(plain) < minSmall || len(plain) > maxSmall {
		return nil
	}
	e := smallEncoders.Get().(*smallEncoder)
	defer smallEncoders.Put(e)
	e.blocks.Reset()
	var converted zstd.Header
	_, err := e.converter.Convert(bytes.NewReader(e.stream(plain)), &e.blocks)
	if err != nil && err != io.EOF || converted.Decode(e.blocks.Bytes()) != nil {
		return nil
	}
	if !converted.FirstBlock.Compressed {
		return nil // the converter leaves a block empty that has come out longer than its text
	}
	frame := append(make([]byte, 0, e.blocks.Len()+8), magic...)
	frame = binary.LittleEndian.AppendUint16(append(frame, descriptor), uint16(len(plain)-sizeBias))
	frame = append(frame, e.blocks.Bytes()[converted.HeaderSize:]...)
	return binary.LittleEndian.AppendUint32(frame, uint32(xxhash.Sum64(plain)))
}

// stream is plain in Snappy's framing format, but for a checksum, which the converter does not read.
func (e *smallEncoder) stream(plain []byte) []byte {
	const identifier, chunkHeader, checksum = "\xff\x06\x00\x00sNaPpY", 4, 4
	chunk := e.snappy[copy(e.snappy[:], identifier):]
	size := checksum + len(s2.EncodeSnappy(chunk[chunkHeader+checksum:], plain))
	binary.LittleEndian.PutUint32(chunk, uint32(size)<<8) // type 0: compressed
	return e.snappy[:len(identifier)+chunkHeader+size]
}
