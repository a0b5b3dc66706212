package query

import (
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/filter"
)

func (q Query) shape() (s string) {
	for _, c := range q.All() {
		for i, t := range c {
			s += map[bool]string{true: " ", false: "|"}[i == 0] + map[bool]string{true: "!"}[t.Not]
			s += string(t.Field) + "=" + t.Value
		}
	}
	return strings.TrimSpace(s)
}

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		`a b OR -"c d" AND e`:      "text=a text=b|!text=c d text=e",
		`-is:unread after:2026`:    "!unread= after=2026-01-01",
		`filename:*.pdf "OR" "-x"`: "filename=.pdf text=OR text=-x",
		`OR - larger:big`:          "text=OR text=- text=larger:big",
	} {
		if got := Parse(text, time.UTC).shape(); got != want {
			t.Errorf("%s is read as %s", text, got)
		}
	}
	if n, _ := ParseSize("1,5 MB"); n != 1_500_000 {
		t.Errorf("size %d", n)
	}
}

// A query that is written anew means the same.
func FuzzParse(f *testing.F) {
	f.Add(`in:"a b" from:x OR -to:"y z" larger:5M (odd "open`)
	f.Fuzz(func(t *testing.T, text string) {
		q := Parse(text, time.UTC)
		filter.Compile(q.Filter()).Decide(&filter.Message{}, filter.NeedMetadata, nil)
		again := Parse(q.Without(len(q.All())), time.UTC)
		if again.shape() != q.shape() {
			t.Errorf("%q: %s, then %s", text, q.shape(), again.shape())
		}
	})
}
