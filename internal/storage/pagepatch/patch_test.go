package pagepatch

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func section(data []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
}

// FuzzPatch checks that a patch is either refused, or reads the same applied and overlaid.
func FuzzPatch(f *testing.F) {
	f.Add(append(Table{4, 5, []uint32{2, 5}}.Encode(), "BBBBEEEE"...))
	f.Add(append(Table{4, 1, []uint32{1}}.Encode(), "AAAA"...))
	f.Add(append(Table{4, 3, []uint32{2, 1}}.Encode(), "BBBBAAAA"...))
	f.Fuzz(func(t *testing.T, patch []byte) {
		const base = "aaaabbbbcccc"
		overlaid, err := Overlay(section([]byte(base)), section(patch), 4)
		if err != nil || overlaid.Size() > 1000 {
			return
		}
		file, err := os.Create(filepath.Join(t.TempDir(), "file"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		file.WriteString(base)
		if err := Apply(file, section(patch), int64(len(patch)), 4); err != nil {
			t.Fatal(err)
		}
		applied, _ := os.ReadFile(file.Name())
		if got, err := io.ReadAll(overlaid); err != nil || !bytes.Equal(got, applied) {
			t.Errorf("overlaid %q (%v), applied %q", got, err, applied)
		}
	})
}

func TestChainEnds(t *testing.T) {
	sizes := map[string]int64{"small": minFile - 1, "fine": minFile, "fine+1": 4096,
		"heavy": minFile, "heavy+1": minFile / 2, "long": minFile}
	for n := range maxPatches {
		sizes[Name("long", n+1)] = 1
	}
	base := NewBase("", sizes)
	for _, file := range []string{"small", "fine", "heavy", "long", "new"} {
		name, ok := base.Next(file, Table{4096, minFile / 4096, []uint32{1}})
		if ok != (file == "fine") || ok && name != "fine+2" {
			t.Errorf("%s: %q, %v", file, name, ok)
		}
	}
}
