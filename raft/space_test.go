package raft

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"
	"time"
)

// Proposals that free space may use three quarters of the reserve.
func TestFreeingUsesTheReserve(t *testing.T) {
	dir := t.TempDir()
	free, err := (&reserve{dir: dir}).available(time.Now())
	if err != nil {
		t.Fatal(err)
	}

	for times, accepted := range map[uint64]bool{2: true, 2 * freeingShare: false} {
		cfg := testConfig(t)
		mustBootstrap(t, cfg)
		cfg.MinFreeBytes = times * free
		cfg.FreesRoom = func(proposal []byte) bool { return bytes.HasPrefix(proposal, []byte("delete")) }
		n := mustOpen(t, cfg, newLedger(t, filepath.Join(t.TempDir(), "state")))
		waitReady(t, n)

		if err := n.Room(); !errors.Is(err, ErrDiskFull) {
			t.Errorf("reserve %d times the free space: room for more: %v, want %v", times, err, ErrDiskFull)
		}
		if _, err := n.Propose(testContext(t), []byte("keep")); !errors.Is(err, ErrDiskFull) {
			t.Errorf("reserve %d times the free space: keep: %v, want %v", times, err, ErrDiskFull)
		}
		if _, err := n.Propose(testContext(t), []byte("delete")); accepted != (err == nil) || !accepted && !errors.Is(err, ErrDiskFull) {
			t.Errorf("reserve %d times the free space: delete: %v", times, err)
		}

		mustClose(t, n)
	}
}
