package engine

import (
	"bytes"
	"math/rand/v2"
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
		chunk := compress(plain, len(header))
		if got, err := decoder.DecodeAll(chunk, nil); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("two frames are read as %d bytes: %v", len(got), err)
		}
		chunk[len(chunk)-1]++
		got, err := e.bodyOf(BodyRef{Size: ChunkSize}, chunk).Header(int64(len(header)))
		if err != nil || !bytes.Equal(got, header) {
			t.Errorf("%d fields: %.40q, %v", fields, got, err)
		}
		if headerFrame(compress(plain, 0)) != nil {
			t.Error("a chunk of one frame has one for its header")
		}
	}
}

// FuzzCompressSmall: the frame is read as the text, and damage to it is noticed.
func FuzzCompressSmall(f *testing.F) {
	noise := make([]byte, maxSmall)
	rand.NewChaCha8([32]byte{}).Read(noise)
	lines := bytes.Repeat([]byte("Received: from a.example by b.example\r\n"), maxSmall)
	for _, size := range []int{minSmall - 1, minSmall, 5000, maxSmall} {
		f.Add(noise[:size])
		f.Add(lines[:size])
		f.Add(make([]byte, size))
		f.Add(append(noise[:size-8:size-8], noise[:8]...))
	}
	decoder, err := newDecoder()
	if err != nil {
		f.Fatal(err)
	}
	defer decoder.Close()
	f.Fuzz(func(t *testing.T, plain []byte) {
		frame := compress(plain, 0)
		if got, err := decoder.DecodeAll(frame, nil); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("%d bytes are read as %d: %v", len(plain), len(got), err)
		}
		if len(plain) < minSmall {
			return
		}
		frame[len(frame)/2]++
		if got, err := decoder.DecodeAll(frame, nil); err == nil && !bytes.Equal(got, plain) {
			t.Error("damage is not noticed")
		}
	})
}

// TestHardlyCompressibleText has noise with a few short repetitions, which may cost more than they
// save.
func TestHardlyCompressibleText(t *testing.T) {
	decoder, err := newDecoder()
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	for range 5000 {
		plain := make([]byte, minSmall+random.IntN(4*minSmall))
		source.Read(plain)
		for at, gap := 8, 1+random.IntN(40); at < len(plain)-8; at += 4 + random.IntN(gap) {
			copy(plain[at:at+4], plain[random.IntN(at-4):])
		}
		got, err := decoder.DecodeAll(compress(plain, 0), nil)
		if err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("%x is read as %d bytes: %v", plain, len(got), err)
		}
	}
}
