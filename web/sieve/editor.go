package sieve

import (
	"cmp"
	"errors"
	"net/url"
	"strconv"
	"strings"

	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
)

var errOutdated = errors.New("the script was changed elsewhere")

// editor is the state of the editor's form.
type editor struct {
	Name, Source string // the lines of Source end in LF
	Stored       string // the name under which the script is stored; empty for a new one
	Version      string // identifies the stored text that the user has seen
	Active       bool
	Unsaved      bool   // the form has been posted, and may differ from the stored script
	Line         int    // to be marked; 0: none
	Notice       string // a catalogue key
	trial
}

// minRows is the height of an editor with a short script.
const minRows = 12

// LineNumbers returns a number for each row of the editor.
func (e *editor) LineNumbers() []int {
	numbers := make([]int, max(minRows, strings.Count(e.Source, "\n")+2))
	for i := range numbers {
		numbers[i] = i + 1
	}
	return numbers
}

// open starts to edit a stored script, a new one, or one that is made from the rules.
func (p *page) open() (_ string, err error) {
	e := &editor{}
	switch {
	case p.form.Has("rules"):
		e.Notice = "sieve.converted"
		e.Source, err = p.convertRules()
	case p.form.Has("name"):
		var s scripts.Script
		s, err = p.store.Get(p.ctx, p.account, p.form.Get("name"))
		e = &editor{Name: s.Name, Stored: s.Name, Source: withLF(s.Source), Active: s.Active,
			Version: sieve.Digest(s.Source)}
		e.Line, _ = strconv.Atoi(p.form.Get("line")) // anything else marks no line
	}
	if p.form.Has("saved") {
		e.Notice = "sieve.saved"
	}
	if err == nil {
		p.Editor = e
	}
	return "", err
}

func withLF(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

func (p *page) submit() (string, error) {
	e := &editor{Name: p.form.Get("name"), Source: withLF(p.form.Get("source")),
		Stored: p.form.Get("stored"), Version: p.form.Get("version"), Active: p.form.Has("active")}
	e.Unsaved = true
	p.Editor = e
	do := p.form.Get("do")
	if do == "search" {
		return "", nil
	}
	if _, err := sieve.Parse(e.Source); err != nil {
		return "", err
	}
	switch do {
	case "save":
		return editorPath + "?saved&name=" + url.QueryEscape(e.Name), p.save(e)
	case "try":
		e.Tried = true
	default:
		e.Notice = "sieve.valid"
	}
	return "", nil
}

// save stores, renames and activates the script as the form says. It updates e after each step, so that
// the user can continue after an error.
func (p *page) save(e *editor) error {
	old, err := p.store.Get(p.ctx, p.account, cmp.Or(e.Stored, e.Name))
	switch version := sieve.Digest(old.Source); {
	case errors.Is(err, scripts.ErrNotFound) && e.Stored != "":
		e.Stored = ""
		return errOutdated
	case errors.Is(err, scripts.ErrNotFound):
	case err != nil:
		return err
	case e.Stored == "":
		return scripts.ErrExists
	case e.Version != version:
		e.Version = version // saving again replaces the other change
		return errOutdated
	case e.Name != e.Stored:
		if err := p.note("sieve.rename", p.store.Rename(p.ctx, p.account, e.Stored, e.Name)); err != nil {
			return err
		}
		e.Stored = e.Name
	}

	// Putting a script changes its level, which a user who only renames or activates it does not ask for.
	source := withLineEndsOf(old.Source, e.Source)
	keepsLevel := e.Stored != "" && source == old.Source && (e.Name != old.Name || e.Active != old.Active)
	if !keepsLevel {
		if err := p.note("sieve.put", p.store.Put(p.ctx, p.account, e.Name, source)); err != nil {
			p.undoRename(e, old.Name)
			return err
		}
	}

	e.Stored, e.Version = e.Name, sieve.Digest(source)
	switch {
	case e.Active == old.Active:
		return nil
	case e.Active:
		return p.activate(e.Name)
	}
	return p.activate("")
}

// undoRename gives a script its name back, so that a refused form changes nothing.
func (p *page) undoRename(e *editor, name string) {
	if e.Stored != name && p.note("sieve.rename", p.store.Rename(p.ctx, p.account, e.Stored, name)) == nil {
		e.Stored = name
	}
}

// withLineEndsOf restores the line ends that a script had before it passed through the browser.
func withLineEndsOf(old, edited string) string {
	switch {
	case withLF(old) == edited:
		return old
	case strings.Contains(old, "\r\n"):
		return strings.ReplaceAll(edited, "\n", "\r\n")
	}
	return edited
}
