package raft

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"
)

// tenEntries returns a stopped log with one batch for each entry, and where each batch begins.
func tenEntries(t testing.TB) (dir, segment string, offsets map[int]int64) {
	cfg := testConfig(t)
	log := openTestLog(t, cfg)
	offsets = map[int]int64{}
	for i := range 10 {
		mustStore(t, log, entriesOf(uint64(i+1), uint64(i+1), 1, 100))
		segment, offsets[i+2] = tailFile(t, log)
	}

	if err := errors.Join(log.close(), os.Truncate(segment, 4096)); err != nil {
		t.Fatal(err)
	}
	return cfg.Dir, segment, offsets
}

func ledgerAt(t *testing.T, applied uint64) *ledger {
	l := newLedger(t, "")
	if _, err := l.Apply([]Entry{{Index: applied, Term: 1}}); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestSalvage(t *testing.T) {
	const header, index, data = 0, 8, 40 // offsets in a frame
	for name, c := range map[string]struct {
		applied uint64
		entry   int
		offset  int64
		want    Salvaged
	}{
		"the state has all":       {10, 5, data, Salvaged{Through: 10, Last: 10}},
		"and a header is damaged": {10, 5, header, Salvaged{Through: 10, Last: 10}},
		"before the state's end":  {6, 5, data, Salvaged{Through: 10, Last: 10}},
		"an index that overflows": {6, 5, index, Salvaged{Through: 10, Last: 10}},
		"after the state's end":   {2, 5, data, Salvaged{Through: 4, Last: 10}},
		"frames after a lost one": {6, 5, header, Salvaged{Through: 6, Last: 10}},
		"the last entry":          {2, 10, data, Salvaged{Through: 9, Last: 10, OpenEnd: true}},
		"the last header":         {2, 10, header, Salvaged{Through: 9, Last: 9, OpenEnd: true}},
		"the state is further on": {12, 5, data, Salvaged{Through: 12, Last: 12, OpenEnd: true}},
	} {
		dir, segment, offsets := tenEntries(t)
		overwrite(t, segment, offsets[c.entry]+c.offset, bytes.Repeat([]byte{0xff}, 12))
		state := ledgerAt(t, c.applied)
		got, err := Salvage(Config{Dir: dir}, state, 0)
		if err != nil || got != c.want || state.Applied() != c.want.Through {
			t.Errorf("%s: %+v, %v; the state has entry %d", name, got, err, state.Applied())
		}
	}
}

func TestSalvageSkipsWhatTheMainFileHas(t *testing.T) {
	dir, segment, offsets := tenEntries(t)
	overwrite(t, segment, offsets[5]+40, []byte("####"))
	got, err := Salvage(Config{Dir: dir}, ledgerAt(t, 2), 5)
	if err != nil || got != (Salvaged{Through: 10, Skipped: 1, Last: 10}) {
		t.Errorf("got %+v, %v, want entries through 10, one skipped", got, err)
	}
}

func TestSalvageIgnoresReplacedEntries(t *testing.T) {
	cfg := testConfig(t)
	log := openTestLog(t, cfg)
	mustStore(t, log, entriesOf(1, 9, 1, 0))

	if err := log.DeleteRange(3, 9); err != nil {
		t.Fatal(err)
	}

	mustStore(t, log, entriesOf(3, 4, 2, 0))
	state := newLedger(t, "")
	got, err := Salvage(cfg, state, 0)
	if err != nil || got != (Salvaged{Through: 4, Last: 4}) || fmt.Sprint(state.data()) != "[1/1/ 1/2/ 2/3/ 2/4/]" {
		t.Errorf("%+v, %v; the state has %q", got, err, state.data())
	}
}

func TestSalvageNeedsAState(t *testing.T) {
	if _, err := Salvage(Config{Dir: t.TempDir()}, newLedger(t, ""), 0); !errors.Is(err, ErrMismatch) {
		t.Errorf("without log and state: %v, want %v", err, ErrMismatch)
	}
}

func FuzzSalvageScanner(f *testing.F) {
	_, segment, _ := tenEntries(f)
	seed, err := os.ReadFile(segment)
	if err != nil {
		f.Fatal(err)
	}

	f.Add(seed[segmentHeaderBytes:])
	f.Fuzz(func(t *testing.T, data []byte) {
		s := salvageScanner{rest: data}
		for want := uint64(1); s.next(); want++ {
			if s.intact && !s.derailed && s.entry.Index != want {
				t.Fatalf("entry %d would be applied as %d", s.entry.Index, want)
			}
		}
	})
}
