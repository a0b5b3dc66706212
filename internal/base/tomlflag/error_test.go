package tomlflag

import (
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
)

func TestDescribeNamesTheWholeCharacter(t *testing.T) {
	for document, want := range map[string]string{
		"a = 1\nb = 2\u00a0\n": "U+00A0 (a no-break",
		"\u00a0a = 1":          "U+00A0 (a no-break",
		"a\u00a0= 1":           "U+00A0 (a no-break",
		"a =\u00a01":           "U+00A0 (a no-break",
		"a = “b”":              "U+201C '“'",
		`a = "ö\ü"`:            "U+00FC 'ü'",
		"a = 1 x":              "U+0078 'x'",
	} {
		err := toml.Unmarshal([]byte(document), new(map[string]any))
		if got := Describe(err, []byte(document)); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", document, got, want)
		}
	}
}
