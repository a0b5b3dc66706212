package unicode15

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"testing"
	"unicode"
)

// The checksums are those of the unchanged patterns in Go 1.26.
func TestPatternsMatchAsInUnicode15(t *testing.T) {
	var all []rune
	for r := range rune(unicode.MaxRune + 1) {
		if r < 0x34000 || r%64 == 0 { // the planes above are nearly empty
			all = append(all, r)
		}
	}

	for source, want := range map[string]uint32{
		`[_\pL\d]+`:                              0x74b58f73,
		`(?i)[^_\pL\d]+`:                         0x53f80c1a,
		`\p{Ll}+|(\p{Lu})+|(\p{Mn})+|(\p{Han})+`: 0xb1e5fce0,
		`(?i)\P{Lu}+`:                            0x49985850,
		`(?i)[\W\p{Greek}-]+`:                    0x97f532cc,
		`(?i)[^\x{250}-\x{3ff}[:^alpha:]]|[\x{10d50}-\x{10d65}\\pL]`: 0xa0d3ccd0,
		`(?i)ɤ|\x{390}|\Qﬅ\E|\x{a7dc}|[k]|\Q[\E`:                     0x7986fadf,
		`((?i)[ä]|(?-i:[ö]))|[ü]|(?i:[é])|(?P<name>[à])`:             0x092d0805,
		`[^\x00-\x{10ffff}]|[]\x{2ebf0}-\x{2ebf5}]`:                  0x000714b1,
	} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			found := regexp.MustCompile(Pattern(source)).FindAllStringSubmatchIndex(string(all), -1)

			if got := crc32.ChecksumIEEE(fmt.Append(nil, found)); got != want {
				t.Errorf("the matches have the checksum %#08x, want %#08x", got, want)
			}
		})
	}
}

func FuzzPattern(f *testing.F) {
	f.Add(`(?i)(\pL|[^ä\d])\Qɤ(\E\x{41}+`, "ÄKk1")
	f.Add(`[]\p{^Lu}-]{2}(?s-i:.)\x41\\p`, `]-xA\p`)
	f.Add(`[!-[:alpha:]]a{\Q1\E}`, "a]a{1}")

	f.Fuzz(func(t *testing.T, source, text string) {
		original, err := regexp.Compile(source)
		if err != nil || len(source) > 200 {
			return
		}

		rewritten := regexp.MustCompile(Pattern(source))
		got, want := rewritten.FindAllStringSubmatchIndex(text, -1), original.FindAllStringSubmatchIndex(text, -1)
		if !NeedsPattern(text) && fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s finds %v in %q, want %v", source, got, text, want)
		}
	})
}
