package engine_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestDamagedStateIsRestored damages a closed state in several ways: the node then refuses
// all work until it has restored another node's state.
func TestDamagedStateIsRestored(t *testing.T) {
	ctx := context.Background()
	f := manyPacks(t)
	want := f.Sound()
	garbage := bytes.Repeat([]byte("no database "), 2000)

	for name, harm := range map[string]func(state string) error{
		"mail.db is garbage": func(state string) error {
			return os.WriteFile(filepath.Join(state, "mail.db"), garbage, 0o600)
		},
		"open pack is garbage": func(state string) error {
			packs, err := filepath.Glob(filepath.Join(state, "packs", "*.db"))
			if err == nil {
				err = os.WriteFile(packs[len(packs)-1], garbage, 0o600)
			}
			return err
		},
		"a pack is gone": func(state string) error {
			return os.Remove(filepath.Join(state, "packs", "2.db"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := storagetest.OpenFixture(t, storagetest.EmptyState(t))
			transferState(g, f, nil)
			g.Must(g.Store.Close())
			g.Must(harm(filepath.Join(g.Dir, "state")))

			if s, err := storage.Open(storage.Config{Dir: g.Dir}); err == nil {
				s.Close()
				t.Fatal("a single node opened the damaged state, want an error")
			}

			h := storagetest.OpenFixture(t, g.Dir, func(c *storage.Config) { c.Rebuilds = true })
			defer h.Store.Close()

			if h.Damaged() == nil {
				t.Fatal("the damage was not noticed")
			}
			if _, err := h.Accounts(ctx); engine.KindOf(err) != engine.KindUnavailable {
				t.Errorf("a read says %v, want kind %v", err, engine.KindUnavailable)
			}
			if err := h.Housekeep(ctx); err == nil {
				t.Error("Housekeep succeeded on a damaged state")
			}
			if _, err := h.Machine().Apply(f.Log.Entries[:1]); err == nil {
				t.Error("a command was applied")
			}

			if _, err := h.Machine().Persist(ctx); err == nil {
				t.Error("Persist succeeded on a damaged state")
			}
			if _, err := h.Machine().Stream(ctx); err == nil {
				t.Error("Stream succeeded on a damaged state")
			}
			if err := h.Machine().Provide(ctx, engine.AskPacks, io.Discard); err == nil {
				t.Error("Provide succeeded on a damaged state")
			}

			transferState(h, f, nil)
			if got := h.Sound(); h.Damaged() != nil ||
				got.Tables["message"] != want.Tables["message"] {
				t.Errorf("after the restore, Damaged = %v, want no damage, and the other node's messages", h.Damaged())
			}
			if _, err := os.Stat(filepath.Join(h.Dir, engine.DamagedState)); err != nil {
				t.Error("the damaged files are not kept", err)
			}
		})
	}
}

// TestDamageIsNoticedByReading has a sealed pack go bad under a running node.
func TestDamageIsNoticedByReading(t *testing.T) {
	ctx := context.Background()
	f := manyPacks(t)
	for _, alone := range []bool{true, false} {
		g := storagetest.OpenFixture(t, storagetest.EmptyState(t))
		transferState(g, f, nil)
		g.Must(g.Store.Close())
		g.Must(os.WriteFile(filepath.Join(g.Dir, "state", "packs", "2.db"),
			bytes.Repeat([]byte("no database "), 2000), 0o600))
		g = storagetest.OpenFixture(t, g.Dir)
		g.SetRebuilds(!alone)

		v, err := g.Verify(ctx, nil)
		if alone && (err != nil || len(v.Problems) == 0 || g.Damaged() != nil) {
			t.Errorf("alone: %v, %v, %v, want problems, no error, and a state that stays in use", v.Problems, err, g.Damaged())
		}
		if _, err := g.Accounts(ctx); alone != (err == nil) {
			t.Errorf("alone %v: Accounts = %v, want success only on a single node", alone, err)
		}
		if !alone && g.Damaged() == nil {
			t.Error("the damage was not noticed")
		}

		g.Store.Close()
	}
}
