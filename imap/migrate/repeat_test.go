package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/imap"
	"trivet/storage/storagetest"
)

// forgetJournal makes the next import run as on another node, or on the page.
func (a *account) forgetJournal() { a.journal = filepath.Join(a.t.TempDir(), "journal") }

func TestRepeatedImportKeepsWhatWasDoneHere(t *testing.T) {
	t.Parallel()
	v := newTrivet(t, imap.Limits{})
	mbox := func(name, text string) Source { return openMbox(writeFiles(t, map[string]string{name: text})) }
	all := mboxOf("one") + mboxOf("two") + mboxOf("three")

	for name, second := range map[string]func() Source{
		"the same file":   func() Source { return mbox("Inbox", all) },
		"a renamed file":  func() Source { return mbox("Copy", all) },
		"other line ends": func() Source { return mbox("Inbox", strings.ReplaceAll(all, "\r\n", "\n")) },
		"a new export": func() Source {
			return mbox("Inbox", strings.ReplaceAll(all, "Subject:", "X-Mozilla-Status: 0001\r\nSubject:"))
		},
		"a server": func() Source {
			return newOldServer(t, map[string]*oldMailbox{"INBOX": holding("one", "two", "three")}).open(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := v.newAccount(t)
			a.run(mbox("Inbox", all), Options{}, 3, 0, 0)
			a.do("SELECT INBOX", `STORE 3 +FLAGS (\Flagged)`, `STORE 2 +FLAGS (\Deleted)`, "EXPUNGE", "MOVE 1 Archive")

			a.forgetJournal()
			says(t, a.run(second(), Options{}, 0, 3, 0).Notes, "--again")
			a.has("Archive: one", `INBOX: three \Flagged`)
		})
	}
}

func TestDeletedFolderStaysDeleted(t *testing.T) {
	t.Parallel()
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX.Work": holding("one"), "INBOX.Job": holding("two"), "INBOX.Empty": holding()})
	a.run(old.open(t), Options{}, 2, 0, 0)
	a.do("DELETE Work", "DELETE Empty", "RENAME Job Task")

	for range 2 {
		a.run(old.open(t), Options{}, 0, 2, 0)
		a.has("Task: two")
		a.forgetJournal()
	}

	old.change(func() { old.boxes["INBOX.Work"] = holding("one", "new") })
	a.run(old.open(t), Options{}, 1, 2, 0)
	a.has("Task: two", "Work: new")
}

func TestEachCopyOfTheSourceArrivesOnce(t *testing.T) {
	t.Parallel()
	withID := func(subject string) string {
		return strings.Replace(mboxOf(subject), "Subject:", "Message-ID: <1@example.org>\r\nSubject:", 1)
	}
	a, dir := newAccount(t), writeFiles(t, map[string]string{
		"B": mboxOf("twin") + mboxOf("twin") + withID("first"), "C": mboxOf("twin") + withID("second")})
	a.run(openMbox(dir), Options{}, 5, 0, 0)

	must(t, os.WriteFile(filepath.Join(dir, "A"), []byte(mboxOf("twin")), 0o600))
	a.run(openMbox(dir), Options{}, 1, 5, 0)
	a.forgetJournal()
	a.run(openMbox(dir), Options{}, 0, 6, 0)
	a.has("A: twin", "B: first, twin, twin", "C: second, twin")
}

func TestMailThatCameOtherwiseIsNotAddedAgain(t *testing.T) {
	t.Parallel()
	a, dir := newAccount(t), writeFiles(t, map[string]string{"cur/1": letter("one"), "cur/2": letter("two")})
	a.add("Archive", "", letter("one"))

	a.run(openMaildir(t, dir), Options{DryRun: true}, 1, 1, 0)
	a.run(openMaildir(t, dir), Options{}, 1, 1, 0)
	a.has("Archive: one", "INBOX: two")
}

func TestAgainBringsBackOnlyDeletedMail(t *testing.T) {
	t.Parallel()
	a, dir := newAccount(t), writeFiles(t, map[string]string{"Inbox": mboxOf("one") + mboxOf("two")})
	a.run(openMbox(dir), Options{}, 2, 0, 0)
	a.do("SELECT INBOX", "MOVE 1 Archive")

	for range 2 {
		a.do("SELECT INBOX", `STORE 1 +FLAGS (\Deleted)`, "EXPUNGE")
		a.run(openMbox(dir), Options{Again: true}, 1, 1, 0)
		a.has("Archive: one", "INBOX: two")
		a.forgetJournal()
	}
}

