package pagepatch

import (
	"strconv"
	"strings"
)

const (
	// minFile is the size in bytes below which a file is always copied whole.
	minFile = 1 << 20
	// maxPatches limits a chain, and so the requests of a restore and the time for which deleted
	// rows stay in new backups.
	maxPatches = 100
)

// Name returns the name of a file's nth patch, or of the file itself if n is 0.
func Name(file string, n int) string {
	if n == 0 {
		return file
	}
	return file + "+" + strconv.Itoa(n)
}

// Split is the inverse of [Name].
func Split(name string) (file string, n int) {
	file, number, _ := strings.Cut(name, "+")
	n, _ = strconv.Atoi(number) // 0 if there is none
	return file, n
}

// Base describes the backup that new patches would follow.
type Base struct {
	// Mark identifies the backup's snapshot to the process that took it.
	Mark   string           `json:"mark"`
	Chains map[string]Chain `json:"chains"` // by file
}

// Chain counts the patches of one file.
type Chain struct {
	Patches int   `json:"patches"`
	Bytes   int64 `json:"bytes"`
}

// NewBase describes a backup, given the size of each of its parts.
func NewBase(mark string, sizes map[string]int64) *Base {
	b := &Base{Mark: mark, Chains: map[string]Chain{}}
	for name, size := range sizes {
		file, n := Split(name)
		if sizes[file] < minFile {
			continue
		}
		c := b.Chains[file]
		if n > 0 {
			c = Chain{c.Patches + 1, c.Bytes + size}
		}
		b.Chains[file] = c
	}
	return b
}

// Next returns the name under which the table's pages extend a file's chain. It returns false if
// the file should be copied whole, as when its patches would exceed half of its size.
func (b *Base) Next(file string, t Table) (name string, ok bool) {
	c, ok := b.Chains[file]
	bytes := c.Bytes + int64(len(t.Pages))*t.PageSize
	return Name(file, c.Patches+1), ok && c.Patches < maxPatches && bytes <= t.Length*t.PageSize/2
}
