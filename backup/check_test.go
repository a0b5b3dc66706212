package backup

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
)

func (w *world) path(name string) string { return w.store.(folder).path(name) }

func (w *world) flip(name string) {
	data := must[[]byte](w.T)(os.ReadFile(w.path(name)))
	data[len(data)/2] ^= 1
	must[any](w.T)(nil, os.WriteFile(w.path(name), data, 0o600))
}

func (w *world) lastBlob(b Backup) string {
	blobs := must[*index](w.T)(readIndex(w.Context(), w.store, b)).Blobs
	return blobs[len(blobs)-1].Sum.object()
}

func (w *world) verify(share Share) Checked {
	return must[Checked](w.T)(w.repository().Verify(w.Context(), share, func(_, _ int64) {}))
}

func TestNextBackupReplacesDamage(t *testing.T) {
	identity, _, _ := NewIdentity()
	for _, keys := range []Keys{{}, must[Keys](t)(ParsePair(identity))} {
		w, s := newWorld(t), state{"a": random(1, 50_000)}
		w.keys = keys
		w.flip(w.lastBlob(w.backUp(s)))
		running := must[*Writer](t)(w.repository().Begin(t.Context(), Plan{Lineage: "a"}))
		must[any](t)(nil, running.Reuse("a"))
		if found := w.verify(Share{}); found.Unrestorable == "" {
			t.Errorf("%+v", found)
		}
		if _, err := running.Finish(Backup{}, nil); err == nil {
			t.Error("a running backup has kept the damaged blob")
		}
		w.restores(w.backUp(s), s)
		if found := w.verify(Share{}); found.Unrestorable != "" {
			t.Errorf("after the repair: %+v", found)
		}
	}
}

func TestSharesAreBoundedAndCoverEverything(t *testing.T) {
	w := newWorld(t)
	var last Backup
	for i := range uint64(12) {
		last = w.backUp(state{"a": random(i, 1000)})
	}
	w.flip(w.lastBlob(last))
	var found Checked
	for day := range 4 {
		found = w.verify(Share{Parts: 4, After: found.Cursor})
		if found.Objects != 3 || (found.Cursor == "") != (day == 3) {
			t.Errorf("day %d: %+v", day, found)
		}
	}
	if !slices.Equal(found.Damaged, []string{last.ID}) {
		t.Errorf("after a whole pass: %+v", found)
	}
}

func TestDamagedSegmentEndsTheRange(t *testing.T) {
	w := newLogWorld(t)
	w.base(10)
	w.ship(9, 12)
	w.flip(w.ship(12, 14).name())
	found := w.verify(Share{})
	if ranges := must[[]Range](t)(w.repository().Ranges(t.Context())); found.Unrestorable == "" || ranges[0].Last != 12 {
		t.Errorf("%+v, %+v", found, ranges)
	}
}

func TestForgedBackupIsRefused(t *testing.T) {
	own, other := ed25519.NewKeyFromSeed(random(1, 32)), ed25519.NewKeyFromSeed(random(2, 32))
	rewrite := func(change func(*Backup)) func(*world, Backup) {
		return func(w *world, b Backup) {
			change(&b)
			must[any](w.T)(nil, w.store.Put(w.Context(), backupPrefix+b.ID, must[[]byte](w.T)(json.Marshal(b))))
		}
	}
	for name, forge := range map[string]func(*world, Backup){
		"changed":     rewrite(func(b *Backup) { b.Applied++ }),
		"stripped":    rewrite(func(b *Backup) { b.Signer, b.Signature = "", nil }),
		"signed anew": rewrite(func(b *Backup) { _ = b.sign(other) }),
		"added":       func(w *world, _ Backup) { w.add(Plan{Lineage: "a", Signer: other}, Backup{}) },
		"unsigned":    func(w *world, _ Backup) { w.add(Plan{Lineage: "a"}, Backup{}) },
	} {
		w := newWorld(t)
		b := w.add(Plan{Lineage: "a", Signer: own}, Backup{Node: "<n1>"})
		opens := func(signer string) error {
			r := w.repository().WithSigner(signer)
			_, err := r.Browse(t.Context(), must[Backup](t)(r.Find(t.Context(), "")))
			return err
		}
		if opens("") != nil || opens(b.Signer) != nil || !errors.Is(opens(signerOf(other)), errForged) {
			t.Errorf("the genuine backup: %v", opens(b.Signer))
		}
		forge(w, b)
		if err := opens(""); !errors.Is(err, errForged) || w.verify(Share{}).Unrestorable == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzManifest(f *testing.F) {
	signed := Backup{ID: "a", Index: sum{1}}
	_ = signed.sign(ed25519.NewKeyFromSeed(random(1, 32)))
	text, _ := json.Marshal(signed)
	f.Add(text)
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := decodeBackup(backupPrefix+"a", data)
		again, _ := json.Marshal(b)
		if err == nil && b.altered == nil && b.Signer == signed.Signer && !bytes.Equal(again, text) {
			t.Errorf("accepted %s", data)
		}
	})
}
