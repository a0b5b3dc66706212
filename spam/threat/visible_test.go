package threat

import (
	"slices"
	"strings"
	"testing"
)

func FuzzAppendVisible(f *testing.F) {
	f.Add(" \r\n a\x00b  ", "\t\xa0c !")
	f.Add("a", " ")
	f.Add(strings.Repeat("a", MaxBodyText-1), "  b")
	f.Fuzz(func(t *testing.T, first, second string) {
		var want []byte
		for _, c := range []byte(first + second) {
			if c > ' ' || len(want) > 0 && want[len(want)-1] != ' ' {
				want = append(want, max(c, ' '))
			}
		}
		want = want[:min(len(want), MaxBodyText)]
		if got := appendVisible(appendVisible(nil, []byte(first)), []byte(second)); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
