package part

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"trivet/internal/mail/sieve"
)

// globalPrefix begins the name of the user's copy of a global script.
const globalPrefix = "global."

var (
	// includes matches an include command, with its start and its script's name as groups. It also
	// matches comments and strings, so that text within them is passed over.
	includes = regexp.MustCompile(`(?is)#[^\n]*|/\*.*?\*/|"(?:[^"\\]|\\.)*"|\btext:.*?\n\.\r?\n|` +
		`(\binclude(?:\s*:\w+)*\s*)"([^"\\]*)"`)
	globalTag = regexp.MustCompile(`(?i):global\b`)
)

// check resolves the includes of a script and checks its syntax. Trivet has no global scripts, so
// each becomes a script of the user's.
func (s *Set) check(name, globalDir string) (err error) {
	s.Sources[name] = includes.ReplaceAllStringFunc(s.Sources[name], func(text string) string {
		match := includes.FindStringSubmatch(text)
		start, included := match[1], match[2]
		optional := strings.Contains(strings.ToLower(start), ":optional")
		if globalTag.MatchString(start) {
			err = cmp.Or(err, s.copyGlobal(included, globalDir, optional))
			return globalTag.ReplaceAllString(start, ":personal") + `"` + globalPrefix + included + `"`
		}
		if _, found := s.Sources[included]; start != "" && !found && !optional {
			err = cmp.Or(err, fmt.Errorf("it includes %q, which is missing or skipped", included))
		}
		return text
	})
	if err == nil {
		_, err = sieve.Parse(s.Sources[name])
	}
	if err != nil {
		return fmt.Errorf("script %q: %w", name, err)
	}
	return nil
}

func (s *Set) copyGlobal(name, dir string, optional bool) error {
	copied := globalPrefix + name
	switch _, taken := s.Sources[copied]; {
	case s.globals[name]:
		return nil
	case taken:
		return fmt.Errorf("the copy of the global script %q needs the name %q; rename that script",
			name, copied)
	case dir == "":
		return fmt.Errorf("it includes the global script %q; name Dovecot's sieve_global directory "+
			"with --global", name)
	}
	source, err := s.readScript(dir, name+extension)
	if optional && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	s.Sources[copied], s.globals[name] = source, true
	return s.check(copied, dir)
}
