package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/node/datadir"
	"trivet/test/internal/harness"
)

// TestCheckNamesWhatTheOwnerOfLastReleaseMustDo follows what the check advises a node of 0.6.0.
func TestCheckNamesWhatTheOwnerOfLastReleaseMustDo(t *testing.T) {
	t.Parallel()
	const ann, bob, oli = "ann@" + domain, "bob@" + domain, "oli@" + domain
	n := &harness.Node{T: t, Binary: earlierBinary(t, "d10c326"), Data: t.TempDir(), Listen: harness.UsualListeners(t)}
	n.SetUp()
	allowAnySMTPConnections(t, datadir.Dir(n.Data))
	n.Start()
	t.Cleanup(n.Stop)

	for _, address := range []string{ann, bob, oli} {
		n.Command(password, "account", "add", address, "--password-stdin")
	}
	n.Command("", "calendar", "add", oli, "Rota")
	n.Command("", "calendar", "share", oli, "Rota", ann, "write")
	leave := func() {
		n.Command("", "account", "offboard", oli, bob, "--no-access")
		n.Command("", "account", "remove", oli)
	}
	leave()

	advice := []string{"removed accounts .*: " + oli + ` \(until .*account disable.*--no-access`, "although smtp-connections is 0"}
	wantLines(t, compareAnswers(n).Changes, advice...)
	backups, identity := encryptedBackup(n)

	n.Command("", "account", "restore", oli)
	n.Command("", "account", "disable", oli)
	n.Stop()
	n.Binary = ""
	if _, err := n.Try("", "upgrade", "--check", harness.Binary); err == nil || !strings.Contains(err.Error(), "with the release in use") {
		t.Errorf("the check of a stopped node = %v, want the advice to start the old release", err)
	}
	wantLines(t, compareAnswers(n, "--backup", backups, "--identity", identity).Changes, advice...)

	n.Start()
	leave()
	if got := n.Plain("calendar", "list", ann); !strings.Contains(string(got), "Rota") {
		t.Errorf("ann has lost the team's calendar:\n%s", got)
	}
}

// encryptedBackup backs up n, and returns the directory and the file with the secret key.
func encryptedBackup(n *harness.Node) (backups, identity string) {
	backups, identity = n.T.TempDir(), filepath.Join(n.T.TempDir(), "identity")
	var key struct{ Recipient string }
	if err := json.Unmarshal(n.Command("", "backup", "key", identity), &key); err != nil {
		n.T.Fatal(err)
	}
	n.BackUp(backups, "--recipient", key.Recipient)
	return backups, identity
}

func allowAnySMTPConnections(t *testing.T, dir datadir.Dir) {
	settings, err := os.ReadFile(dir.SettingsFile())
	if err == nil {
		err = os.WriteFile(dir.SettingsFile(), append([]byte("smtp-connections = 0\n"), settings...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
