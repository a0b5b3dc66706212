package main

import (
	"fmt"
	"slices"
	"testing"
)

func TestOnlyUnchangedMappingsAreDropped(t *testing.T) {
	smaps := ""
	for i, m := range []struct {
		mode, file      string
		anonymous, swap int
	}{
		{"r-xp", "/opt/my trivet", 0, 0},
		{"r--p", "/opt/my trivet", 0, 0},
		{"r--p", "/opt/my trivet", 4, 0},
		{"r--p", "/opt/my trivet", 0, 4},
		{"rw-p", "/opt/my trivet", 0, 0},
		{"r--p", "/opt/other", 0, 0},
		{"r--p", "", 0, 0},
	} {
		smaps += fmt.Sprintf("%x000-%x000 %s 00000000 fe:00 7    %s\n", 9+i, 10+i, m.mode, m.file)
		smaps += fmt.Sprintf("Rss: 4 kB\nAnonymous: %d kB\nSwap: %d kB\nVmFlags: rd\n", m.anonymous, m.swap)
	}
	want := []mapping{{0x9000, 0xa000}, {0xa000, 0xb000}}
	if got := unchangedMappings(smaps, "/opt/my trivet"); !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	if got := unchangedMappings(smaps, ""); got != nil {
		t.Errorf("without a name for the program: %x", got)
	}
}
