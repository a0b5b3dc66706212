package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// What is stored is checked and compared in the browser, a certificate looked at, and a message asked who sent it.
func TestPagesCheckWhatCommandsCheck(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--resolver", "off"}}, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 1, harness.MailsTo("ann", 3, 1000))
	c.Settle()
	v := c.Nodes[1].Caller(t).Enter("admin", password)
	if _, text, _ := v.Ask("/admin/cluster", "do", "verify", "compare", "1"); !strings.Contains(text, "The check has begun") {
		t.Fatalf("no check begins:\n%s", text)
	}
	if text := v.Until("/admin/cluster", "All is well"); !strings.Contains(text, "3 messages were read") || strings.Count(text, ">the same<") != 3 {
		t.Errorf("the check found:\n%s", text)
	}
	if _, text, _ := v.Ask("/admin/certificates?name=mail." + domain); !strings.Contains(text, "-----BEGIN CERTIFICATE-----") || strings.Contains(text, "PRIVATE KEY") {
		t.Errorf("a certificate:\n%s", text)
	}
	_, text, _ := v.Ask("/admin/spam/learning", "do", "message-check", "text", "From: bob@example.net\r\nSubject: hello\r\n\r\nwords\r\n", "ip", "192.0.2.1", "from", "bob@example.net")
	if !strings.Contains(text, "not signed") || !strings.Contains(text, "DMARC") || !strings.Contains(text, "Spam with a probability") {
		t.Errorf("a message:\n%s", text)
	}
	if _, text, _ := v.Ask("/admin/spam/learning", "do", "spf-check", "ip", "192.0.2.1", "from", "bob@example.net"); !strings.Contains(text, "temperror") {
		t.Errorf("SPF without DNS:\n%s", text)
	}
}

// A mailbox and a database come back from an encrypted backup, by a key that is nowhere afterwards.
func TestPagesBringBackWhatWasLost(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	n.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "admin@"+domain)
	n.MustSQL("CREATE TABLE sold (n INTEGER PRIMARY KEY)")
	n.MustSQL("INSERT INTO sold VALUES (1), (2)")
	n.Command("", "database", "add", "full", "--dialect", "auto", "--owner", "admin@"+domain)
	n.Command("", "sql", "-d", "full", "-c", "CREATE TABLE t (x); INSERT INTO t VALUES (zeroblob(100000))")
	n.Command("", "database", "quota", "full", "--size", "20000")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 3, 1000))
	key := filepath.Join(t.TempDir(), "key.txt")
	var made struct{ Recipient string }
	if err := json.Unmarshal(n.Command("", "backup", "key", key), &made); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(key)
	if err != nil {
		t.Fatal(err)
	}
	secret := strings.TrimSpace(string(text[bytes.Index(text, []byte("AGE-SECRET-KEY-")):]))
	n.Command("", "backup", "schedule", filepath.Join(t.TempDir(), "kept"), "--recipient", made.Recipient)
	v := n.Caller(t).Enter("admin", password)
	v.Until("/admin/backups", "Restore a mailbox")
	n.Command("", "database", "drop", "shop", "--yes")

	bring := func(says string, pairs ...string) {
		t.Helper()
		_, text, _ := v.Ask("/admin/backups", append(pairs, "do", "backup-restore")...)
		if !strings.Contains(text, says) || strings.Contains(text, secret) {
			t.Fatalf("no %q, or the key, in\n%s", says, text)
		}
	}
	bring("give its secret key", "name", "ann@"+domain)
	bring("AGE-SECRET-KEY-1", "name", "ann@"+domain, "identity", strings.Replace(secret, "1", "1Q", 1))
	bring("There is no such account", "name", "ann@"+domain, "to", "nobody@"+domain, "identity", secret)
	bring("The restore has started", "name", "ann@"+domain, "identity", secret, "into", "Back")
	v.Until("/admin/backups", "3 messages restored")
	bring("The restore has started", "what", "missing", "name", "ann@"+domain, "identity", secret)
	v.Until("/admin/backups", "0 messages restored")
	bring("The restore has started", "name", "ann@"+domain, "identity", secret, "folder", "Nowhere")
	v.Until("/admin/backups", "Nowhere")
	bring("The restore has started", "what", "site", "name", "club", "identity", secret)
	v.Until("/admin/backups", "site club in the backup")
	bring("The restore has started", "what", "database", "name", "shop", "identity", secret)
	v.Until("/admin/backups", "2 rows restored")
	bring("The restore has started", "what", "database", "name", "full", "into", "again", "identity", secret)
	v.Until("/admin/backups", "would exceed its quota")
	if list := string(n.Command("", "database", "list")); strings.Contains(list, `"again"`) {
		t.Errorf("half a database stays: %s", list)
	}
	if rows := n.MustSQL("SELECT count(*) FROM sold"); fmt.Sprint(rows) != "[[2]]" {
		t.Errorf("the database has %v", rows)
	}
	if count := string(n.Command("", "sql", "-d", "mail", "--json", "-c", "SELECT count(*) AS n FROM message WHERE mailbox = 'Back/INBOX'")); !strings.Contains(count, "3") {
		t.Errorf("Back/INBOX has %s", count)
	}
	n.Wait("in the audit log", func() bool {
		return strings.Count(string(n.Command("", "sql", "-d", "mail", "-c", "SELECT operation FROM audit")), "backup.restore") >= 2
	})
	n.Stop()
	if bytes.Contains(n.Log.Bytes(), []byte(secret)) {
		t.Error("the key is in the log")
	}
	err = filepath.WalkDir(n.Data, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte(secret)) {
			t.Errorf("the key is in %s", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
