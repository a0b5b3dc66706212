package smallzstd

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/zstd"

	"trivet/internal/testkit/need"
)

var decoder, _ = zstd.NewReader(nil)

// roundTrip returns the frame of a text, once the library has read it as that.
func roundTrip(t *testing.T, text []byte) []byte {
	frame := Compress(text)
	if frame == nil {
		return nil
	}
	if got, err := decoder.DecodeAll(frame, nil); err != nil || !bytes.Equal(got, text) {
		t.Fatalf("%x is read as %d bytes: %v", text, len(got), err)
	}
	return frame
}

// randomText has literals from alphabets of any size, and repetitions of any length and distance.
func randomText(r *rand.Rand) []byte {
	scaled := func() int { return 1 + r.IntN(1<<r.IntN(14)) }
	size, alphabet := min(minSize+r.IntN(maxSize*9/8), maxSize), 1<<r.IntN(9)
	text, most := []byte{}, 1+r.IntN(1<<r.IntN(15))
	for len(text) < size {
		for range min(scaled(), most) {
			text = append(text, byte(r.IntN(alphabet)))
		}
		distance := min(scaled(), len(text))
		for range min(scaled(), most) {
			text = append(text, text[len(text)-distance])
		}
	}
	return text[:size]
}

// TestFramesAreRead asks the library, and the reference implementation where it is installed.
func TestFramesAreRead(t *testing.T) {
	need.FullRun(t)
	r := rand.New(rand.NewPCG(1, 2))
	var texts, frames []byte
	for range 3000 {
		text := randomText(r)
		if frame := roundTrip(t, text); frame != nil {
			texts, frames = append(texts, text...), append(frames, frame...)
		}
	}
	if len(frames) == 0 || len(frames) > len(texts)/2 {
		t.Errorf("%d bytes became %d", len(texts), len(frames))
	}
	reference := need.Command(t, "zstd", "-d")
	reference.Stdin = bytes.NewReader(frames)
	if got, err := reference.Output(); err != nil || !bytes.Equal(got, texts) {
		t.Errorf("zstd reads %d of %d bytes: %v", len(got), len(texts), err)
	}
}

func TestWhatIsLeftToTheLibrary(t *testing.T) {
	noise := make([]byte, maxSize)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for _, text := range [][]byte{nil, make([]byte, minSize-1), make([]byte, maxSize+1), noise} {
		if Compress(text) != nil {
			t.Errorf("%d bytes have a frame", len(text))
		}
	}
}

func TestDamageIsNoticed(t *testing.T) {
	text := bytes.Repeat([]byte("Received: from a.example by b.example\r\n"), 20)
	frame := roundTrip(t, text)
	frame[bytes.Index(frame, []byte("from"))]++
	if _, err := decoder.DecodeAll(frame, nil); err == nil {
		t.Error("it is read")
	}
}

func FuzzCompress(f *testing.F) {
	far := make([]byte, maxSize) // the longest run of literals, and the greatest distance
	r := rand.New(rand.NewPCG(3, 4))
	for i := range far {
		far[i] = byte(r.IntN(64))
	}
	f.Add(bytes.Clone(far))
	copy(far[maxSize-8:], far)
	f.Add(far)
	f.Add(make([]byte, maxSize))
	f.Add(randomText(r)[:minSize])
	f.Fuzz(func(t *testing.T, text []byte) { roundTrip(t, text) })
}
