package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestBackupSaysWhichDatabaseItLacks(t *testing.T) {
	t.Parallel()
	n, place := harness.NewNode(t), t.TempDir()
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	n.Command("", "backup", place)
	n.Stop()
	files, _ := filepath.Glob(filepath.Join(n.Data, "state", "databases", "*.db"))
	if len(files) != 1 || os.Remove(files[0]) != nil {
		t.Fatalf("cannot remove %v", files)
	}
	n.Start()
	const says = "had no intact copy: shop"
	if _, err := n.Try("", "backup", place); !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("backup: %v", err)
	}
	_, err := n.Try("", "restore", place, "--database", "shop", "--as", "copy")
	if !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("restore of the database: %v", err)
	}
	out, err := n.Exec(t.Context(), "restore", place, "--data", t.TempDir()).CombinedOutput()
	if err != nil || !strings.Contains(string(out), says) {
		t.Errorf("restore: %v\n%s", err, out)
	}
	n.Command("", "backup", "prune", place, "--days", "1")
	var kept []struct{ Lacks []string }
	err = json.Unmarshal(n.Command("", "backup", "list", place), &kept)
	if err != nil || fmt.Sprint(kept) != "[{[]} {[shop]}]" {
		t.Errorf("kept: %v, %v", kept, err)
	}
	n.Command("", "backup", "schedule", t.TempDir())
	n.Wait("telling the doctor", func() bool {
		out, _ := n.Try("", "doctor", "--offline")
		return strings.Contains(string(out), says)
	})
}
