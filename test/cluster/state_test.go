package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/textproto"
	"os"
	"path/filepath"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestReplayOfTheWholeLog throws the state away and has the log make it again.
func TestReplayOfTheWholeLog(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob")
	var mails []harness.Mail
	for i := range 60 {
		mails = append(mails, harness.NewMail(uint64(i), 500+i*i*200, []string{"ann", "bob"}[i%2]+"@"+domain))
	}
	harness.SendAll(t, n.At("smtp"), 8, mails)
	n.Command("", "alias", "add", "all@"+domain, "ann@"+domain, "bob@"+domain)
	n.Command("", "account", "quota", "bob@"+domain, "--size", "1G")
	changeMailboxes(n, "ann")
	n.Stop()
	want := n.Verify()
	if err := os.RemoveAll(filepath.Join(n.Data, "state")); err != nil {
		t.Fatal(err)
	}
	got := n.Verify() // replays it; a node that is started writes down what it is, and so changes the state
	if got.Checksum != want.Checksum || got.Messages != want.Messages {
		t.Errorf("replayed to %d messages, there were %d", got.Messages, want.Messages)
		for table, sum := range want.Tables {
			if got.Tables[table] != sum {
				t.Errorf("replayed to another table %s", table)
			}
		}
	}
	n.Start()
	n.CheckInbox("bob", mails)
}

// changeMailboxes exercises IMAP writes, so that the log has all kinds of commands.
func changeMailboxes(n *harness.Node, account string) {
	n.T.Helper()
	out, err := need.Command(n.T, "python3", "-c", `
import imaplib, sys
host, port, user, password = sys.argv[1:]
c = imaplib.IMAP4(host, int(port))
c.login(user, password)
def ok(r):
    assert r[0] == 'OK', r
    return r[1]
ok(c.create('Work/2026'))
ok(c.select('INBOX'))
ok(c.store('1:4', '+FLAGS', r'(\Seen \Flagged $Forwarded)'))
ok(c.copy('1:3', 'Work/2026'))
ok(c.uid('MOVE', '5:6', 'Archive'))
ok(c.store('1:2', '+FLAGS', r'(\Deleted)'))
ok(c.expunge())
ok(c.append('Drafts', r'(\Draft)', None, b'Subject: draft\r\n\r\nlater'))
ok(c.rename('Work', 'Done'))
c.logout()
`, "127.0.0.1", harness.Port(n.Listen["imap"]), account+"@"+domain, password).CombinedOutput()
	if err != nil {
		n.T.Fatalf("imaplib: %v\n%s", err, out)
	}
}

// TestFullDisk fills the disk, with and without mail coming in meanwhile, and
// makes room again.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	for _, reserve := range []string{"8M", "0"} {
		t.Run("reserve "+reserve, func(t *testing.T) {
			disk := harness.SmallDisk(t, "400m")
			n := harness.SetUp(t, filepath.Join(disk, "data"))
			n.Flags = []string{"--disk-reserve", reserve}
			n.Start()
			t.Cleanup(n.Stop)
			n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")

			var before, during, after []harness.Mail
			for i := range 30 {
				before = append(before, harness.NewMail(uint64(i), 20_000, "ann@"+domain))
				during = append(during, harness.NewMail(uint64(1000+i), 150_000, "ann@"+domain))
				after = append(after, harness.NewMail(uint64(2000+i), 20_000, "ann@"+domain))
			}
			harness.SendAll(t, n.At("smtp"), 4, before)
			n.Stop() // or it may cut its WAL files when the disk is full, and have room again
			n.Start()
			ballast := harness.FillDisk(t, disk, 0)
			refuses(n, during[0])
			n.CheckInbox("ann", before) // readable all the while

			sent := make(chan struct{})
			go func() { // senders that come back until there is room
				defer close(sent)
				harness.SendAll(t, n.At("smtp"), 4, during)
			}()
			for range 20 {
				refuses(n, during[0])
			}
			if n.Gone() {
				t.Fatalf("the node died of a full disk\n%s", n.Tail())
			}
			os.Remove(ballast)
			<-sent
			harness.SendAll(t, n.At("smtp"), 4, after)

			// The disk fills while mail comes in: the last octets go to whoever is first.
			var late []harness.Mail
			for i := range 400 {
				late = append(late, harness.NewMail(uint64(3000+i), 100_000, "ann@"+domain))
			}
			sent = make(chan struct{})
			go func() {
				defer close(sent)
				harness.SendAll(t, n.At("smtp"), 4, late)
			}()
			for range 5 {
				time.Sleep(100 * time.Millisecond)
				ballast = harness.FillDisk(t, disk, 1<<20)
				time.Sleep(300 * time.Millisecond)
				os.Remove(ballast)
			}
			<-sent
			if n.Gone() {
				t.Fatalf("the node died of a full disk\n%s", n.Tail())
			}
			n.CheckInbox("ann", append(append(append(before, during...), after...), late...))
			n.Verify()
			n.Stop()
			n.Start()
			n.Verify()
		})
	}
}

// refuses waits until the node answers a message with 452, the reply that tells
// a sender to come back when there is room.
func refuses(n *harness.Node, m harness.Mail) {
	n.T.Helper()
	await.Success(n.T, "452 from a full disk", func() error {
		c, err := harness.DialSMTP(n.At("smtp"))
		if err != nil {
			return err
		}
		defer c.Close()
		if err = c.Send(m); err == nil {
			n.T.Fatal("a full disk took a message")
		}
		if reply, ok := errors.AsType[*textproto.Error](err); ok && reply.Code == 452 {
			return nil
		}
		return err
	})
}

// damage changes one octet of every body where it lies, while the node is stopped.
func damage(n *harness.Node) {
	n.T.Helper()
	packs, err := filepath.Glob(filepath.Join(n.Data, "state", "packs", "*.db"))
	if err != nil || len(packs) == 0 {
		n.T.Fatal("no packs", err)
	}
	out, err := need.Command(n.T, "python3", "-c", `
import sqlite3, sys
c = sqlite3.connect(sys.argv[1])
for i, d in c.execute("SELECT id, data FROM chunk").fetchall():
    b = bytearray(d); b[len(b)//2] ^= 1
    c.execute("UPDATE chunk SET data=? WHERE id=?", (bytes(b), i))
c.commit()
`, packs[0]).CombinedOutput()
	if err != nil {
		n.T.Fatalf("python3: %v %s", err, out)
	}
}

func TestVerifyFindsDamage(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{harness.NewMail(1, 50_000, "ann@"+domain)})
	n.Stop()
	damage(n)
	got, err := n.Try("", "verify")
	var v harness.Verification
	if jerr := json.Unmarshal(got, &v); err == nil || jerr != nil || v.OK || len(v.Problems) != 1 {
		t.Fatalf("verify of a damaged body: %v, %s", err, fmt.Sprint(v))
	}
}
