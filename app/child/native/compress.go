package native

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"hash/crc32"
	"io"
)

// compress(format, data, level) compresses as gzip, deflate or deflate-raw.
func compress(a Args) (_ any, err error) {
	var out bytes.Buffer
	var w io.WriteCloser
	switch a.String(0) {
	case "gzip":
		w, err = gzip.NewWriterLevel(&out, a.Int(2))
	case "deflate":
		w, err = zlib.NewWriterLevel(&out, a.Int(2))
	default:
		w, err = flate.NewWriter(&out, a.Int(2))
	}
	if err != nil {
		return nil, err
	}
	_, err = w.Write(a.Bytes(1))
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// decompress(format, data) returns the content in chunks, and the number of bytes after its end.
func decompress(b Budget, a Args) (_ any, err error) {
	const chunkSize = 60 << 10 // the heap rounds up to a power of two
	in := bytes.NewReader(a.Bytes(1))
	var r io.Reader
	switch a.String(0) {
	case "gzip":
		r, err = gzip.NewReader(in)
	case "deflate":
		r, err = zlib.NewReader(in)
	default:
		r = flate.NewReader(in)
	}
	var chunks []any
	for err == nil && !b.Interrupted() {
		var chunk []byte
		if chunk, err = io.ReadAll(io.LimitReader(r, chunkSize)); err == nil && len(chunk) == 0 {
			return []any{chunks, in.Len()}, nil
		}
		chunks = append(chunks, chunk)
		// The content is held twice: here and in the heap.
		err = errors.Join(err, b.check("decompression", float64(2*len(chunks)*chunkSize)))
	}
	if err == nil {
		err = errInterrupted
	}
	return nil, err
}

// checksum(data, previous) returns the CRC-32 of data.
func checksum(a Args) (any, error) {
	return float64(crc32.Update(uint32(a.Int(1)), crc32.IEEETable, a.Bytes(0))), nil
}
