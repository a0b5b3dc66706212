package raft

import (
	"context"
	"errors"
	"math"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRetain(t *testing.T) {
	for name, roomy := range map[string]bool{"with disk space": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			var first atomic.Uint64
			cfg := testConfig(t)
			cfg.SegmentBytes = 8 << 10
			cfg.LogBytes = 1
			cfg.SnapshotBytes = 1 << 20
			cfg.Retain = first.Load

			if !roomy {
				cfg.SnapshotBytes = 1 << 60 // no disk lasts until the next snapshot
			}

			mustBootstrap(t, cfg)
			n := mustOpen(t, cfg, newLedger(t, filepath.Join(t.TempDir(), "state")))
			waitReady(t, n)
			wanted := mustPropose(t, n, "wanted").Index
			first.Store(wanted)

			for range 50 {
				mustPropose(t, n, strings.Repeat("x", 500))
			}

			if err := n.Snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}

			data, _, err := n.Command(wanted)
			if (string(data) == "wanted") != roomy || errors.Is(err, ErrTruncated) == roomy {
				t.Fatalf("after a snapshot: %q, %v", data, err)
			}

			if !roomy {
				return
			}

			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if _, err := n.Discard(ended, wanted); err == nil || !strings.Contains(err.Error(), "backed up") {
				t.Errorf("discarding retained entries: %v", err)
			}

			first.Store(math.MaxUint64)
			if gone, err := n.Discard(t.Context(), wanted); !gone || err != nil {
				t.Errorf("discarding released entries: %v, %v", gone, err)
			}
		})
	}
}
