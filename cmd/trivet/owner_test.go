package main

import (
	"os"
	"path/filepath"
	"testing"

	"trivet/internal/storage/owner"
	"trivet/internal/testkit/need"
	"trivet/node/datadir"
)

func TestEmptyDirGoesToTheService(t *testing.T) {
	need.Root(t)
	base := t.TempDir()
	for _, dir := range []string{"volume/lost+found", "used/state"} {
		if err := os.MkdirAll(filepath.Join(base, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for name, want := range map[string]string{"wiped": "nobody", "volume": "nobody", "used": "root"} {
		dir := filepath.Join(base, name)
		if err := chownEmptyDir(datadir.Dir(dir), "nobody"); err != nil {
			t.Fatal(err)
		}
		if got, err := owner.Of(dir); err != nil || got.String() != want {
			t.Errorf("%s belongs to %v, want %s (%v)", name, got, want, err)
		}
	}
}
