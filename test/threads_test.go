package test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/testkit/await"
)

// threadIDs returns the THREADIDs of a mailbox of ann.
func (n *node) threadIDs(mailbox string) (ids []string) {
	n.t.Helper()
	r := n.rawIMAP("ann")
	defer r.Close()
	r.command("EXAMINE %s", mailbox)
	reply := string(r.command("FETCH 1:* THREADID"))
	for _, m := range regexp.MustCompile(`THREADID \((\w+)\)`).FindAllStringSubmatch(reply, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

// appendReply appends message number i of a chain that has only In-Reply-To.
func (n *node) appendReply(mailbox string, i int) {
	n.t.Helper()
	r := n.rawIMAP("ann")
	defer r.Close()
	r.append(mailbox, fmt.Sprintf("Message-ID: <%d@x>\nIn-Reply-To: <%d@x>\n\ntext\n", i, i-1))
}

// TestThreadIDsLast: a chain has one THREADID on all nodes, in a restored account and in a restored
// server, where the next reply joins it.
func TestThreadIDsLast(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "ann")
	for i, n := range c.nodes {
		n.appendReply("INBOX", i+1)
	}
	c.settle()
	want := slices.Repeat(c.nodes[0].threadIDs("INBOX")[:1], 3)
	check := func(n *node, mailbox string, want []string) {
		t.Helper()
		if got := n.threadIDs(mailbox); !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", mailbox, got, want)
		}
	}
	for _, n := range c.nodes {
		check(n, "INBOX", want)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	c.nodes[0].command("", "backup", backup)
	c.nodes[0].command("", "restore", backup, "--account", "ann@"+domain, "--into", "Old")
	check(c.nodes[0], "Old/INBOX", want)
	c.agree()

	n := &node{t: t, data: filepath.Join(t.TempDir(), "restored"), listen: usualListeners(t)}
	n.command("", "restore", backup, "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.appendReply("Sent", 4)
	check(n, "INBOX", want)
	check(n, "Sent", want[:1])
	n.verify()
}

// TestOlderMailIsIndexed: a node indexes the mail of an earlier release by itself, and the
// THREADIDs stay.
func TestOlderMailIsIndexed(t *testing.T) {
	t.Parallel()
	n := &node{t: t, data: filepath.Join(t.TempDir(), "data"), listen: usualListeners(t)}
	unpack(t, fmt.Sprintf(storedState, 7), n.data)
	n.flags = []string{"--listen", n.listenFlag()}
	n.start()
	t.Cleanup(n.stop)
	before := n.threadIDs("INBOX")
	db, err := sqlite.OpenConn(filepath.Join(n.data, "state", "mail.db"), sqlite.OpenReadOnly)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	await.Success(t, "all mail is indexed", func() error {
		left, err := sqlitex.ResultInt(
			db.Prep("SELECT count(*) FROM mailbox_message WHERE thread IS NULL"))
		if err == nil && left > 0 {
			err = fmt.Errorf("%d messages are left", left)
		}
		return err
	})
	if after := n.threadIDs("INBOX"); len(before) != storedMails || !slices.Equal(after, before) {
		t.Errorf("THREADIDs were %v, and are %v", before, after)
	}
	n.verify()
}
