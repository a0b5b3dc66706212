package contacts

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/tools/txtar"
)

func read(file string) (cards string, err error) {
	err = Read(strings.NewReader(file), "", func(c Card) error {
		cards += fmt.Sprint(c.Name, c.Addresses)
		if c.Problem != "" {
			cards += fmt.Sprintf("%s in %d ", c.Problem, c.Line)
		}
		return nil
	})
	return cards, err
}

func programs(t testing.TB) []txtar.File {
	archive, err := txtar.ParseFile("testdata/programs.txtar")
	if err != nil {
		t.Fatal(err)
	}
	return archive.Files
}

func TestFilesOfPrograms(t *testing.T) {
	const want = "Jürgen Größer[j@example.org g@example.org]Smith, John; Jr.[s@example.org]"
	for _, f := range programs(t) {
		file := string(f.Data)
		utf16, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(file)
		for i, variant := range []string{file, "\ufeff" + file, utf16,
			strings.TrimSpace(file),
			strings.ReplaceAll(file, "\n", "\r\n"), strings.ReplaceAll(file, "\n", "\r"),
			strings.ReplaceAll(file, "=\n", "= \n"), "My contacts\n\n" + file + "\n\n"} {
			if got, err := read(variant); got != want || err != nil {
				t.Errorf("%s, variant %d: %s, %v", f.Name, i, got, err)
			}
		}
	}
}

func TestOneOddCardCostsOne(t *testing.T) {
	const begin, good = "BEGIN:VCARD\nFN:A\n", "BEGIN:VCARD\nEMAIL:b@x.example\nEND:VCARD\n"
	for _, c := range [][2]string{
		{begin + "EMAIL:a@x.exam\n" + good, "A[]damaged in 1 "},
		{"\n" + begin + "EMAIL:at home\nEND:VCARD\n" + good, "A[]bad-address in 2 "},
		{begin + "PHOTO:" + strings.Repeat("x", 2*maxCard) + "\nEND:VCARD\n" + good,
			"A[]no-address in 1 "},
		{"name,email\n\"A \"x,a@x.example\n,b@x.example\n", "[]damaged in 2 "},
	} {
		if got, err := read(c[0]); got != c[1]+"[b@x.example]" || err != nil {
			t.Errorf("%.50q: %s, %v", c[0], got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, file := range programs(f) {
		f.Add(string(file.Data))
	}
	f.Fuzz(func(t *testing.T, file string) {
		if got, _ := read(file); !utf8.ValidString(got) {
			t.Errorf("%q is not UTF-8", got)
		}
	})
}
