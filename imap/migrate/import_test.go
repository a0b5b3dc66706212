package migrate

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"trivet/imap"
)

func TestNamesAreOneToOne(t *testing.T) {
	t.Parallel()
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX": holding("inbox"), "INBOX.INBOX": holding("inner"), "INBOX.inbox": holding("lower"),
		"INBOX.a/b": holding("slash"), "INBOX.a_b": holding("underscore"), "INBOX.a%b": holding("percent"),
		"INBOX.Sent": holding("sent"), "INBOX.Sent Items": holding("items"),
		"INBOX.Spam": holding("guessed"), "INBOX.Werbung": {attributes: `\Junk`, messages: holding("junk").messages},
		"INBOX.Ko\u0308ln": holding("decomposed"), "INBOX.Köln": holding("composed"),
		"INBOX.Mu\u0308nchen": holding("alone"), "Other Users.bob": holding("bob"),
		"INBOX.Public": holding("own"), "Public": holding("public"),
	})
	r := a.run(old.open(t), Options{}, 16, 0, 0)
	says(t, r.Notes, `"INBOX.a/b" goes to "a_b (2)"`, `"Sent Items" keeps its name`, `"Other Users/bob"`)
	a.run(old.open(t), Options{Delete: true}, 0, 16, 0)
	must(t, os.Remove(a.journal))
	a.run(old.open(t), Options{}, 0, 16, 0)
	a.has("INBOX: inbox", "INBOX/INBOX: inner", "INBOX/inbox: lower", "a_b: underscore",
		"a_b (2): slash", "a_b (3): percent", "Sent: sent", "Sent Items: items", "Spam: guessed",
		"Junk: junk", "Köln: composed", "Köln (2): decomposed", "München: alone",
		"Other Users (imported):", "Other Users (imported)/bob: bob", "Public: own", "Public (2): public")
}

func TestNamesOfFilesAreOneToOne(t *testing.T) {
	t.Parallel()
	maildirs := writeFiles(t, map[string]string{
		"cur/1": letter("root"), ".INBOX/cur/1": letter("dotted"), ".a.b/cur/1": letter("plus"),
		"a/b/cur/1": letter("nested"), ".K&APY-ln/cur/1": letter("utf7"), ".Köln/cur/1": letter("utf8"),
		"a/new/cur/1": letter("named new"), ".Unread/new/1793610000.M1.host": letter("without cur"),
		".Twice/cur/1:2,S": letter("first"), ".Twice/new/1": letter("second"),
	})
	v := newTrivet(t, imap.Limits{})
	for _, src := range []Source{openMaildir(t, maildirs), openMbox(maildirs)} {
		a := v.newAccount(t)
		a.run(src, Options{}, 10, 0, 0)
		a.run(src, Options{}, 0, 10, 0)
		a.has("INBOX: root", "INBOX (2): dotted", "a:", "a/b: plus", "a/b (2): nested", "Köln: utf7",
			"Köln (2): utf8", "a/new: named new", "Unread: without cur", `Twice: first \Seen, second`)
	}
	a := v.newAccount(t)
	a.run(openMbox(writeFiles(t, map[string]string{"Work": mboxOf("plain"), "Work.mbox": mboxOf("named"),
		"Empty": "", "Empty.msf": "index"})), Options{}, 2, 0, 0)
	a.has("Work: plain", "Work (2): named", "Empty:")
}

// A mailbox keeps its target when another one that wants the same name appears.
func TestTargetsStay(t *testing.T) {
	t.Parallel()
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX.Sent Items": holding("items"), "INBOX.Work": holding("one")})
	a.run(old.open(t), Options{}, 2, 0, 0)
	a.do("RENAME Work Job")
	old.change(func() { old.boxes["INBOX.Sent"], old.boxes["INBOX.Work"] = holding("sent"), holding("one", "two") })
	a.run(old.open(t), Options{}, 2, 2, 0)
	a.has("Sent: items", "Sent (2): sent", "Job: one, two")
}

