package decoded

import (
	"io"
	"strings"
	"testing"

	"trivet/storage/message"
)

// counting counts the bytes that are read of a message.
type counting struct {
	*strings.Reader
	bytes int
}

func (c *counting) ReadAt(p []byte, offset int64) (int, error) {
	n, err := c.Reader.ReadAt(p, offset)
	c.bytes += n
	return n, err
}

func TestOnlySmallPartsAreShared(t *testing.T) {
	const header = "Content-Type: text/plain; charset=iso-8859-1\r\n\r\n"
	for _, c := range []struct {
		name, body, want string
		shared           bool
	}{
		{"small", "caf\xe9", "café", true},
		{"largest", strings.Repeat("a", MaxPart), strings.Repeat("a", MaxPart), true},
		{"too large", strings.Repeat("a", MaxPart+1), strings.Repeat("a", MaxPart+1), false},
		{"too large once decoded", strings.Repeat("\xe9", MaxPart), strings.Repeat("é", MaxPart), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, err := message.ScanParts(strings.NewReader(header + c.body))
			if err != nil {
				t.Fatal(err)
			}
			raw := &counting{Reader: strings.NewReader(header + c.body)}
			cache := NewCache()
			read := func() {
				t.Helper()
				if got, err := io.ReadAll(cache.Open(raw, m.Root, m.Size)); err != nil || string(got) != c.want {
					t.Errorf("read %d bytes, want %d: %v", len(got), len(c.want), err)
				}
			}
			read()
			read()
			cache.KeepReadable(m.Root, "text")
			_, known := cache.Readable(m.Root)
			if once := raw.bytes == len(c.body); once != c.shared || known != c.shared {
				t.Errorf("read %d bytes for a body of %d; readable text kept: %v", raw.bytes, len(c.body), known)
			}
			cache.Release()
			read()
		})
	}
}
