package message

import (
	"bytes"
	"testing"
)

func FuzzAppendFolded(f *testing.F) {
	for c := range 256 {
		f.Add(bytes.Repeat([]byte{byte(c), 'Z', 0x7f}, 9))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if got, want := AppendFolded([]byte("A"), text), "A"+Fold(string(text)); string(got) != want {
			t.Errorf("%q becomes %q, not %q", text, got, want)
		}
	})
}