func TestLargeMessages(t *testing.T) {
	t.Parallel()
	v := newTrivet(t, imap.Limits{AppendSize: 1000})
	files := map[string]string{"cur/0": letter("large") + strings.Repeat("x", 3<<20)}
	for i := range 20 { // together also more than one command may carry
		files[fmt.Sprint("cur/1", i)] = letter("small") + strings.Repeat("x", 900)
	}
	src := openMaildir(t, writeFiles(t, files))
	local := v.newAccount(t)
	local.run(src, Options{}, 21, 0, 0)
	says(t, []string{local.do("CAPABILITY")}, fmt.Sprint("APPENDLIMIT=", MaxMessage))

	remote := v.newAccount(t)
	server := remote.public()
	remote.session = func() *Session {
		d, err := server.LogIn(t.Context(), remote.address, password)
		must(t, err)
		return d
	}
	says(t, remote.run(src, Options{}, 20, 0, 1).Skipped, "0 of INBOX: the message is larger than 1000 bytes")
}

func TestRepeatedImportKeepsFlagsSetHere(t *testing.T) {
	t.Parallel()
	inbox := &oldMailbox{messages: []oldMessage{{text: letter("one"), flags: `\Draft Old`},
		{text: letter("two"), flags: `\Seen`}}}
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{"INBOX": inbox})
	a.run(old.open(t), Options{}, 2, 0, 0)
	a.do("SELECT INBOX", `STORE 1 +FLAGS (\Flagged Mine)`, `STORE 2 -FLAGS (\Seen)`)
	old.change(func() { inbox.messages[0].flags, inbox.messages[1].flags = `\Answered Old`, `\Seen New` })
	for _, dry := range []bool{true, false} {
		if r := a.run(old.open(t), Options{DryRun: dry}, 0, 2, 0); r.Flags != 2 {
			t.Errorf("the flags of %d messages were changed", r.Flags)
		}
	}
	a.has(`INBOX: one \Answered \Flagged Mine Old` + ", two New")

	// The server numbers its messages anew.
	old.change(func() { inbox.validity, inbox.messages = 7, []oldMessage{{text: letter("two")}} })
	a.run(old.open(t), Options{Delete: true}, 0, 1, 0)
	a.has("INBOX: two")
}

// Thunderbird rewrites the header of a message when its flags change.
func TestRepeatedImportOfThunderbird(t *testing.T) {
	t.Parallel()
	const text = "X-Mozilla-Status: 0000\r\nSubject: one\r\n\r\ntext\r\n"
	a, dir := newAccount(t), t.TempDir()
	a.add("INBOX", "Mine", text) // by an earlier release, whose key was the digest of all bytes
	sum := sha256.Sum256([]byte(text))
	must(t, os.WriteFile(a.journal, fmt.Appendf(nil, `{"m":"INBOX","v":"mbox","k":"%x-1","u":1}`, sum[:16]), 0o600))
	for _, status := range []string{"0000", "0001"} {
		file := "From \r\n" + strings.Replace(text, "0000", status, 1) + "\r\n"
		must(t, os.WriteFile(filepath.Join(dir, "Inbox"), []byte(file), 0o600))
		a.run(openMbox(dir), Options{Delete: true}, 0, 1, 0)
	}
	a.has(`INBOX: one \Seen Mine`)
}

