// Package smallzstd compresses inputs of a few KiB into standard zstd frames (RFC 8878).
//
// Deprecated: Use github.com/klauspost/compress/zstd, which this package calls.
package smallzstd

import (
	"sync"

	"github.com/klauspost/compress/zstd"
)

// The range of input sizes that Compress accepts, in bytes.
const (
	minSize = 256
	maxSize = 8 << 10
)

var encoder = sync.OnceValue(func() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithAllLitEntropyCompression(true))
	if err != nil {
		panic(err) // constant options
	}
	return e
})

// Compress returns text as a single-block zstd frame with size and checksum (section 3.1.1). It
// returns nil if text is shorter than 256 bytes, longer than 8 KiB, or incompressible.
func Compress(text []byte) []byte {
	if len(text) < minSize || len(text) > maxSize {
		return nil
	}

	frame := encoder().EncodeAll(text, nil)
	if len(frame) >= len(text) {
		return nil
	}
	return frame
}
