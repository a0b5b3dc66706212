package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// read returns the text of a file that cannot seek, or its error.
func read(file, charset string) string {
	r, err := NewReader(iotest.HalfReader(strings.NewReader(file)), charset)
	if err != nil {
		return err.Error()
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func TestCharsets(t *testing.T) {
	const advice = "; name the file's charset, as in --charset windows-1252 (Western Europe), windows-1250 (Central Europe) or windows-1251 (Cyrillic)"
	for _, c := range []struct{ file, charset, want string }{
		{"", "", ""},
		{"Łódź\r\n", "", "Łódź\r\n"},
		{"Łódź\n", "windows-1250", "Łódź\n"},
		{"\ufeff\ufeffŁ", "windows-1250", "Ł"},
		{"\xff\xfeA\x01\r\x00a\x00", "windows-1250", "Ł\na"},
		{"\xfe\xff\x01A", "", "Ł"},
		{"a\x00b\x00", "utf-16le", "ab"},
		{"ab", "utf-16le", "ab"},
		{"a\x00b\x00", "", ErrBinary.Error()},
		{"\x89PNG\r\n\x00", "", ErrBinary.Error()},
		{"\x89PNG\r\n\x00", "windows-1252", ErrBinary.Error()},
		{"a\n\xa3\xf3d\x9f\x1b\nb\n", "", `line 2 is not UTF-8 ("\xa3\xf3d\x9f\x1b")` + advice},
		{"a\rb\rc\xa3\r", "utf-8", `line 3 is not UTF-8 ("c\xa3")` + advice},
		{"PASSWORD 'x\xa3'", "", "line 1 is not UTF-8" + advice},
		{"\xa3\xf3d\x9f", "windows-1250", "Łódź"},
		{"SP\xd3\xa3KA\n\xa3\xf3d\x9f", "windows-1250", "SPÓŁKA\nŁódź"}, // line 1 is UTF-8 by chance
		{"\xc5\xae,\xc4\xd0", "gbk", "女,男"},
		{"\x9aum", "ibm850", "Üum"},
		{"\ufeffa\xa3", "windows-1250", `line 1 is not UTF-8 ("a\xa3"); save the file as UTF-8`},
		{"a\r\nK\xf6ln,Müller", "windows-1252", `the file mixes charsets: line 2 has UTF-8, but line 2 is not UTF-8 ` +
			`("K\xf6ln,Müller"); correct one of them, and save the file as UTF-8`},
		{"K\xf6", "shift_jis", `line 1 is neither UTF-8 nor shift_jis ("K\xf6"); name another charset with --charset`},
		{"a", "mine", `unknown charset "mine": give a name like windows-1250`},
	} {
		if got := read(c.file, c.charset); got != c.want {
			t.Errorf("%q as %q: got %q, want %q", c.file, c.charset, got, c.want)
		}
	}
}

func TestLateInvalidByte(t *testing.T) {
	const lines = 1 << 20
	t.Setenv("TMPDIR", t.TempDir())
	head := "SP\xd3\xa3KA\n" + strings.Repeat("0123456789\n", lines)

	if got, want := read(head+"\xa3", ""), fmt.Sprintf("line %d is", lines+2); !strings.HasPrefix(got, want) {
		t.Errorf("got %.80q, want %q", got, want)
	}
	if got := read(head+"\xa3", "windows-1250"); !strings.HasPrefix(got, "SPÓŁKA") || !strings.HasSuffix(got, "\nŁ") {
		t.Errorf("got %.80q, want all in Windows-1250", got)
	}
	if long := strings.Repeat("€", HeadSize); read(long, "windows-1250") != long {
		t.Error("a long line in UTF-8 was changed")
	}
}

func TestSecretIsNotQuoted(t *testing.T) {
	const want = "line 2 is not UTF-8; save the file as UTF-8"
	if _, err := DecodeSecret([]byte("a\nkey = \xa3")); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// FuzzConvert checks that UTF-8 stays, and that any other file is converted whole or refused.
func FuzzConvert(f *testing.F) {
	for _, seed := range []string{"a\r\nŁ", "a\n\xa3", "ü\n\xfc", "\xff\xfea\x00", "\ufeff\xa3"} {
		f.Add([]byte(seed), uint16(0))
		f.Add([]byte(seed), uint16(HeadSize-3))
	}
	f.Fuzz(func(t *testing.T, tail []byte, padding uint16) {
		file := append(bytes.Repeat([]byte("x"), int(padding)), tail...)
		plain, plainErr := Convert(file, "")
		named, namedErr := Convert(file, "windows-1250")
		converted, _ := charmap.Windows1250.NewDecoder().Bytes(file)
		_, marked := peekMark(bytes.NewReader(file))

		switch ambiguous, _ := errors.AsType[*Error](plainErr); {
		case !utf8.Valid(plain) || !utf8.Valid(named):
			t.Errorf("the text is not UTF-8: %q, %q", plain, named)
		case marked != "" || bytes.IndexByte(file, 0) >= 0:
		case utf8.Valid(file):
			if !bytes.Equal(plain, file) || !bytes.Equal(named, file) {
				t.Errorf("UTF-8 was changed: %v, %v", plainErr, namedErr)
			}
		case ambiguous == nil:
			t.Errorf("got %v, want the ambiguous line", plainErr)
		case namedErr == nil && !bytes.Equal(named, converted):
			t.Errorf("got %q, want %q", named, converted)
		}
	})
}
