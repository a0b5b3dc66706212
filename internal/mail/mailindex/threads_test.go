package mailindex_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/mail/mailindex"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

// groups names each distinct id by a letter: "aab" is two threads.
func groups(ids []string) (letters string) {
	var seen []string
	for _, id := range ids {
		if !slices.Contains(seen, id) {
			seen = append(seen, id)
		}
		letters += string(rune('a' + slices.Index(seen, id)))
	}
	return letters
}

func TestMessagesJoinThreads(t *testing.T) {
	a, b, c, d := mail("a", "", ""), mail("b", "a", ""), mail("c", "b", ""), mail("d", "c", "")
	for name, test := range map[string]struct {
		messages [][]byte
		want     string
	}{
		"parents first":       {[][]byte{a, b, c, d}, "aaaa"},
		"children first":      {[][]byte{d, c, b, a}, "aaaa"},
		"from the middle":     {[][]byte{b, c, a, d}, "aaaa"},
		"a gap is not closed": {[][]byte{a, c, b, d}, "abbb"},
		"absent parent":       {[][]byte{b, mail("e", "a", "")}, "aa"},
		"references bridge":   {[][]byte{a, mail("c", "b", "a b"), d, b}, "aaaa"},
		"references cut":      {[][]byte{a, b, c, mail("e", "", "z c")}, "aaaa"},
		"no ids":              {[][]byte{mail("", "", ""), []byte("Subject: s\r\n\r\n")}, "ab"},
		"reply without an id": {[][]byte{a, b, mail("", "b", "")}, "aaa"},
		"answers itself":      {[][]byte{mail("a", "a", "a"), b}, "aa"},
		"a loop":              {[][]byte{mail("a", "b", ""), b}, "aa"},
		"bytes not UTF-8": {[][]byte{mail("\xe4", "", ""), mail("b", "", "\xe4"),
			mail("c", "\xe4", "")}, "aaa"},
		"same subject only": {[][]byte{a, mail("e", "", "")}, "ab"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, storage.Level)
			var first []string
			for _, raw := range test.messages {
				first = append(first, f.add("INBOX", raw).ID)
			}
			for _, raw := range slices.Backward(test.messages) {
				f.add("Archive", raw)
			}
			copies := f.threadIDs("Archive")
			slices.Reverse(copies)
			if got := groups(first); got != test.want {
				t.Errorf("threads %s, want %s", got, test.want)
			}
			if now := f.threadIDs("INBOX"); !slices.Equal(now, first) || !slices.Equal(copies, first) {
				t.Errorf("ids were %v, are %v, and %v in the copies", first, now, copies)
			}
			f.Sound()
		})
	}
}

func TestThreadsAreOfOneAccount(t *testing.T) {
	f := newFixture(t, storage.Level)
	bob := f.AddAccount("bob@example.org")
	f.MustDeliver(mail("b", "a", ""), f.ann)
	f.MustDeliver(mail("c", "b", ""), f.ann, bob)
	ann := f.AllItems(f.Inbox(f.ann), mailbox.FieldThreadID)[1].Thread
	bobs := f.AllItems(f.Inbox(bob), mailbox.FieldThreadID)[0].Thread
	if ann.Root != "<a@x>" || ann.ID != mailindex.ThreadID("<a@x>") || bobs.Root != "<b@x>" {
		t.Errorf("ann has %+v, bob %+v", ann, bobs)
	}
	stolen := mailindex.Scope{Account: f.ann.ID, Mailboxes: []int64{f.Inbox(bob).ID}}
	page, err := f.MailIndex.Conversations(t.Context(), stolen, mailindex.Window{Limit: 9})
	if err != nil || page.Total != 0 || len(page.Items) != 0 {
		t.Errorf("a mailbox of another account is listed: %+v, %v", page, err)
	}
}

// releasedID is the THREADID of the releases before level 8.
func releasedID(root string) string { return fmt.Sprintf("T%.12x", sha256.Sum256([]byte(root))) }

