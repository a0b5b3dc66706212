package part

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"trivet/format/textfile"
	"trivet/internal/mail/sieve"
)

const (
	extension  = ".sieve"
	activeLink = ".dovecot.sieve"
	// originalName is the name that Dovecot too gives an active script that is no link.
	originalName = "dovecot.orig"
)

// ErrNoScripts is the error of [Dovecot.Read] for a directory without scripts.
var ErrNoScripts = errors.New("no " + extension + " files")

// Dovecot says where a user's scripts are.
type Dovecot struct {
	Dir     string   // the home directory, or the directory of the scripts
	Active  string   // the link to the active script; empty: search for it
	Global  string   // the directory of the scripts for "include :global"; may be empty
	Skip    []string // names of scripts to leave out
	Charset string   // of the scripts that are not UTF-8
}

// Set holds a user's scripts.
type Set struct {
	Sources map[string]string // by name
	Active  string            // empty: none
	Skipped []string

	globals map[string]bool // names of the global scripts that were copied
	charset string
}

// Names returns the names of the scripts, sorted.
func (s *Set) Names() []string { return slices.Sorted(maps.Keys(s.Sources)) }

// Read reads and checks the scripts, with copies of the global scripts that they include.
func (d Dovecot) Read() (*Set, error) {
	dir, err := d.scriptDir()
	if err != nil {
		return nil, err
	}
	set := &Set{Sources: map[string]string{}, globals: map[string]bool{}, charset: d.Charset}
	links, err := set.readDir(dir, d.Skip)
	if err != nil {
		return nil, err
	}
	if d.Active == "" {
		d.Active, err = findActive(dir, links)
	}
	if err == nil && d.Active != "" {
		err = set.readActive(d.Active)
	}
	if err != nil {
		return nil, err
	}
	for _, link := range links {
		if active, _ := filepath.Abs(d.Active); link != active {
			set.Skipped = append(set.Skipped, strings.TrimSuffix(filepath.Base(link), extension))
		}
	}
	if len(set.Sources) == 0 {
		return nil, fmt.Errorf("%s has %w; name the user's home or sieve directory", d.Dir, ErrNoScripts)
	}
	var problems []error
	for _, name := range set.Names() {
		problems = append(problems, set.check(name, d.Global))
	}
	return set, errors.Join(problems...)
}

func (d Dovecot) scriptDir() (string, error) {
	below := filepath.Join(d.Dir, "sieve")
	switch info, err := os.Lstat(below); {
	case err == nil && info.Mode()&fs.ModeSymlink != 0:
		return "", fmt.Errorf("%s is a link; if its target is this user's, name that directory", below)
	case err == nil && info.IsDir():
		return filepath.Abs(below)
	}
	return filepath.Abs(d.Dir)
}

// readDir reads the scripts in dir, and returns the paths of the links among them.
func (s *Set) readDir(dir string, skip []string) (links []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		switch name, is := strings.CutSuffix(e.Name(), extension); {
		case !is || e.Name() == activeLink || strings.HasPrefix(name, "._"): // "._": macOS metadata
		case slices.Contains(skip, name):
			s.Skipped = append(s.Skipped, name)
		case e.Type()&fs.ModeSymlink != 0:
			links = append(links, filepath.Join(dir, e.Name()))
		default:
			if s.Sources[name], err = s.readScript(dir, e.Name()); err != nil {
				return nil, err
			}
		}
	}
	return links, nil
}

// findActive returns the path of the active link, or "" if there is none. Installations have it in
// the directory of the scripts or beside it.
func findActive(dir string, links []string) (string, error) {
	for _, name := range []string{activeLink, "../" + activeLink, "../dovecot.sieve", "../.sieve"} {
		path := filepath.Join(dir, name)
		if info, err := os.Lstat(path); err == nil && !info.IsDir() {
			links = append(links, path)
		}
	}
	if len(links) > 1 {
		return "", fmt.Errorf("each of %s may name the active script; choose one with --active",
			strings.Join(links, ", "))
	}
	return cmp.Or(links...), nil
}

// readActive sets Active from a link or a file. A link is not followed, because an absolute one
// breaks when the directory is copied from another server.
func (s *Set) readActive(path string) error {
	if target, err := os.Readlink(path); err == nil {
		s.Active = strings.TrimSuffix(filepath.Base(target), extension)
		if _, found := s.Sources[s.Active]; !found {
			return fmt.Errorf("%s points to %s, which is missing or skipped; name the active script's "+
				"file with --active", path, target)
		}
		return nil
	}
	source, err := s.readScript(filepath.Dir(path), filepath.Base(path))
	if err != nil {
		return err
	}
	own := strings.TrimSuffix(filepath.Base(path), extension)
	for _, name := range append([]string{own}, s.Names()...) {
		if had, found := s.Sources[name]; found && had == source { // a copy has resolved the link
			s.Active = name
			return nil
		}
	}
	if _, taken := s.Sources[originalName]; taken {
		return fmt.Errorf("%s needs the name %q, which another script has; rename that or --skip it",
			path, originalName)
	}
	s.Active, s.Sources[originalName] = originalName, source
	return nil
}

// readScript reads a regular file within dir, whose content its user may have chosen.
func (s *Set) readScript(dir, name string) (string, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return "", fmt.Errorf("in %s: %w", dir, err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", f.Name())
	}
	source, err := io.ReadAll(io.LimitReader(f, sieve.MaxScriptBytes+1))
	if err != nil {
		return "", err
	}
	if len(source) > sieve.MaxScriptBytes {
		return "", fmt.Errorf("%s is larger than %d KiB; split it", f.Name(), sieve.MaxScriptBytes>>10)
	}

	text, err := textfile.Convert(source, s.charset)
	if err != nil {
		return "", fmt.Errorf("%s: %w", f.Name(), err)
	}
	return string(text), nil
}
