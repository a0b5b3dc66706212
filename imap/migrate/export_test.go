package migrate

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/imap"
	"trivet/internal/base/durable"
	"trivet/internal/testkit/need"
)

func TestExportNamesWhatItDrops(t *testing.T) {
	t.Parallel()
	a, long, keywords := newAccount(t), strings.Repeat("x", 300), "a,b"
	for i := range 26 {
		keywords += fmt.Sprintf(" k%02d", i)
	}
	a.do("CREATE "+long+"1", "CREATE "+long+"2")
	a.add(long+"1", "", letter("one"))
	a.add(long+"2", "", letter("two"))
	a.add("INBOX", keywords, "Status: urgent\r\n"+letter("three"))
	for format, want := range map[string][]string{
		"maildir": {`1 of INBOX: the keyword "k25" was dropped`, "too long for a file"},
		"mbox":    {`"a,b" will be read as several`, "its own Status", "too long for a file"},
	} {
		dir := t.TempDir()
		r, err := a.export(format, dir)
		must(t, err)
		says(t, r.Notes, want...)
		a.newAccount(t).run(formats[format].source(t, dir), Options{}, 3, 0, 0)
	}
}

// The link stands for a file system that ignores case.
func TestExportOverwritesNoOtherMailbox(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	a.do("CREATE Work", "CREATE work")
	for format, names := range map[string][2]string{
		"maildir": {".Work", ".work"}, "mbox": {"Work.mbox", "work.mbox"},
	} {
		dir := t.TempDir()
		must(t, os.Symlink(names[0], filepath.Join(dir, names[1])))
		if _, err := a.export(format, dir); !strings.Contains(fmt.Sprint(err), "are the same") {
			t.Errorf("%s: %v", format, err)
		}
	}
}

func TestExportBeyondMessageLimit(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	const count = imap.LeastMessageLimit + 1
	a := newTrivet(t, imap.Limits{Messages: imap.LeastMessageLimit}).newAccount(t)
	a.run(openMbox(writeFiles(t, map[string]string{"INBOX": strings.Repeat(mboxOf("s"), count)})),
		Options{}, count, 0, 0)
	if r, err := a.export("mbox", t.TempDir()); err != nil || r.Messages != count {
		t.Errorf("%d messages, %v", r.Messages, err)
	}
}

// The test is not parallel, because it replaces durable.SyncFile.
func TestExportIsDurable(t *testing.T) {
	a := newAccount(t)
	a.do("CREATE Work/2026")
	a.add("Work/2026", "later", letter("one"))
	defer func(real func(*os.File) error) { durable.SyncFile = real }(durable.SyncFile)
	for _, format := range []string{"maildir", "mbox"} {
		type state struct {
			os.FileInfo
			entries int
		}
		stateOf := func(path string) state {
			info, err := os.Stat(path)
			must(t, err)
			entries, _ := os.ReadDir(path) // a file has none
			return state{info, len(entries)}
		}
		var synced []state
		durable.SyncFile = func(f *os.File) error {
			synced = append(synced, stateOf(f.Name()))
			return nil
		}
		dir := t.TempDir()
		_, err := a.export(format, filepath.Join(dir, "new", "ann"))
		must(t, err)
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			now := stateOf(path)
			isEmpty := now.entries == 0 && (now.IsDir() || now.Size() == 0)
			if !isEmpty && !slices.ContainsFunc(synced, func(s state) bool {
				return os.SameFile(s.FileInfo, now.FileInfo) && s.entries == now.entries &&
					(now.IsDir() || s.Size() == now.Size())
			}) {
				t.Errorf("%s: %s is not synced", format, path)
			}
			return err
		}))
		durable.SyncFile = func(*os.File) error { return fs.ErrInvalid }
		if _, err := a.export(format, filepath.Join(dir, "new", "ann")); err == nil {
			t.Errorf("%s: a failed sync is not reported", format)
		}
	}
}

// The release 42b56b6 wrote a dot in a name as "_".
func TestExportContinuesAnEarlierMaildir(t *testing.T) {
	t.Parallel()
	a := newAccount(t)
	a.do("CREATE v1.0", "CREATE a.b", "CREATE a_b", "CREATE new.one")
	dir := writeFiles(t, map[string]string{".v1_0/maildirfolder": "", ".a_b/maildirfolder": ""})
	_, err := a.export("maildir", dir)
	must(t, err)
	for name, want := range map[string]bool{".v1_0": true, ".v1%2E0": false, ".a%2Eb": true, ".new%2Eone": true} {
		if _, err := os.Stat(filepath.Join(dir, name, "cur")); (err == nil) != want {
			t.Errorf("%s: %v, want it written: %t", name, err, want)
		}
	}
}

func TestExportBesideAnotherAccounts(t *testing.T) {
	t.Parallel()
	first := newAccount(t)
	first.add("INBOX", "", letter("one"))
	second := first.newAccount(t)

	mbox, maildir := t.TempDir(), t.TempDir()
	for range 2 {
		for format, dir := range map[string]string{"mbox": mbox, "maildir": maildir} {
			if r, err := first.export(format, dir); err != nil || len(r.Notes) > 0 {
				t.Fatalf("%s: %q, %v", format, r.Notes, err)
			}
		}
	}

	if _, err := second.export("mbox", mbox); !strings.Contains(fmt.Sprint(err), "another account") {
		t.Errorf("got %v, want a refusal", err)
	}
	first.newAccount(t).run(openMbox(mbox), Options{}, 1, 0, 0)

	r, err := second.export("maildir", maildir)
	must(t, err)
	says(t, r.Notes, "1 other messages")

	// A script may use one directory for all accounts, and move the files away each time.
	files, _ := filepath.Glob(filepath.Join(mbox, "*.mbox"))
	for _, file := range files {
		must(t, os.Remove(file))
	}
	_, err = second.export("mbox", mbox)
	must(t, err)
}

func TestExportIsRefusedOnlyForAnotherAccountsFile(t *testing.T) {
	t.Parallel()
	first := newAccount(t)
	second := first.newAccount(t)
	for _, a := range []*account{first, second} {
		a.do(`CREATE "Work/Old mail"`, "CREATE Bills")
	}
	first.add("INBOX", "", letter("one"))
	second.add("Work/Old mail", "", letter("two"))
	second.add("Bills", "", letter("three"))

	dir := t.TempDir()
	for i, step := range []struct {
		by      *account
		only    []string
		refused bool
	}{
		{first, []string{"INBOX"}, false},
		{second, []string{"Work/Old mail"}, false},
		{second, []string{"Work/Old mail"}, false},
		{second, []string{"Bills", "INBOX"}, true},
		{first, []string{"INBOX"}, false},
		{first, nil, true},
	} {
		_, err := step.by.export("mbox", dir, step.only...)
		if (err != nil) != step.refused || err != nil && !strings.Contains(err.Error(), "another account") {
			t.Errorf("step %d: error = %v, want a refusal: %t", i+1, err, step.refused)
		}
	}

	const oneAndTwo = 2
	first.newAccount(t).run(openMbox(dir), Options{}, oneAndTwo, 0, 0)
}
