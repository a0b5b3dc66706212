package test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupSaysWhichDatabaseItLacks(t *testing.T) {
	t.Parallel()
	n, place := newNode(t), t.TempDir()
	n.command("", "database", "create", "shop")
	n.command("", "backup", place)
	n.stop()
	files, _ := filepath.Glob(filepath.Join(n.data, "state", "databases", "*.db"))
	if len(files) != 1 || os.Remove(files[0]) != nil {
		t.Fatalf("cannot remove %v", files)
	}
	n.start()
	const says = "had no intact copy: shop"
	if _, err := n.try("", "backup", place); !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("backup: %v", err)
	}
	_, err := n.try("", "restore", place, "--database", "shop", "--as", "copy")
	if !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("restore of the database: %v", err)
	}
	out, err := n.exec(t.Context(), "restore", place, "--data", t.TempDir()).CombinedOutput()
	if err != nil || !strings.Contains(string(out), says) {
		t.Errorf("restore: %v\n%s", err, out)
	}
	n.command("", "backup", "prune", place, "--days", "1")
	var kept []struct{ Lacks []string }
	err = json.Unmarshal(n.command("", "backup", "list", place), &kept)
	if err != nil || fmt.Sprint(kept) != "[{[]} {[shop]}]" {
		t.Errorf("kept: %v, %v", kept, err)
	}
	n.command("", "backup", "schedule", t.TempDir())
	n.wait("telling the doctor", func() bool {
		out, _ := n.try("", "doctor", "--offline")
		return strings.Contains(string(out), says)
	})
}
