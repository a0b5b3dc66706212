// Package opening has the rule for a change of access that would open more than it names: it does without that, or is
// refused, unless the request has keep_closed=false. The change then calls [Record], and its result names both.
package opening

import (
	"context"
	"fmt"
	"strings"
	"sync"
)

// Level is the feature level from which folders and calendars can be kept closed.
const Level = 19

// Wider begins each note on a way in which a site admits more visitors.
const Wider = "access is wider: "

// Kind is a kind of thing that can be opened.
type Kind string

// The kinds.
const (
	Folder   Kind = "folder"
	Calendar Kind = "calendar"
	Site     Kind = "site"
)

// Item is something that a change opens besides what it names.
type Item struct {
	Kind Kind
	Name string
	// Of is the owner's address, or a site's environment.
	Of string
	// How is the colleague who gets access, or the way in which a site opens.
	How string
}

func (i Item) String() string {
	if i.Kind == Site {
		return fmt.Sprintf("the site %s (%s): %s", i.Name, i.Of, i.How)
	}
	return fmt.Sprintf("the %s %q of %s, to %s", i.Kind, i.Name, i.Of, i.How)
}

type opensKey struct{}

// KeepClosed returns the context for a request with its keep_closed, which is true unless it is given. A step of a
// larger request keeps that request's value.
func KeepClosed(ctx context.Context, given *bool) context.Context {
	if given == nil {
		return ctx
	}
	return context.WithValue(ctx, opensKey{}, !*given)
}

// KeepsClosed reports whether a change must keep closed what it does not name.
func KeepsClosed(ctx context.Context) bool { return ctx.Value(opensKey{}) != true }

// Describe lists items in one line.
func Describe(items []Item) string { return strings.Join(texts(items), "; ") }

func texts(items []Item) (all []string) {
	for _, i := range items {
		all = append(all, i.String())
	}
	return all
}

// Log collects what the changes of a request have opened or kept closed.
type Log struct {
	outer *Log

	mu           sync.Mutex
	opened, kept []Item
}

type logKey struct{}

// Collect returns a context whose changes are recorded in a new log, and in those that the context already has.
func Collect(ctx context.Context) (context.Context, *Log) {
	outer, _ := ctx.Value(logKey{}).(*Log)
	l := &Log{outer: outer}
	return context.WithValue(ctx, logKey{}, l), l
}

// Record notes what a stored change has opened, or kept closed.
func Record(ctx context.Context, items []Item, kept bool) {
	for l, _ := ctx.Value(logKey{}).(*Log); l != nil; l = l.outer {
		l.mu.Lock()
		if kept {
			l.kept = append(l.kept, items...)
		} else {
			l.opened = append(l.opened, items...)
		}
		l.mu.Unlock()
	}
}

// Opened returns the names of the items of one kind that were opened.
func (l *Log) Opened(kind Kind) (names []string) {
	for _, i := range l.opened {
		if i.Kind == kind {
			names = append(names, i.Name)
		}
	}
	return names
}

// Result is the part of an operation's result that names what it opens.
type Result struct {
	Opens []string `json:"opens,omitempty" help:"what the change opens besides what it names"`
	Kept  []string `json:"kept_closed,omitempty" help:"what it would have opened with keep_closed=false"`
}

// Result describes what was recorded.
func (l *Log) Result() Result { return Result{texts(l.opened), texts(l.kept)} }

// OpeningNotes returns the lines that a command prints on standard error.
func (r Result) OpeningNotes() (lines []string) {
	for _, text := range r.Opens {
		lines = append(lines, "this also opens "+text)
	}
	for _, text := range r.Kept {
		lines = append(lines, "kept closed: "+text)
	}

	if len(r.Kept) > 0 {
		lines = append(lines, "to open that too, add --keep-closed=false")
	}
	return lines
}
