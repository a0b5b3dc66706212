package migrate

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func zipped(t *testing.T, files ...txtar.File) Mbox {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, f := range files {
		w, err := z.Create(f.Name)
		must(t, err)
		_, err = w.Write(f.Data)
		must(t, err)
	}
	must(t, z.Close())
	path := filepath.Join(t.TempDir(), "mail.zip")
	must(t, os.WriteFile(path, b.Bytes(), 0o600))
	return Mbox{Root: path, Largest: MaxMessage}
}

// The comment of the archive says what its files have.
func TestFilesOfPrograms(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/programs.txtar")
	must(t, err)
	src, err := zipped(t, archive.Files...).Open(t.Context(), t.TempDir(), 1<<20)
	must(t, err)
	defer src.Close()
	boxes, err := src.Mailboxes(t.Context())
	must(t, err)
	got, omitted := "", boxes[0].omitted
	slices.SortFunc(boxes, func(a, b Mailbox) int { return strings.Compare(a.Name, b.Name) })
	for _, box := range boxes {
		for _, m := range box.Messages {
			text, err := m.read()
			must(t, err)
			subject := regexp.MustCompile(`Subject: (.*)\r\n`).FindSubmatch(text)[1]
			flags := append(slices.Sorted(slices.Values(m.Flags.Names(nil))), m.Keywords...)
			got += strings.Join(append([]string{box.Name + ":", string(subject)}, flags...), " ") +
				"\n"
		}
	}
	if got += fmt.Sprintln(omitted); got != string(archive.Comment) {
		t.Errorf("got\n%swant\n%s", got, archive.Comment)
	}
}

func TestCourierKeywordsAreBounded(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "courierimapkeywords")
	must(t, os.Mkdir(dir, 0o700))
	list := "a\n\nkey:" + strings.Repeat("0 ", 1000)
	must(t, os.WriteFile(filepath.Join(dir, ":list"), []byte(list), 0o600))
	if n := len(courierKeywords(filepath.Dir(dir))["key"]); n != 100 {
		t.Errorf("%d keywords", n)
	}
}

func TestZIPRefused(t *testing.T) {
	for want, file := range map[error]txtar.File{
		ErrZIP:    {Name: `..\..\out.eml`, Data: []byte("Subject: s\n")},
		ErrNoRoom: {Name: "large", Data: make([]byte, 1<<16)},
	} {
		scratch := t.TempDir()
		_, err := zipped(t, file).Open(t.Context(), scratch, 1<<16)
		if left, _ := os.ReadDir(scratch); !errors.Is(err, want) || len(left) > 0 {
			t.Errorf("%s: %v; left: %v", file.Name, err, left)
		}
	}
}

func TestFromLinesWithNoBreakSpaces(t *testing.T) {
	t.Parallel()
	file := mboxOf("one") + strings.Replace(mboxOf("two"), "  2", "\u00a0 2", 1) +
		strings.Replace(mboxOf("three"), "org ", "org\xa0", 1) +
		strings.Replace(mboxOf("four"), " ", "\u00a0", 1) + "From\u00a0now on\r\n\r\n" + mboxOf("five")
	a := newAccount(t)
	r := a.run(openMbox(writeFiles(t, map[string]string{"INBOX": file})), Options{}, 4, 0, 0)
	says(t, r.Notes, "3 in INBOX: another message may begin")
	if len(r.Notes) != 1 {
		t.Errorf("notes: %q", r.Notes)
	}
}
