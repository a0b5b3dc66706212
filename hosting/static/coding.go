package static

import (
	"bytes"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// The range of file sizes that are compressed.
const (
	minCompressed = 512
	maxCompressed = 4 << 20
)

// negotiate picks a content coding by Accept-Encoding (RFC 9110 section 12.5.3); empty: none.
func negotiate(accept string, f *File) (best string) {
	most := 0.0
	for _, coding := range [...]string{"br", "zstd", "gzip"} {
		offered := f.compressible
		if coding == "br" {
			offered = f.brotli != nil
		}
		if q := weight(accept, coding); offered && q > most {
			best, most = coding, q
		}
	}
	if weight(accept, "identity") > most {
		return ""
	}
	return best
}

func weight(accept, coding string) float64 {
	for item := range strings.SplitSeq(accept, ",") {
		name, parameter, weighted := strings.Cut(item, ";")
		if !strings.EqualFold(strings.TrimSpace(name), coding) {
			continue
		}
		if !weighted {
			return 1
		}
		_, number, _ := strings.Cut(parameter, "=")
		q, _ := strconv.ParseFloat(strings.TrimSpace(number), 64) // malformed: not acceptable
		return q
	}
	return 0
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
