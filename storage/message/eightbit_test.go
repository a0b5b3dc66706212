package message

import (
	"bytes"
	"testing"
)

func TestEightBitIsFoundAnywhere(t *testing.T) {
	text := bytes.Repeat([]byte{0x7f}, 69)
	if HasEightBit(text) {
		t.Error("ASCII has it")
	}
	for i := range text {
		text[i]++
		if !HasEightBit(text) {
			t.Errorf("not found at %d", i)
		}
		text[i]--
	}
}
