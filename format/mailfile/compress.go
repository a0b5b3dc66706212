package mailfile

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz"
)

// Decompress returns up to limit bytes of a file that Dovecot may have compressed.
func Decompress(file io.Reader, limit int64) (text []byte, err error) {
	in := bufio.NewReader(file)
	begins := func(magic string) bool {
		head, _ := in.Peek(len(magic)) // an error recurs below
		return string(head) == magic
	}
	var r io.Reader = in
	switch {
	case begins("\x1f\x8b"):
		if r, err = gzip.NewReader(in); err != nil {
			return nil, err
		}
	case begins("BZh"):
		r = bzip2.NewReader(in)
	case begins("\x28\xb5\x2f\xfd"):
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxWindow(32<<20))
		if err != nil {
			return nil, err
		}
		defer z.Close()
		r = z
	case begins("\xfd7zXZ"):
		if r, err = openXZ(in, limit); err != nil {
			return nil, err
		}
	case begins(lz4Magic):
		return readLZ4(in, limit)
	case begins("CRYPTED\x03\x07"):
		return nil, errors.New("the file is encrypted: import it from Dovecot by IMAP")
	}
	return io.ReadAll(io.LimitReader(r, limit))
}

var errCompression = errors.New("the file is damaged, or not in Dovecot's compressed format")

func openXZ(in io.Reader, limit int64) (io.Reader, error) {
	file, err := io.ReadAll(io.LimitReader(in, limit+readSize))
	if err != nil {
		return nil, err
	}
	if !hasOneBlock(file) {
		return nil, errCompression
	}
	return xz.ReaderConfig{DictCap: 64 << 20, SingleStream: true}.NewReader(bytes.NewReader(file))
}

// hasOneBlock reports whether an xz file ends soon after the LZMA2 chunks of its first block. The
// library allocates a dictionary for each block, however small, and Dovecot writes only one.
func hasOneBlock(file []byte) bool {
	const streamHeader, chunkHeader, trailer = 12, 5, 80
	if len(file) <= streamHeader {
		return false
	}
	size := func(at int) int { return int(binary.BigEndian.Uint16(file[at:])) + 1 }
	for at := streamHeader + 4*(int(file[streamHeader])+1); at+chunkHeader <= len(file); {
		switch control := file[at]; {
		case control == 0:
			return len(file)-at <= trailer
		case control < 0x80: // not compressed
			at += 3 + size(at+1)
		case control < 0xc0:
			at += chunkHeader + size(at+3)
		default: // a compressed chunk with a properties byte
			at += chunkHeader + 1 + size(at+3)
		}
	}
	return false
}

const lz4Magic = "Dovecot-LZ4\x0d\x2a\x9b\xc5"

// readLZ4 reads Dovecot's own frame: the size of the largest block, then blocks with their lengths.
func readLZ4(in io.Reader, limit int64) (text []byte, err error) {
	const maxBlock = 1 << 20
	var head struct {
		Magic   [len(lz4Magic)]byte
		Largest uint32
	}
	if binary.Read(in, binary.BigEndian, &head) != nil || head.Largest > maxBlock {
		return nil, errCompression
	}
	block, plain := make([]byte, 2*head.Largest), make([]byte, head.Largest)
	for int64(len(text)) < limit {
		var size uint32
		if err := binary.Read(in, binary.BigEndian, &size); errors.Is(err, io.EOF) {
			return text, nil
		} else if err != nil || size > 2*head.Largest {
			return nil, errCompression
		}
		if _, err := io.ReadFull(in, block[:size]); err != nil {
			return nil, errCompression
		}
		n, err := lz4.UncompressBlock(block[:size], plain)
		if err != nil {
			return nil, errCompression
		}
		text = append(text, plain[:n]...)
	}
	return text[:limit], nil
}
