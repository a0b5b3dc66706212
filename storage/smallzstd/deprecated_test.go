package smallzstd

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestFrameHasSizeAndChecksum(t *testing.T) {
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()

	for _, size := range []int{minSize, maxSize} {
		text := bytes.Repeat([]byte("line\r\n"), maxSize)[:size]
		frame := Compress(text)

		var h zstd.Header
		if err := h.Decode(frame); err != nil || h.FrameContentSize != uint64(size) || !h.HasCheckSum || !h.FirstBlock.Last {
			t.Errorf("header = %+v, %v; want one block of %d bytes with a checksum", h, err, size)
		}
		if got, err := decoder.DecodeAll(frame, nil); err != nil || !bytes.Equal(got, text) {
			t.Errorf("decoded %.40q, %v; want %.40q", got, err, text)
		}
	}
}

func TestOtherTextsGetNoFrame(t *testing.T) {
	noise := make([]byte, maxSize)
	rand.NewChaCha8([32]byte{}).Read(noise)

	for _, text := range [][]byte{nil, make([]byte, minSize-1), make([]byte, maxSize+1), noise} {
		if frame := Compress(text); frame != nil {
			t.Errorf("%d bytes got a frame of %d, want none", len(text), len(frame))
		}
	}
}
