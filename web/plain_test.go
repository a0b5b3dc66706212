package web

import (
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/storage"
)

func TestErrorsAreWordedForPages(t *testing.T) {
	fail := func(op string, kind storage.Kind, hint string) error {
		return &storage.Error{Op: op, Kind: kind, Hint: hint}
	}
	for _, c := range []struct {
		err  error
		want string
	}{
		{fail("find account", storage.KindNotFound, "see 'trivet account list'"), "There is no such account."},
		{fail("rename mailbox", storage.KindExists, "a folder with the new name already exists"), "A folder with the new name already exists"},
		{fail("add a token", storage.KindExists, "choose another name"), "That already exists. Choose another name"},
		{fail("address ann", storage.KindInvalid, "use the form user@domain"), "ann: use the form user@domain"},
		{fail("remove alias a@example.org", storage.KindNotFound, "see 'trivet alias list'"), "a@example.org: The item does not exist."},
		{fail("find site club in the backup", storage.KindNotFound, "check the name, or choose another backup with --at"),
			"site club in the backup: The item does not exist. Check the name, or choose another backup"},
		{fail("write", storage.KindUnknown, "the leader has changed"), "It is not known whether the change was made. Check before you try again. The leader has changed"},
		{fail("restore", storage.KindInvalid, "it is gone; name the receiving account with --to"), "It is gone; name the receiving account"},
		{fail("no account was changed", storage.KindInvalid, "line 2 is empty"), "No account was changed: line 2 is empty"},
		{fmt.Errorf("ann is locked, but: %w", fail("share", storage.KindInvalid, "it is full; see --help")), "ann is locked, but: it is full"},
		{errors.New(`--email: invalid address "a; --b"`), `Invalid address "a; --b"`},
		{errors.New(`no folder "a \" --b" exists`), `No folder "a \" --b" exists`},
		{errors.New("this node is encrypted, and the backup would not be: give --plain"), "This node is encrypted, and the backup would not be"},
		{errors.New("a backup cannot be read; if it is damaged, see 'trivet backup remove'"), "A backup cannot be read"},
		{errors.New("that node is a member, but was not started with 'trivet start'"), "That node is a member"},
		{errors.New("raft: ready: no leader is known"), "No leader is known"},
		{errors.New("--as needs --database"), "That did not work."},
		{errors.New("line 2: an alias; first run 'trivet alias remove a'\nline 3: empty"), "line 2: an alias\nline 3: empty"},
	} {
		if got, more := (&Visit{Language: english}).Wrong(c.err); got != c.want || more != "" {
			t.Errorf("%v: got %q and %q, want %q", c.err, got, more, c.want)
		}
	}
}

// forShell is stricter than the expression that the pages use.
var forShell = regexp.MustCompile(`[^\w./@-]trivet [a-z]|(^|[^\w-])--[a-z]`)

func TestCataloguesNameNoCommands(t *testing.T) {
	aboutTheShell := []string{"admin.invite-run", "service.join-about", "service.overridden"} // adding a node
	isSaid := regexp.MustCompile(`^(single\.)?(finding\.|sites\.finding-|publish\.why-)`)

	for language, catalogue := range catalogues() {
		page := &Visit{Language: language, shell: &Shell{}}
		for key, text := range catalogue.Texts {
			if isSaid.MatchString(key) {
				text = page.Say(Phrase{Key: key})
			}
			if forShell.MatchString(text) && !slices.Contains(aboutTheShell, key) {
				t.Errorf("%s in %s names a command or a flag: %s", key, language, text)
			}
		}
	}
}

// Any text in the source may end up in an error.
func TestRefusalsNameNoCommands(t *testing.T) {
	texts := 0
	for _, folder := range []string{"../node", "../storage", "../internal/feature", "../internal/mail", "../groupware", "../hosting", "../backup"} {
		for _, text := range textsForShell(t, folder) {
			texts++
			for _, language := range []string{english, "de"} {
				summary, more := (&Visit{Language: language}).Wrong(&storage.Error{Op: "act", Kind: storage.KindInvalid, Hint: text})
				if shown := summary + " " + more; summary == "" || forShell.MatchString(shown) || strings.Contains(shown, "act: ") {
					t.Errorf("%q is shown as %q", text, shown)
				}
			}
		}
	}
	if texts < 200 {
		t.Errorf("found %d texts with a command or a flag, want at least 200", texts)
	}
}

// textsForShell returns the string literals below a folder that name a command or a flag.
func textsForShell(t *testing.T, folder string) (texts []string) {
	joint := regexp.MustCompile(`"\s*\+\s*"`)
	isMail := func(text string) bool { return strings.HasSuffix(text, "\r\n") }
	err := filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/cmd/") {
			return err
		}

		source, err := os.ReadFile(path)
		source = joint.ReplaceAll(source, nil)

		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if text, _ := strconv.Unquote(literal); strings.HasPrefix(literal, `"`) && forShell.MatchString(text) && !isMail(text) {
				texts = append(texts, text)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}