func TestDeleteFollowsMailboxes(t *testing.T) {
	t.Parallel()
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX": holding("inbox"), "INBOX.Old": holding("renamed"), "INBOX.Old.Below": holding("below"),
		"INBOX.Gone.Deep": holding("deleted long ago"), "INBOX.Used": holding("imported here"),
		"INBOX.Hidden": holding("excluded"), "INBOX.Trash": holding("rubbish"),
	})
	a.run(old.open(t), Options{}, 7, 0, 0)
	a.do("SELECT Old/Below", `STORE 1 +FLAGS (\Flagged)`)
	a.add("Used", "", letter("mine"))
	old.change(func() {
		old.boxes = map[string]*oldMailbox{"INBOX": old.boxes["INBOX"],
			"INBOX.New": old.boxes["INBOX.Old"], "INBOX.New.Below": old.boxes["INBOX.Old.Below"]}
	})
	o := Options{Delete: true, Exclude: []string{"Hidden"}, DryRun: true}
	before := fmt.Sprint(a.mail())
	a.run(old.open(t), o, 2, 1, 0)
	if fmt.Sprint(a.mail()) != before {
		t.Errorf("a dry run left %v", a.mail())
	}
	o.DryRun = false
	for _, expunged := range []int{3, 0} {
		if r := a.run(old.open(t), o, 0, 3, 0); r.Expunged != expunged {
			t.Errorf("want %d expunged: %+v", expunged, r)
		}
		a.has("INBOX: inbox", "New: renamed", `New/Below: below \Flagged`, "Used: mine", "Hidden: excluded")
	}
}

func TestDeleteNeedsTheWholeSource(t *testing.T) {
	t.Parallel()
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{"INBOX.Old": holding("one")})
	a.run(old.open(t), Options{}, 1, 0, 0)
	old.change(func() { old.boxes = map[string]*oldMailbox{"INBOX.New": {refuses: true}} })
	says(t, a.run(old.open(t), Options{Delete: true}, 0, 0, 1).Notes, "nothing was deleted")
	// Nor does another source with the same journal delete anything.
	a.run(openMbox(writeFiles(t, map[string]string{"Files": mboxOf("two")})), Options{Delete: true}, 1, 0, 0)
	a.has("Old: one", "Files: two")
}

// The journal alone never makes a message count as already here.
func TestWhatIsGoneComesAgain(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"cur/1": letter("one"), ".Work/cur/2": letter("two")})
	a, src, o := newAccount(t), openMaildir(t, dir), Options{Delete: true}
	a.run(src, o, 2, 0, 0)
	here, there := filepath.Join(dir, "cur/1"), filepath.Join(dir, ".Work/cur/1")
	must(t, os.Rename(here, there))
	a.run(src, o, 1, 1, 0)
	must(t, os.Rename(there, here))
	a.run(src, o, 1, 1, 0)
	a.has("INBOX: one", "Work: two")

	a.do("DELETE Work", "CREATE Work", "SELECT INBOX", `STORE 1 +FLAGS (\Deleted)`, "EXPUNGE")
	a.add("Work", "", letter("mine, with the UID that two had"))
	must(t, os.Rename(filepath.Join(dir, ".Work/cur/2"), filepath.Join(dir, ".Work/cur/2:2,T")))
	says(t, a.run(src, o, 1, 1, 0).Notes, `"Work" was deleted or replaced`, "moved or deleted here")
	a.has(`Work: mine, with the UID that two had, two \Deleted`)
}

// Earlier releases recorded no targets, merged Sent Items into Sent, and did not know "_2,S".
func TestJournalOfEarlierRelease(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	a.add("Sent", "", letter("sent"))
	a.add("Sent", "", letter("items"))
	must(t, os.WriteFile(a.journal, []byte(`{"m":"Sent","v":"maildir","k":"1_2,S","u":1}
{"m":"Sent Items","v":"maildir","k":"2","u":2}`), 0o600))
	src := openMaildir(t, writeFiles(t, map[string]string{
		".Sent/cur/1_2,S": letter("sent"), ".Sent Items/cur/2:2,F": letter("items")}))
	for range 2 {
		a.run(src, Options{Delete: true}, 0, 2, 0)
		a.has(`Sent: items \Flagged, sent \Seen`)
	}
}

