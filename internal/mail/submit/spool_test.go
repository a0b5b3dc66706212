package submit

import (
	"io"
	"strings"
	"testing"
)

func TestSpool(t *testing.T) {
	for _, size := range []int{0, 1, spoolMemory - 1, spoolMemory, spoolMemory + 1, 3 * spoolMemory} {
		text := strings.Repeat("0123456789abcde\n", size/16+1)[:size]
		s := New(Config{SpoolDir: t.TempDir()}).newSpool()
		for rest := text; len(rest) > 0; {
			n := min(len(rest), 10_000)
			if _, err := io.WriteString(s, rest[:n]); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}

		for _, offset := range []int{0, size / 2, size} {
			got, err := io.ReadAll(s.readerFrom(int64(offset)))
			if err != nil || string(got) != text[offset:] {
				t.Errorf("%d bytes from %d: %d bytes, %v", size, offset, len(got), err)
			}
		}

		if got, err := s.prefix(int64(size)); err != nil || string(got) != text {
			t.Errorf("%d bytes: %d, %v, want the written text", size, len(got), err)
		}
		s.close()
	}
}
