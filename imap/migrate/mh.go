package migrate

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// maxIndexFile limits the size of a folder's flag file, in bytes.
const maxIndexFile = 16 << 20

// sequences are the named sets of messages of an MH folder, as ascending ranges of their numbers.
type sequences map[string][][2]int

// mhNumber returns a file name as an MH message number, or 0.
func mhNumber(name string) int {
	n, _ := strconv.Atoi(name)
	return n
}

// readSequences reads a directory's .mh_sequences, or returns nil if there is none.
func readSequences(dir string) sequences {
	text, err := readFile(filepath.Join(dir, ".mh_sequences"), maxIndexFile)
	if err != nil {
		return nil
	}
	all, name := sequences{}, ""
	for word := range strings.FieldsSeq(string(text)) {
		if next, ok := strings.CutSuffix(word, ":"); ok {
			name = next
			continue
		}
		first, last, _ := strings.Cut(word, "-")
		all[name] = append(all[name], [2]int{mhNumber(first), mhNumber(cmp.Or(last, first))})
	}
	return all
}

func (s sequences) has(name string, n int) bool {
	at, _ := slices.BinarySearchFunc(s[name], n, func(r [2]int, n int) int {
		return cmp.Compare(r[1], n)
	})
	return at < len(s[name]) && s[name][at][0] <= n
}

func (s sequences) flags(n int) (flags []string) {
	if s != nil && !s.has("unseen", n) {
		flags = append(flags, `\Seen`)
	}
	if s.has("flagged", n) {
		flags = append(flags, `\Flagged`)
	}
	if s.has("replied", n) {
		flags = append(flags, `\Answered`)
	}
	return flags
}

// others returns the names of the sequences that stand for no flag.
func (s sequences) others() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool {
		return slices.Contains([]string{"", "cur", "unseen", "flagged", "replied"}, name)
	})
}