func TestMaildirCopiedOnWindows(t *testing.T) {
	for _, mark := range []string{":", ";", "!", "_", "-", "\uf022", "\uf03a", "\ua789", "："} {
		dir := writeFiles(t, map[string]string{"cur/1.M1_2,S=9.host" + mark + "2,RS": letter("s")})
		all, err := listMaildir(dir, MaxMessage)
		must(t, err)
		if all[0].Key != "1.M1_2,S=9.host" || all[0].list() != `\Seen \Answered` {
			t.Errorf("%q: key %q, flags %q", mark, all[0].Key, all[0].list())
		}
	}
}

func TestDroppedFieldsAreNamed(t *testing.T) {
	t.Parallel()
	many := ""
	for i := range 101 {
		many += fmt.Sprintf(" k%03d", i)
	}
	a := newAccount(t)
	r := a.run(openMbox(writeFiles(t, map[string]string{
		"a/cur/1:2,Sab": letter("one"), "a/cur/2:2,a": letter("two"), "a/dovecot-keywords": "0 Büro\n",
		"b":    "From x\nX-Keywords:" + many + "\n folded\nSubject: three\n\ntext\n",
		"mh/1": "Date: 1 Nov 2026 08:00 +0000\n" + letter("four"), "mh/.mh_sequences": "cur: 1\ntodo: 1\n",
		"[Gmail]/x/y": mboxOf("five"),
	})), Options{Exclude: []string{"[Gmail]/*", "Tpyo"}}, 4, 0, 0)
	says(t, r.Notes, `1 of a and 1 more: the keyword "Büro" was dropped`, `1 of a: the flag letters "b"`,
		`message 1 in b: the keywords from "k099" on`, "message 1 in b: the source has no valid date",
		`sequences ["todo"]`, `"[Gmail]/x/y" was left out`, `exclusion "Tpyo"`)
	says(t, []string{a.do("EXAMINE b", "FETCH 1 BODY.PEEK[]")}, `"Subject: three`)
}

func TestBadFilesStopNothing(t *testing.T) {
	t.Parallel()
	v := newTrivet(t, imap.Limits{})
	dir := writeFiles(t, map[string]string{"cur/1": letter("one"), ".Work/cur/2": letter("two"),
		"stray": mboxOf("three")})
	must(t, os.Symlink("1", filepath.Join(dir, "cur/link")))
	must(t, os.Symlink(".Work", filepath.Join(dir, ".Alias")))
	link := filepath.Join(t.TempDir(), "Maildir")
	must(t, os.Symlink(dir, link))
	says(t, v.newAccount(t).run(openMaildir(t, link), Options{}, 2, 0, 3).Skipped,
		"link of INBOX: the file is a symbolic link", `"Alias": the file is a symbolic link`, `"stray": the file is mail outside`)

	dir = writeFiles(t, map[string]string{"a/good.eml": letter("one"), "a/bad.eml": "\x00\x00",
		"Old.mbox.gz": "\x1f\x8b", "Outlook.pst": "!BDN", "Cut": "xt\n" + mboxOf("two"), "Cut.msf": "x"})
	says(t, v.newAccount(t).run(openMbox(dir), Options{}, 1, 0, 4).Skipped,
		"a/bad.eml: the file does not begin", "Old.mbox.gz", "unpack it", "Outlook.pst", "readpst", `"Cut": the file is damaged`)

	file := zipped(t, txtar.File{Name: "a", Data: []byte(mboxOf("one"))},
		txtar.File{Name: "b", Data: []byte(mboxOf("two"))})
	packed, err := os.ReadFile(file.Root)
	must(t, err)
	archive, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	must(t, err)
	at, err := archive.File[0].DataOffset()
	must(t, err)
	packed[at+20]++
	must(t, os.WriteFile(file.Root, packed, 0o600))
	src, err := file.Open(t.Context(), t.TempDir(), 1<<20)
	must(t, err)
	says(t, v.newAccount(t).run(src, Options{}, 1, 0, 1).Skipped, `"a": the ZIP entry is damaged`)
}

