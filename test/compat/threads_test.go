package compat

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// TestOlderMailIsIndexed: a node indexes the mail of an earlier release by itself, and the
// THREADIDs stay.
func TestOlderMailIsIndexed(t *testing.T) {
	t.Parallel()
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	unpack(t, fmt.Sprintf(storedState, 7), n.Data)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)
	before := n.ThreadIDs("INBOX")
	db, err := sqlite.OpenConn(filepath.Join(n.Data, "state", "mail.db"), sqlite.OpenReadOnly)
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
	if after := n.ThreadIDs("INBOX"); len(before) != storedMails || !slices.Equal(after, before) {
		t.Errorf("THREADIDs were %v, and are %v", before, after)
	}
	n.Verify()
}
