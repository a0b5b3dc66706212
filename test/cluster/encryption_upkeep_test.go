package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func newEncryptedMember(t *testing.T) harness.Office {
	t.Parallel()
	options := harness.ClusterOptions{Encrypted: func(int) bool { return true }}
	return harness.Office{Node: harness.StartCluster(t, 1, options).Nodes[0]}
}

func TestPlainNodeJoinsAnEncryptedCluster(t *testing.T) {
	n := newEncryptedMember(t)
	other := newMember(t)
	n.Has(string(n.Plain("cluster", "invite")), "--encryption-key-file")
	join := "cluster join " + n.Value(n.Run("cluster invite"), "token") + " --listen " + other.ListenFlag()

	n.Run("encryption require --nodes")
	other.Refuses(join+" --plain", "requires encrypted nodes")

	n.Run("encryption require --nodes=false")
	other.Refuses(join, "this node is not")
	other.Run(join + " --plain")
	other.Run("encryption enable --encryption-key-file " + harness.NewKeyFile(t))
	other.Start()
	other.Has(doctor(other), "!not encrypted")
}

func TestRunningNodeTriesItsKeys(t *testing.T) {
	n := newEncryptedMember(t)
	n.Must(os.Remove(n.KeyFile))
	n.Refuses("doctor --offline", "the next start would fail")

	key := harness.NewKeyFile(t)
	outsideOnly := fmt.Sprintf("test $PPID != %d && cat %s", n.Process.Process.Pid, key)
	_, err := n.Try("", "encryption", "rotate", "--new-key-command", outsideOnly)
	n.Has(fmt.Sprint(err), "cannot use the new key")

	n.Run("encryption rotate --new-key-file " + key)
	n.Run("doctor --offline", "it fits")

	keyring := filepath.Join(n.Data, "encryption.json")
	text, err := os.ReadFile(keyring)
	n.Must(err)
	n.Must(os.WriteFile(keyring, bytes.Replace(text, []byte(`"data_key": "`), []byte(`"data_key": "AAAA`), 1), 0o600))
	n.Has(doctor(n), "encryption.json is damaged", "!is not the master key")

	n.Command("", "encryption", "rotate", "--new-key-command", "cat "+key)
	n.Stop()
	n.Start()
	n.Must(os.Remove(key))
	n.Refuses("doctor --offline", "the next start would fail")
}

func TestPlainBackupsAreNamedUntilRemoved(t *testing.T) {
	n := newEncryptedMember(t)
	to, identity := t.TempDir(), filepath.Join(t.TempDir(), "identity")
	n.Run("backup schedule " + to + " --continuous --plain")
	n.ShippedSecond()
	n.Refuses("backup remove "+to+" --plain", "nothing is removed")
	n.Refuses("encryption require --backups", "would stop")

	recipient := n.Value(n.Run("backup key "+identity), "recipient")
	n.Run("backup schedule --recipient " + recipient)
	n.Wait("naming the plain copies", func() bool { return strings.Contains(doctor(n), "still has log segments") })
	n.Run("encryption require --backups")
	n.Refuses("backup "+t.TempDir()+" --plain", "requires encrypted backups")

	n.ShippedSecond()
	n.BackUp(to, "--recipient", recipient)
	n.Run("backup remove " + to + " --plain")
	n.Has(doctor(n), "!not encrypted")
	n.Stop()

	for _, path := range filesIn(filepath.Join(to, "log"), 0) {
		if data, _ := os.ReadFile(path); !bytes.HasPrefix(data, []byte("age-")) {
			t.Errorf("%s is still plain", path)
		}
	}
	restoredFrom(t, to+" --plain --identity "+identity)
}
