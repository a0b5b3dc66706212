package engine

import (
	"bytes"
	"testing"
)

// TestHeaderIsReadWithoutTheRest damages what follows the header.
func TestHeaderIsReadWithoutTheRest(t *testing.T) {
	decoder, err := newDecoder()
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()

	e := &Engine{machine: &Machine{decoder: decoder}}
	for _, fields := range []int{0, 1, 500} {
		header := append(bytes.Repeat([]byte("Subject: a\r\n"), fields), "\r\n"...)
		plain := append(header, make([]byte, ChunkSize-len(header))...)
		chunk := compress(nil, plain, len(header))
		if got, err := decoder.DecodeAll(chunk, nil); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("two frames are read as %d bytes: %v", len(got), err)
		}

		chunk[len(chunk)-1]++
		got, err := e.bodyOf(located{BodyRef: BodyRef{Size: ChunkSize}}, chunk).Header(int64(len(header)))
		if err != nil || !bytes.Equal(got, header) {
			t.Errorf("%d fields: %.40q, %v, want the header", fields, got, err)
		}
		if headerFrame(compress(nil, plain, 0)) != nil {
			t.Error("a chunk of one frame has one for its header")
		}
	}
}