func TestOlderMailKeepsItsThreads(t *testing.T) {
	for _, level := range []int{1, 7} { // level 1 did not store References
		f := newFixture(t, level)
		for _, raw := range [][]byte{mail("a", "", ""), mail("b", "a", ""), mail("c", "b", ""),
			mail("d", "b", "a b"), mail("\xe4", "", ""), mail("", "", "")} {
			f.add("INBOX", raw)
		}
		last := f.AllItems(f.box("INBOX"), 0)[5].MessageID
		a, b := releasedID("<a@x>"), releasedID("<b@x>")
		want := []string{a, a, b, a, releasedID("<\xe4@x>"), "TE" + strconv.FormatInt(last, 36)}
		check := func(when string) {
			t.Helper()
			page, err := f.MailIndex.Conversations(t.Context(), f.scope("INBOX"),
				mailindex.Window{Limit: 9})
			if got := f.threadIDs("INBOX"); err != nil || page.Total != 4 ||
				page.Items[2].ID != a || !slices.Equal(got, want) {
				t.Errorf("from level %d, %s: %v, %+v, %v; want %v", level, when, got, page, err, want)
			}
			f.Sound()
		}
		check("before the raise")
		f.Must(f.RaiseLevel(t.Context(), storage.Level))
		check("before indexing")
		f.Must(f.MailIndex.IndexBacklog(t.Context()))
		check("after indexing")
		if got := f.add("Sent", mail("e", "d", "")); got.ID != a || got.Root != "<a@x>" {
			t.Errorf("a reply to older mail is in %+v", got)
		}
		if got := f.add("Sent", mail("c", "b", "")); got.ID != b {
			t.Errorf("another copy of older mail is in %+v", got)
		}
	}
}

func TestIndexingTakesSmallSteps(t *testing.T) {
	f := newFixture(t, 7)
	f.add("INBOX", mail("a", "", ""))
	for range 9 {
		f.Must(storagetest.ErrorOf(f.Copy(t.Context(), f.box("INBOX").ID, everything,
			f.box("INBOX").ID)))
	}
	f.Must(f.RaiseLevel(t.Context(), storage.Level))
	f.Must(storagetest.ErrorOf(f.Recover(t.Context(), 1))) // renumbers all messages
	before := len(f.Log.Entries)
	f.Must(f.MailIndex.IndexBacklog(t.Context()))
	steps := len(f.Log.Entries) - before
	if left := f.Count("SELECT count(*) FROM mailbox_message WHERE thread IS NULL"); steps != 3 ||
		left != 0 {
		t.Errorf("512 messages took %d steps, and %d are left", steps, left)
	}
	f.Sound()
}

func TestNothingIsLeftOfRemovedMail(t *testing.T) {
	for name, remove := range map[string]func(*fixture){
		"messages": func(f *fixture) {
			f.expunge(f.box("INBOX").ID, everything)
			f.Must(f.DeleteMailbox(t.Context(), f.ann.ID, "Sent"))
		},
		"account": func(f *fixture) {
			f.state()
			f.add("Sent", mail("d", "c", ""))
			f.Must(f.RemoveAccount(t.Context(), f.ann.Address))
			f.ExpireRemovals()
		},
	} {
		f := newFixture(t, storage.Level)
		f.add("INBOX", mail("b", "a", ""))
		f.add("Sent", mail("c", "b", "a b"))
		remove(f)
		for _, table := range strings.Fields(
			"thread_link thread_root thread_spread mail_log mail_change") {
			if n := f.Count("SELECT count(*) FROM " + table); n != 0 {
				t.Errorf("after removing the %s, %s has %d rows", name, table, n)
			}
		}
	}
}

func TestThreadsSurviveRenamingAndAreExported(t *testing.T) {
	f := newFixture(t, storage.Level)
	since := f.state()
	want := f.add("INBOX", mail("b", "a", ""))
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), f.ann.Address, "a@example.org")))
	f.Reload()
	if got := f.add("Sent", mail("c", "b", "")); got.ID != want.ID {
		t.Errorf("after renaming, a reply is in %+v, want %+v", got, want)
	}
	if got, _ := f.changes(since); len(got) != 2 {
		t.Errorf("after renaming, the changes are %+v", got)
	}
	data, err := f.Engine().AccountData(t.Context(), f.ann.ID)
	if roots := data.Tables["thread_root"]; err != nil || len(roots) != 1 ||
		roots[0]["root"] != "<a@x>" || len(data.Tables["mail_change"]) != 2 {
		t.Errorf("the export has %v, %v", data.Tables, err)
	}
}

func TestVerifyFindsDamage(t *testing.T) {
	for _, damage := range []string{
		"UPDATE mailbox SET threads = 7 WHERE name = 'Junk'",
		"DELETE FROM thread_spread",
		"INSERT INTO thread_link VALUES (x'01', x'02')",
		"UPDATE mailbox_message SET thread = NULL WHERE uid = 2",
		"UPDATE mail_log SET floor = (SELECT min(id) FROM mail_change)",
	} {
		f := newFixture(t, storage.Level)
		f.state()
		f.add("INBOX", mail("a", "", ""))
		f.add("INBOX", mail("b", "a", ""))
		f.add("Sent", mail("c", "b", ""))
		f.Exec(damage)
		if v, err := f.Verify(t.Context(), nil); err != nil || len(v.Problems) != 1 {
			t.Errorf("%s: %q, %v", damage, v.Problems, err)
		}
	}
}
