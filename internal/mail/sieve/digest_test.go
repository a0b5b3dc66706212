package sieve

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// Earlier releases stored keys for which this emoji of Unicode 16 was escaped.
func TestDigestKeepsUnicode15(t *testing.T) {
	want := fmt.Sprintf("%.16x", sha256.Sum256([]byte(`["é" "\U0001fae9"]`)))
	if got := Digest("é", "\U0001fae9"); got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}
