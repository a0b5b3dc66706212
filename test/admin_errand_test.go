package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/await"
)

// until gets a page until it says something that is done meanwhile.
func (v *caller) until(path, says string) (text string) {
	v.t.Helper()
	await.Success(v.t, path, func() error {
		_, text, _ = v.ask(path)
		return contains(text, says)
	})
	return text
}

// What is stored is checked and compared in the browser, a certificate looked at, and a message asked who sent it.
func TestPagesCheckWhatCommandsCheck(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{flags: []string{"--resolver", "off"}}, "ann")
	sendAll(t, c.nodes[0].at("smtp"), 1, mailsTo("ann", 3, 1000))
	c.settle()
	v := c.nodes[1].caller(t).enter("admin", password)
	if _, text, _ := v.ask("/admin/cluster", "do", "verify", "compare", "1"); !strings.Contains(text, "The check has begun") {
		t.Fatalf("no check begins:\n%s", text)
	}
	if text := v.until("/admin/cluster", "All is well"); !strings.Contains(text, "3 messages were read") || strings.Count(text, ">the same<") != 3 {
		t.Errorf("the check found:\n%s", text)
	}
	if _, text, _ := v.ask("/admin/certificates?name=mail." + domain); !strings.Contains(text, "-----BEGIN CERTIFICATE-----") || strings.Contains(text, "PRIVATE KEY") {
		t.Errorf("a certificate:\n%s", text)
	}
	_, text, _ := v.ask("/admin/spam/learning", "do", "message-check", "text", "From: bob@example.net\r\nSubject: hello\r\n\r\nwords\r\n", "ip", "192.0.2.1", "from", "bob@example.net")
	if !strings.Contains(text, "not signed") || !strings.Contains(text, "DMARC") || !strings.Contains(text, "Spam with a probability") {
		t.Errorf("a message:\n%s", text)
	}
	if _, text, _ := v.ask("/admin/spam/learning", "do", "spf-check", "ip", "192.0.2.1", "from", "bob@example.net"); !strings.Contains(text, "temperror") {
		t.Errorf("SPF without DNS:\n%s", text)
	}
}

// A mailbox and a database come back from an encrypted backup, by a key that is nowhere afterwards.
func TestPagesBringBackWhatWasLost(t *testing.T) {
	t.Parallel()
	n := newNode(t, "ann")
	n.command("", "database", "create", "shop", "--owner", "admin@"+domain)
	n.mustSQL("CREATE TABLE sold (n INTEGER PRIMARY KEY)")
	n.mustSQL("INSERT INTO sold VALUES (1), (2)")
	n.command("", "database", "create", "full", "--owner", "admin@"+domain)
	n.command("", "sql", "-d", "full", "-c", "CREATE TABLE t (x); INSERT INTO t VALUES (zeroblob(100000))")
	n.command("", "database", "quota", "full", "--size", "20000")
	sendAll(t, n.at("smtp"), 1, mailsTo("ann", 3, 1000))
	key := filepath.Join(t.TempDir(), "key.txt")
	var made struct{ Recipient string }
	if err := json.Unmarshal(n.command("", "backup", "key", key), &made); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(key)
	if err != nil {
		t.Fatal(err)
	}
	secret := strings.TrimSpace(string(text[bytes.Index(text, []byte("AGE-SECRET-KEY-")):]))
	n.command("", "backup", "schedule", filepath.Join(t.TempDir(), "kept"), "--recipient", made.Recipient)
	v := n.caller(t).enter("admin", password)
	v.until("/admin/backups", "Restore a mailbox")
	n.command("", "database", "drop", "shop", "--yes")

	bring := func(says string, pairs ...string) {
		t.Helper()
		_, text, _ := v.ask("/admin/backups", append(pairs, "do", "backup-restore")...)
		if !strings.Contains(text, says) || strings.Contains(text, secret) {
			t.Fatalf("no %q, or the key, in\n%s", says, text)
		}
	}
	bring("give its secret key", "name", "ann@"+domain)
	bring("AGE-SECRET-KEY-1", "name", "ann@"+domain, "identity", strings.Replace(secret, "1", "1Q", 1))
	bring("not found", "name", "nobody@"+domain, "identity", secret)
	bring("The restore has started", "name", "ann@"+domain, "identity", secret, "into", "Back")
	v.until("/admin/backups", "3 messages restored")
	bring("The restore has started", "what", "missing", "name", "ann@"+domain, "identity", secret)
	v.until("/admin/backups", "0 messages restored")
	bring("The restore has started", "name", "ann@"+domain, "identity", secret, "folder", "Nowhere")
	v.until("/admin/backups", "Nowhere")
	bring("The restore has started", "what", "site", "name", "club", "identity", secret)
	v.until("/admin/backups", "find site club in the backup")
	bring("The restore has started", "what", "database", "name", "shop", "identity", secret)
	v.until("/admin/backups", "2 rows restored")
	bring("The restore has started", "what", "database", "name", "full", "into", "again", "identity", secret)
	v.until("/admin/backups", "would exceed its quota")
	if list := string(n.command("", "database", "list")); strings.Contains(list, `"again"`) {
		t.Errorf("half a database stays: %s", list)
	}
	if rows := n.mustSQL("SELECT count(*) FROM sold"); fmt.Sprint(rows) != "[[2]]" {
		t.Errorf("the database has %v", rows)
	}
	if count := string(n.command("", "sql", "-d", "mail", "--json", "-c", "SELECT count(*) AS n FROM message WHERE mailbox = 'Back/INBOX'")); !strings.Contains(count, "3") {
		t.Errorf("Back/INBOX has %s", count)
	}
	n.wait("in the audit log", func() bool {
		return strings.Count(string(n.command("", "sql", "-d", "mail", "-c", "SELECT operation FROM audit")), "backup.restore") >= 2
	})
	n.stop()
	if bytes.Contains(n.log.Bytes(), []byte(secret)) {
		t.Error("the key is in the log")
	}
	err = filepath.WalkDir(n.data, func(path string, d fs.DirEntry, err error) error {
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
