package static

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"trivet/hosting/internal/coding"
)

// maxCompressed is the size of the largest file that is compressed.
const maxCompressed = 4 << 20

// negotiate picks a content coding for a file; empty: none.
func negotiate(accept string, f *File) string {
	offered := []string{"br", "zstd", "gzip"}
	if !f.compressible {
		offered = offered[:1]
	}
	if f.brotli == nil {
		offered = offered[1:]
	}
	return coding.Negotiate(accept, offered...)
}

var zstdEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
})

func compress(coding string, plain []byte) ([]byte, error) {
	if coding == "zstd" {
		encoder, err := zstdEncoder()
		if err != nil {
			return nil, err
		}
		return bytes.Clone(encoder.EncodeAll(plain, nil)), nil
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(plain) // Close reports it
	err := w.Close()
	return out.Bytes(), err
}
