package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/imap"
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
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	const count = imap.LeastMessageLimit + 1
	a := newTrivet(t, imap.Limits{Messages: imap.LeastMessageLimit}).newAccount(t)
	a.run(openMbox(writeFiles(t, map[string]string{"INBOX": strings.Repeat(mboxOf("s"), count)})),
		Options{}, count, 0, 0)
	if r, err := a.export("mbox", t.TempDir()); err != nil || r.Messages != count {
		t.Errorf("%d messages, %v", r.Messages, err)
	}
}
