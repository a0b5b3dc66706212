package rowtext

import (
	"slices"
	"testing"
)

func FuzzRoundTrip(f *testing.F) {
	for _, seed := range []string{"", `a "b" \`, `(1,,"a""b")`, `(,"`, ")"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, ok := Split(text, 3)
		if !ok {
			want = []any{text, nil, text}
		}
		if got, ok := Split(Join(want), 3); !ok || !slices.Equal(got, want) {
			t.Errorf("%q became %q", want, got)
		}
	})
}