func TestFileOfAnotherFormatGetsAdvice(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"Outlook.PST": "readpst", "Old.mbox.gz": "unpack it", "notes.txt": "Maildir)"} {
		file := Mbox{Root: filepath.Join(writeFiles(t, map[string]string{name: "\x00\x01"}), name)}
		_, err := file.Open(t.Context(), t.TempDir(), 1<<20)
		if !errors.Is(err, ErrNoMail) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want ErrNoMail with %q", name, err, want)
		}
	}
}

func TestBadMessagesOfServerStopNothing(t *testing.T) {
	t.Parallel()
	inbox := holding("1", "2", "3", "4", "5", "6", "7")
	inbox.messages[1].fails, inbox.messages[3].fails, inbox.messages[5].fails = "body", "list", "refuse"
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX": inbox, "INBOX.Locked": {refuses: true}, "INBOX.Work": holding("8")})
	r := a.run(old.open(t), Options{}, 5, 0, 4)
	says(t, r.Skipped, "2 of INBOX: the connection", "message 4 in INBOX: the connection",
		"6 of INBOX: the server refused it: Cannot read a message of ann/…", "Permission denied")
	a.has("INBOX: 1, 3, 5, 7", "Work: 8")
}

// A server may give \Flagged to a real mailbox.
func TestViewsAddWhatIsNowhereElse(t *testing.T) {
	t.Parallel()
	starred, all := holding("inbox", "archived", "only here"), holding("inbox", "archived")
	starred.attributes, all.attributes = `\Flagged`, `\All`
	a, old := newAccount(t), newOldServer(t, map[string]*oldMailbox{
		"INBOX": holding("inbox"), "INBOX.A starred": starred, "INBOX.All": all})
	says(t, a.run(old.open(t), Options{}, 3, 0, 0).Notes, "A starred: 2 messages are not counted again")
	a.has("INBOX: inbox", "Archive: archived", "A starred: only here")
}

// With MESSAGELIMIT a server answers OK to a FETCH of which it sent the last messages only.
func TestSourceWithMessageLimit(t *testing.T) {
	t.Parallel()
	from, to := newTrivet(t, imap.Limits{Messages: 2}).newAccount(t), newAccount(t)
	for i := range 7 {
		from.add("INBOX", "", letter(fmt.Sprint(i)))
	}
	to.run(logIn(t, from.public(), from.address), Options{}, 7, 0, 0)
	to.has("INBOX: 0, 1, 2, 3, 4, 5, 6")
}

func TestBalanceOfStoppedImport(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	must(t, a.store.SetQuota(t.Context(), a.address, 1000, 0))
	r, err := a.try(openMaildir(t, writeFiles(t, map[string]string{
		"cur/1": letter("too large for the quota") + strings.Repeat("x", 3<<20), "cur/2": letter("fits"),
		".Z/cur/3": letter("fills it") + strings.Repeat("x", 1000), ".Z/cur/4": letter("is not tried"),
	})), Options{})
	if !strings.Contains(fmt.Sprint(err), "OVERQUOTA") || r.Found != 4 || r.Messages != 1 {
		t.Errorf("%v: %+v", err, r)
	}
}

// A new client stands for one that has yet to take note of EXAMINE. A count of 0 would leave the
// messages that the server cannot list out of the report.
func TestSizeOfMailboxIsKnownAfterReconnecting(t *testing.T) {
	src := newOldServer(t, map[string]*oldMailbox{"INBOX": holding("a", "b")}).open(t).(*IMAP)
	_, err := src.examine(t.Context(), &Mailbox{Name: "INBOX"})
	must(t, err)
	_, err = src.resume(t.Context(), io.ErrUnexpectedEOF)
	must(t, err)
	defer src.Close()
	if got := src.exists(); got != 2 {
		t.Errorf("the mailbox has %d messages, want 2", got)
	}
}
