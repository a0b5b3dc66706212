package test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// jsonField returns a text of the JSON object that a command printed.
func jsonField(t *testing.T, out []byte, name string) string {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal(out, &fields); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	text, _ := fields[name].(string)
	return text
}

// TestJobsSpareTheReserve has a disk with less room above its reserve than the state takes. Small
// parts of a backup are restored; all that is larger is refused or stopped, and mail is accepted
// throughout.
func TestJobsSpareTheReserve(t *testing.T) {
	t.Parallel()
	disk, backups := smallDisk(t, "200m"), t.TempDir()
	n := setUp(t, filepath.Join(disk, "data"))
	n.flags = []string{"--disk-reserve", "16MiB", "--log-keep", "1MiB", "--log-snapshot", "1MiB",
		"--pack-size", "4MiB", "--housekeeping", "100ms"}
	n.start()
	t.Cleanup(n.stop)
	for _, a := range []string{"ann", "bob"} {
		n.command(password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	for name, bytes := range map[string]string{"small": "100", "large": "5000000"} {
		n.command("", "database", "create", name)
		n.command("", "sql", "-d", name, "-c",
			"CREATE TABLE t (a); INSERT INTO t VALUES (randomblob("+bytes+"))")
	}
	few := mailsTo("bob", 4, 200_000)
	sendAll(t, n.at("smtp"), 2, few[:2])
	sendAll(t, n.at("smtp"), 2, mailsTo("ann", 40, 1_000_000))
	sendAll(t, n.at("smtp"), 2, few[2:])
	n.backUp(backups)
	leave(t, disk, (16+16+10)<<20) // the reserve, its margin, and some room

	var restored struct{ Messages int }
	out := n.command("", "restore", backups, "--account", "bob@"+domain)
	if err := json.Unmarshal(out, &restored); err != nil || restored.Messages != len(few) {
		t.Errorf("restored: %s, %v", out, err)
	}
	n.command("", "restore", backups, "--database", "small", "--as", "again")

	output := filepath.Join(disk, "output")
	for _, args := range [][]string{
		{"restore", backups, "--account", "ann@" + domain},
		{"restore", backups, "--database", "large", "--as", "larger"},
		{"backup", output},
		{"upgrade", "--check", n.program()},
		{"upgrade", "--check", n.program(), "--backup", backups},
		{"export", "mbox", output, "--account", "ann@" + domain},
		{"account", "export", "ann@" + domain, output},
	} {
		_, err := n.try("", args...)
		if err == nil || !strings.Contains(err.Error(), "32 MiB stay free for incoming mail") {
			t.Errorf("%s: %v", args, err)
		}
		if takesNothing(t, n) {
			t.Fatalf("after %s no mail is accepted", args)
		}
		if err := os.RemoveAll(output); err != nil {
			t.Fatal(err)
		}
	}
}