// A restore takes the mail and the record back together, but not the journal.
func TestJournalHidesNoMailAfterRestore(t *testing.T) {
	t.Parallel()
	a, dir := newAccount(t), writeFiles(t, map[string]string{"Inbox": mboxOf("one")})
	a.run(openMbox(dir), Options{}, 1, 0, 0)

	restored := newAccount(t)
	journal, err := os.ReadFile(a.journal)
	must(t, err)
	before, err := a.session().tree()
	must(t, err)
	after, err := restored.session().tree()
	must(t, err)
	must(t, os.WriteFile(restored.journal, []byte(strings.ReplaceAll(string(journal), before.ids["INBOX"], after.ids["INBOX"])), 0o600))

	restored.run(openMbox(dir), Options{}, 1, 0, 0)
	restored.has("INBOX: one")
}

func TestLongerFileAddsOnlyItsNewMessages(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	a.run(openMbox(writeFiles(t, map[string]string{"Inbox": mboxOf("one")})), Options{}, 1, 0, 0)

	a.forgetJournal()
	a.run(openMbox(writeFiles(t, map[string]string{"Inbox": mboxOf("one") + mboxOf("two") + mboxOf("three")})), Options{}, 2, 1, 0)
	a.has("INBOX: one, three, two")
}

func TestMailThatWasNotStoredIsNotRecorded(t *testing.T) {
	t.Parallel()
	a, dir := newAccount(t), writeFiles(t, map[string]string{"Work": mboxOf("one") + mboxOf("two")})
	a.run(openMbox(dir), Options{DryRun: true}, 2, 0, 0)
	a.run(openMbox(dir), Options{Largest: 1}, 0, 0, 2)

	must(t, a.store.SetQuota(t.Context(), a.address, 1, 0))
	if r, err := a.try(openMbox(dir), Options{}); err == nil || r.Messages != 0 {
		t.Errorf("beyond the quota: %+v, %v", r, err)
	}

	must(t, a.store.SetQuota(t.Context(), a.address, 0, 0))
	a.run(openMbox(dir), Options{}, 2, 0, 0)
	a.has("Work: one, two")
}

func TestResultNamesMailThatAnotherFileHasBrought(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	a.run(openMbox(writeFiles(t, map[string]string{"Sent": mboxOf("both")})), Options{}, 1, 0, 0)

	a.forgetJournal()
	r := a.run(openMbox(writeFiles(t, map[string]string{"Inbox": mboxOf("both") + mboxOf("own")})), Options{}, 1, 1, 0)
	says(t, r.Notes, "1 messages count as already here: they are in another folder")
	a.has("INBOX: own", "Sent: both")
}

func TestImportWorksBeforeTheClusterHasARecord(t *testing.T) {
	t.Parallel()
	f := storagetest.NewFixture(t)
	f.SetLevel(20)
	a, dir := serveStore(t, f.Store, imap.Limits{}).newAccount(t), writeFiles(t, map[string]string{"Inbox": mboxOf("one") + mboxOf("two")})
	says(t, a.run(openMbox(dir), Options{}, 2, 0, 0).Notes, "only the journal records this import")

	a.do("SELECT INBOX", `STORE 2 +FLAGS (\Deleted)`, "EXPUNGE", "MOVE 1 Archive")
	a.run(openMbox(dir), Options{}, 0, 2, 0)
	a.has("Archive: one")
}

// The folder to which a message has moved is read before the one that it has left.
func TestMessageMovedAtTheSourceIsNotAddedAgain(t *testing.T) {
	t.Parallel()
	a, dir := newAccount(t), writeFiles(t, map[string]string{"A": mboxOf("old"), "B": mboxOf("stays") + mboxOf("moves")})
	a.run(openMbox(dir), Options{}, 3, 0, 0)

	must(t, os.WriteFile(filepath.Join(dir, "A"), []byte(mboxOf("old")+mboxOf("moves")), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "B"), []byte(mboxOf("stays")), 0o600))
	a.run(openMbox(dir), Options{}, 0, 3, 0)
	a.has("A: old", "B: moves, stays")
}
