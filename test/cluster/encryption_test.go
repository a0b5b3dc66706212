package cluster

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// The nodes are converted one at a time while mail arrives, and a new one joins with a key.
func TestClusterConvertsNodeByNode(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{
		Flags:     []string{"--log-keep", "64KiB", "--log-snapshot", "64KiB", "--pack-size", "256KiB"},
		Encrypted: func(i int) bool { return i == 3 },
	}, "ann")
	mails := harness.MailsTo("ann", 60, 20<<10)
	first := harness.Office{Node: c.Nodes[0]}
	first.Has(doctor(first), "!encryption at rest")
	for i, node := range c.Nodes {
		n := harness.Office{Node: node}
		n.Refuses("encryption enable --encryption-key-file "+harness.NewKeyFile(t), "stop it first")
		n.Stop()
		harness.SendAll(t, c.Nodes[(i+1)%3].At("smtp"), 2, mails[20*i:][:20])
		n.Run("encryption enable --encryption-key-file "+harness.NewKeyFile(t), `"state":"on"`)
		n.Start()
		c.Settle()
		if i == 0 {
			first.Has(doctor(first), "not encrypted: ", "trivet encryption enable")
		}
	}
	joined := c.Add() // gets the state as a snapshot
	c.Settle()
	first.Has(doctor(first), `"encrypted: `, "!not encrypted")
	first.Stop()
	first.Run("encryption disable", `"state":"off"`)
	first.Start()
	c.Settle()
	c.Agree()
	first.CheckInbox("ann", mails)
	joined.CheckInbox("ann", mails)
	noFileHas(t, joined.Data, mails[0].Token)
}

func noFileHas(t *testing.T, dir, text string) {
	t.Helper()
	filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return nil // the node has deleted it since
		}
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(text)) {
			t.Errorf("%s has %q", path, text)
		}
		return nil
	})
}

func newEncryptedNode(t *testing.T) harness.Office {
	c := harness.StartCluster(t, 1, harness.ClusterOptions{Encrypted: func(int) bool { return true }}, "ann")
	n := harness.Office{Node: c.Nodes[0]}
	n.Mail(harness.Stranger, "the-subject", "ann@"+domain)
	n.Run("database add shop --dialect sqlite")
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (v); INSERT INTO t VALUES ('the-row')")
	return n
}

func TestBackupsOfEncryptedNode(t *testing.T) {
	t.Parallel()
	n, dir := newEncryptedNode(t), t.TempDir()
	plain, sealed, identity := dir+"/plain", dir+"/sealed", dir+"/identity"
	n.Refuses("backup "+plain, "this node is encrypted")
	n.Refuses("backup schedule "+plain, "this node is encrypted")
	n.Refuses("upgrade --check "+n.Program(), "--identity")
	n.Run("backup " + sealed + " --recipient " + n.Value(n.Run("backup key "+identity), "recipient"))
	n.Has(doctor(n), "!backups that are not encrypted")
	n.Run("upgrade --check "+n.Program()+" --identity "+identity, `"databases":1`)
	n.Run("backup schedule " + plain + " --plain --continuous")
	n.Run("backup schedule --every 12h")
	n.Until("backup status", `"placed":{"where":"`+plain)
	n.Has(doctor(n), "backups that are not encrypted: "+plain, "!make no backups")

	n.Must(os.Remove(n.KeyFile))
	n.Run("backup restore-test " + sealed + " --identity " + identity)
	n.Run("restore " + sealed + " --identity " + identity + " --database shop --as again")
	n.Run("restore "+sealed+" --identity "+identity+" --account ann@"+domain, "Restored")
	n.Has(string(n.Command("", "sql", "-d", "again", "-c", "SELECT v FROM t")), "the-row")
	n.Stop()
	for _, flags := range []string{" --plain", " --encryption-key-file " + harness.NewKeyFile(t)} {
		restored := harness.Office{Node: &harness.Node{T: t, Data: t.TempDir(), Listen: n.Listen}}
		restored.Run("restore " + sealed + " --identity " + identity + flags)
		restored.Start()
		restored.Has(restored.SQL("ann@"+domain, "SELECT subject FROM message"), "the-subject")
		restored.Stop()
		if flags != " --plain" {
			noFileHas(t, restored.Data, "the-row")
		}
	}
}

func TestConversionDoesNotStopBackups(t *testing.T) {
	t.Parallel()
	n, dir := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	enable := "encryption enable --encryption-key-file " + harness.NewKeyFile(t)
	n.Run("backup schedule " + dir)
	n.Stop()
	n.Refuses(enable, "are not encrypted, and would stop")
	n.Run("encryption status", `"off"`)

	n.Start()
	n.Run("backup schedule --plain")
	n.Stop()
	n.Run(enable)
	n.Start()
	n.Has(doctor(n), "!make no backups")
}

// The plain node's schedule has not been told to write plain backups of the encrypted one.
func TestMixedClusterNamesPlainSchedule(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.ClusterOptions{Encrypted: func(i int) bool { return i == 1 }})
	n, dir := harness.Office{Node: c.Nodes[1]}, t.TempDir()
	harness.Office{Node: c.Nodes[0]}.Run("backup schedule " + dir)
	n.Wait("the finding", func() bool { return strings.Contains(doctor(n), "encrypted nodes make no backups to "+dir) })
}

// A conversion that has done the files but not the log keeps the node from starting.
func TestUnfinishedConversion(t *testing.T) {
	t.Parallel()
	n := newEncryptedNode(t)
	n.Kill()
	obstacle := filepath.Join(n.Data, "raft/copy.moving")
	n.Must(os.WriteFile(obstacle, nil, 0o600))
	n.Refuses("encryption disable", "until this command is repeated")
	n.Must(os.Remove(obstacle))
	n.Run("encryption status", "decrypting")
	n.Refuses("serve", "has not finished")
	n.Run("encryption enable")
	n.Start()
	n.Has(n.SQL("ann@"+domain, "SELECT subject FROM message"), "the-subject")
	noFileHas(t, n.Data, "the-row")
}

func TestDamagedLogIsNotConverted(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.NewNode(t)}
	n.Mail(harness.Stranger, "the-subject", "admin@"+domain)
	n.Mail(harness.Stranger, "another", "admin@"+domain)
	n.Stop()
	segments, _ := filepath.Glob(n.Data + "/raft/*.wal")
	content, err := os.ReadFile(segments[0])
	n.Must(err)
	n.Must(os.WriteFile(segments[0], bytes.ReplaceAll(content, []byte("the-subject"), []byte("the-sudject")), 0o600))
	enable := "encryption enable --encryption-key-file " + harness.NewKeyFile(t)
	n.Refuses(enable, "nothing was converted")
	n.Run("cluster recover --damaged-log")
	n.Must(os.Mkdir(n.Data+"/upgrade-1", 0o700))
	n.Run(enable, "upgrade-1")
	n.Start()
	n.Has(doctor(n), n.Data+"/upgrade-1")
}

func TestEncryptedNodeSalvagesItsLog(t *testing.T) {
	t.Parallel()
	n := newEncryptedNode(t)
	n.Kill()
	n.Must(os.Remove(filepath.Join(n.Data, "raft/wal-meta.db")))
	if out := n.Run("cluster recover --damaged-log"); strings.Contains(out, "raft.damaged") {
		t.Errorf("not all entries were readable: %s", out)
	}
	n.Start()
	n.Has(n.SQL("ann@"+domain, "SELECT subject FROM message"), "the-subject")
}
