package smtp

import (
	"bytes"
	"testing"
)

func TestEightBitIsFoundAnywhere(t *testing.T) {
	text := bytes.Repeat([]byte{0x7f}, 21)
	if hasEightBit(text) {
		t.Error("ASCII has it")
	}
	for i := range text {
		if text[i]++; !hasEightBit(text) {
			t.Errorf("not found at %d", i)
		}
		text[i]--
	}
}
