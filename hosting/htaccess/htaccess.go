// Package htaccess finds out whether Apache would keep a file from the public, because people bring their folders
// from Apache. It tells only open from closed: whom a closed folder admits is for the site's rules to say.
//
// As in Apache, a folder inherits from those above it, and Files sections come after all folders. So Akismet can
// deny its whole folder, and then open its style sheets by name.
package htaccess

import (
	"cmp"
	"net/http"
	"path"
)

// Name is the name of the files.
const Name = ".htaccess"

// Closure says which .htaccess keeps a file from the public.
type Closure struct {
	Folder string // ends with a slash
	ByName bool   // a Files section closes only some names
	// Within closes the file even without this Files section. It may be nil.
	Within *Closure

	fault error
}

func (c *Closure) Error() string {
	if c.fault != nil {
		return c.Folder + Name + " cannot be read: " + c.fault.Error()
	}
	return c.Folder + Name + " restricts access"
}

// Lookup returns the .htaccess of a folder such as "/" or "/a/", or nil. With more, it asks for the folders below.
type Lookup func(folder string) (_ *File, more bool)

// Check returns what closes a file to a method, or nil. name is clean, and begins with a slash.
func Check(lookup Lookup, method, name string) *Closure {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	type placed struct {
		*File
		folder string
	}

	var files []placed
	a := access{method: method}
	for i, more := 0, true; i < len(name) && more; i++ {
		if name[i] != '/' {
			continue
		}

		var f *File
		if f, more = lookup(name[:i+1]); f == nil {
			continue
		}
		if f.fault != nil {
			return &Closure{Folder: name[:i+1], fault: f.fault}
		}
		a.apply(f.folder, true, Closure{Folder: name[:i+1]})
		files = append(files, placed{f, name[:i+1]})
	}

	_, base := path.Split(name)
	for _, f := range files {
		for _, s := range f.named {
			if len(s.directives) > 0 && s.matches(base) {
				a.apply(s.directives, !s.inexact, s.closure(f.folder, a.closure()))
			}
		}
	}
	return a.closure()
}

// closure returns what a section of a folder's file closes. <Files *> closes the folder itself.
func (s *section) closure(folder string, within *Closure) Closure {
	all := s.matches("any-file") && s.matches("any.file")
	return Closure{Folder: folder, ByName: !all, Within: within}
}

// access is the state of Apache's two checks: Require, and the older Allow and Deny.
type access struct {
	method          string
	require, host   verdict
	eitherSatisfies bool
	last            *Closure // the most specific
}

type verdict struct {
	closed *Closure
	open   bool // explicitly
}

// apply lets the directives of a folder or section replace what it inherits.
func (a *access) apply(directives []directive, mayOpen bool, place Closure) {
	var found, certain kind
	for _, d := range directives {
		if d.limit.selects(a.method) {
			found |= d.kind
			if d.mayOpen && mayOpen {
				certain |= d.kind
			}
		}
	}

	switch {
	case found&requireSome != 0, found&authType != 0 && certain&requireNothing == 0:
		a.close(&a.require, place)
	case certain&requireNothing != 0:
		a.require = verdict{open: true}
	}

	switch allowed := certain&allowAll != 0; {
	case found&allowFirst != 0 && (!allowed || found&denyAll != 0), found&denyAll != 0 && !allowed:
		a.close(&a.host, place)
	case allowed:
		a.host = verdict{open: true}
	}

	a.eitherSatisfies = (a.eitherSatisfies || certain&satisfyAny != 0) && found&satisfyAll == 0
}

// close also ends an inherited "Satisfy any", which would void every restriction below it.
func (a *access) close(v *verdict, place Closure) {
	a.last, a.eitherSatisfies = new(place), false
	*v = verdict{closed: a.last}
}

func (a *access) closure() *Closure {
	switch {
	case a.eitherSatisfies && (a.require.open || a.host.open):
		return nil
	case a.require.closed != nil && a.host.closed != nil:
		return a.last
	}
	return cmp.Or(a.require.closed, a.host.closed)
}
