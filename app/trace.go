package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"trivet/app/monitor"
	"trivet/app/wire"
)

const (
	maxText  = 4 << 10
	maxLabel = 300
	maxLines = 200 // most log lines for one event
	maxSpans = 100
)

var sourceLine = regexp.MustCompile(`([^ (]+:\d+):\d+`)

// clean redacts, truncates and sanitises untrusted text for storage and display.
func (r *Runner) clean(text string, limit int) string {
	return printable(r.redactor.hide(text), limit)
}

func printable(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + "…"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' {
			return ' '
		}
		return r
	}, text)
}

// log handles a console line, or an error thrown outside the handler.
func (e *event) log(f wire.Frame) {
	var head struct {
		Level, Stack string
		Uncaught     bool
	}
	if json.Unmarshal(f.Head, &head) != nil || head.Uncaught {
		e.fail(errors.New(string(f.Body)))
		return
	}
	text := string(f.Body)
	if at := sourceLine.FindStringSubmatch(printable(head.Stack, maxText)); at != nil {
		text = at[1] + ": " + text
	}
	e.span("log", text, time.Now(), nil)
	switch head.Level {
	case "error": // frameworks catch what a handler throws, and log it
		e.fail(errors.New(text))
	case "warn":
		e.print("warn", e.clean(text, maxText))
	default:
		e.print("info", e.clean(text, maxText))
	}
}

// fail logs an error. The first error is also recorded in the trace.
func (e *event) fail(err error) {
	if errors.Is(err, context.Canceled) { // the client has left
		return
	}
	text := e.clean(err.Error(), maxText)
	e.mu.Lock()
	isNew := text != e.trace.Error && e.trace.Name != ""
	e.trace.Error = cmp.Or(e.trace.Error, text)
	e.mu.Unlock()
	if isNew {
		e.print("error", text)
	}
}

func (e *event) print(level, text string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.lines++; e.lines == maxLines+1 {
		level, text = "warn", fmt.Sprintf("more than %d lines; the rest is left out", maxLines)
	}
	if e.lines <= maxLines+1 {
		e.Log(level, "["+e.trace.ID+"] "+text)
	}
}

func (e *event) span(kind, text string, start time.Time, err error) {
	s := monitor.Span{Kind: kind, Text: e.clean(text, maxLabel), Duration: time.Since(start)}
	if err != nil {
		s.Error = e.clean(err.Error(), maxLabel)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	s.Offset = start.Sub(e.trace.Start)
	if !e.over && len(e.trace.Spans) < maxSpans {
		e.trace.Spans = append(e.trace.Spans, s)
	}
}

// forget prevents the event's trace from being published.
func (e *event) forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.trace.Name = ""
}

// publish passes the trace to the monitor. The caller must hold e.mu.
func (e *event) publish() {
	if e.trace.Name == "" {
		return
	}
	e.trace.Duration = time.Since(e.trace.Start)
	slices.SortStableFunc(e.trace.Spans, func(a, b monitor.Span) int {
		return cmp.Compare(a.Offset, b.Offset)
	})
	e.Monitor.Add(e.trace)
}
