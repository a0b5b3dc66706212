package engine

import (
	"sync"

	"github.com/klauspost/compress/zstd"

	"trivet/storage/smallzstd"
)

// encoders are pooled so that a processor meets the same one again: most of the time for a small
// message is waiting for its hash table, unless that is in the cache.
var encoders = sync.Pool{New: func() any {
	// Attachments are Base64, in which nothing repeats: entropy coding alone takes a quarter off.
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithAllLitEntropyCompression(true), zstd.WithWindowSize(ChunkSize),
		zstd.WithEncoderCRC(true), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // constant options
	}
	return e
}}

// ownFrameFrom is how many bytes must follow a header for it to get a frame of its own.
const ownFrameFrom = 8 << 10

// compress makes a chunk of plain, which begins with a header of so many bytes. That can be
// unpacked without the rest; any decoder reads two frames as it reads one.
func compress(plain []byte, header int) []byte {
	if chunk := smallzstd.Compress(plain); chunk != nil {
		return chunk
	}
	e := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)
	chunk := make([]byte, 0, len(plain)/2+256)
	if header > 0 && len(plain)-header >= ownFrameFrom {
		chunk, plain = e.EncodeAll(plain[:header], chunk), plain[header:]
	}
	return e.EncodeAll(plain, chunk)
}

// headerFrame returns the first frame of a chunk if another follows, or nil.
func headerFrame(chunk []byte) []byte {
	const blockHeader, checksum = 3, 4 // RFC 8878 section 3.1.1
	var h zstd.Header
	if h.Decode(chunk) != nil || !h.FirstBlock.OK || !h.FirstBlock.Last || !h.HasCheckSum {
		return nil
	}
	end := h.HeaderSize + blockHeader + h.FirstBlock.CompressedSize + checksum
	if end >= len(chunk) {
		return nil
	}
	return chunk[:end]
}
