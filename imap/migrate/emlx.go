package migrate

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"trivet/format/mailfile"
)

// joinDetached completes Apple Mail's Messages/7.partial.emlx with Attachments/7/PART/FILE, and
// counts the files that are not there. Other messages stay as they are.
func joinDetached(path string, text []byte, largest int64) (_ []byte, missing int, _ error) {
	id, partial := strings.CutSuffix(filepath.Base(path), ".partial.emlx")
	if !partial || mhNumber(id) <= 0 || filepath.Base(filepath.Dir(path)) != "Messages" {
		return text, 0, nil
	}
	size := int64(len(text))
	return mailfile.Join(text, func(part string) ([]byte, error) {
		dir := filepath.Join(path, "..", "..", "Attachments", id, part)
		entries, _ := os.ReadDir(dir) // Apple Mail may never have downloaded it
		for _, e := range entries {
			ofFinder := e.Name() == ".DS_Store" || strings.HasPrefix(e.Name(), "._")
			if e.Type().IsRegular() && !ofFinder {
				file, err := readFile(filepath.Join(dir, e.Name()), largest+1)
				size += int64(len(file)) * 78 / 57 // size after encoding as lines of base64
				return file, cmp.Or(err, checkSize(size, largest))
			}
		}
		return nil, nil
	})
}

// holdsDetached reports whether a folder is that of Apple Mail's attachments, and so no mailbox.
func holdsDetached(dir string) bool {
	if filepath.Base(dir) != "Attachments" {
		return false
	}
	entries, _ := os.ReadDir(filepath.Join(dir, "..", "Messages"))
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return filepath.Ext(e.Name()) == ".emlx"
	})
}
