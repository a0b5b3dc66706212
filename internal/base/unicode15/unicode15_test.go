package unicode15

import (
	"fmt"
	"hash/crc32"
	"io"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// The checksums are those of Go 1.26's own functions, which the releases up to 0.6.0 used. If a new Go changes one,
// correct the function, not the checksum.
func TestEveryCharacterIsAsInUnicode15(t *testing.T) {
	normalized := func(form norm.Form) func(rune) string {
		return func(r rune) string { return Normalize(form, "e\u0301"+string([]rune{r, r})+"\u0307\u0323\xff") }
	}
	flag := func(is func(rune) bool) func(rune) string {
		return func(r rune) string { return fmt.Sprint(is(r)) }
	}

	for _, c := range []struct {
		name   string
		result func(rune) string
		want   uint32
	}{
		{"Lower", func(r rune) string { return Lower(string(r)) }, 0x270c0a49},
		{"Upper", func(r rune) string { return Upper(string(r)) }, 0x130c67ec},
		{"ToTitle", func(r rune) string { return string(ToTitle(r)) }, 0x85878bad},
		{"IsLetterOrDigit", flag(IsLetterOrDigit), 0x5d3c8ec5},
		{"IsMark", flag(IsMark), 0x3efb7bfa},
		{"IsAlphabetic", flag(IsAlphabetic), 0x9669737d},
		{"Quotef", func(r rune) string { return string(Quotef("%q", string(r))) }, 0x57189267},
		{"NFC", normalized(norm.NFC), 0xd93731d4},
		{"NFD", normalized(norm.NFD), 0xd43fb233},
		{"NFKC", normalized(norm.NFKC), 0x53a64823},
		{"NFKD", normalized(norm.NFKD), 0x2a720985},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			sum := crc32.NewIEEE()
			for r := range rune(unicode.MaxRune + 1) {
				io.WriteString(sum, c.result(r))
			}

			if got := sum.Sum32(); got != c.want {
				t.Errorf("the results have the checksum %#08x, want %#08x", got, c.want)
			}
		})
	}
}
