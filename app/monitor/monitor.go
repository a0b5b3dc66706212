package monitor

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	keptTraces = 100
	keptGroups = 50
)

// Trace records one event: a request, a message, a scheduled run or the application's start.
type Trace struct {
	ID         string        `json:"id"`
	Start      time.Time     `json:"start"`
	Deployment int           `json:"deployment"`
	Name       string        `json:"name"`
	Status     int           `json:"status,omitempty"`
	Duration   time.Duration `json:"duration_ns"`
	CPU        time.Duration `json:"cpu_ns"`
	Memory     int64         `json:"memory_bytes"` // peak heap size of the isolate
	Error      string        `json:"error,omitempty"`
	Spans      []Span        `json:"spans,omitempty"`
}

// Span is a step of an event. It has no parameters, query strings or bodies.
type Span struct {
	Offset   time.Duration `json:"offset_ns"`
	Duration time.Duration `json:"duration_ns"`
	Kind     string        `json:"kind"`
	Text     string        `json:"text"`
	Error    string        `json:"error,omitempty"`
}

// Group aggregates errors of the same type and source location.
type Group struct {
	Key   string    `json:"key"`
	Count int64     `json:"count"`
	First time.Time `json:"first"`
	Last  Trace     `json:"last"`
}

// Usage holds the totals and peaks of a set of events.
type Usage struct {
	Events     int64         `json:"events"`
	Failures   int64         `json:"failures"`
	Duration   time.Duration `json:"duration_ns"`
	CPU        time.Duration `json:"cpu_ns"`
	PeakCPU    time.Duration `json:"peak_cpu_ns"`
	PeakMemory int64         `json:"peak_memory_bytes"`
}

// MeanCPU returns the mean CPU time per event.
func (u Usage) MeanCPU() time.Duration { return u.CPU / time.Duration(max(u.Events, 1)) }

// MeanDuration returns the mean wall time per event.
func (u Usage) MeanDuration() time.Duration { return u.Duration / time.Duration(max(u.Events, 1)) }

func (u *Usage) add(other Usage) {
	u.Events += other.Events
	u.Failures += other.Failures
	u.Duration += other.Duration
	u.CPU += other.CPU
	u.PeakCPU = max(u.PeakCPU, other.PeakCPU)
	u.PeakMemory = max(u.PeakMemory, other.PeakMemory)
}

// Millis formats a duration in milliseconds for display.
func Millis(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }

// Report holds the data of one or more monitors. Errors and traces are sorted newest first.
type Report struct {
	Usage  Usage   `json:"usage"`
	Errors []Group `json:"errors"`
	Traces []Trace `json:"traces"`
}

// Merge adds another report.
func (r *Report) Merge(other Report) {
	r.Usage.add(other.Usage)
	for _, g := range other.Errors {
		r.addGroup(g)
	}
	r.Traces = append(r.Traces, other.Traces...)
	slices.SortFunc(r.Traces, newestFirst)
}

// Trace finds a trace by its id.
func (r *Report) Trace(id string) (Trace, bool) {
	if i := slices.IndexFunc(r.Traces, func(t Trace) bool { return t.ID == id }); i >= 0 {
		return r.Traces[i], true
	}
	if i := slices.IndexFunc(r.Errors, func(g Group) bool { return g.Last.ID == id }); i >= 0 {
		return r.Errors[i].Last, true
	}
	return Trace{}, false
}

func newestFirst(a, b Trace) int { return b.Start.Compare(a.Start) }

func (r *Report) addGroup(g Group) {
	if i := slices.IndexFunc(r.Errors, func(old Group) bool { return old.Key == g.Key }); i >= 0 {
		old := r.Errors[i]
		r.Errors = slices.Delete(r.Errors, i, i+1)
		g.Count += old.Count
		g.First = slices.MinFunc([]time.Time{g.First, old.First}, time.Time.Compare)
		g.Last = slices.MinFunc([]Trace{g.Last, old.Last}, newestFirst)
	}
	r.Errors = append(r.Errors, g)
	slices.SortFunc(r.Errors, func(a, b Group) int { return newestFirst(a.Last, b.Last) })
	r.Errors = r.Errors[:min(len(r.Errors), keptGroups)]
}

var (
	topFrame = regexp.MustCompile(`\n +(at .*)`)
	numbers  = regexp.MustCompile(`\d+`)
)

// keyOf returns an error's grouping key, which omits details that vary between occurrences.
func keyOf(text string) string {
	if frame := topFrame.FindStringSubmatch(text); frame != nil {
		return text[:strings.IndexAny(text, ":\n")] + " " + frame[1]
	}
	return numbers.ReplaceAllString(text, "N")
}

// Monitor records the events of one environment of a site. The zero value is ready to use.
type Monitor struct {
	mu   sync.Mutex
	kept Report // Traces is a ring buffer
}

// Add records an event that has ended.
func (m *Monitor) Add(t Trace) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &m.kept
	if len(r.Traces) < keptTraces {
		r.Traces = append(r.Traces, t)
	} else {
		r.Traces[r.Usage.Events%keptTraces] = t
	}
	r.Usage.add(Usage{
		Events: 1, Duration: t.Duration, CPU: t.CPU, PeakCPU: t.CPU, PeakMemory: t.Memory,
	})
	if t.Error != "" {
		r.Usage.Failures++
		r.addGroup(Group{Key: keyOf(t.Error), Count: 1, First: t.Start, Last: t})
	}
}

// Report returns a copy of the recorded data.
func (m *Monitor) Report() (r Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.Merge(m.kept)
	return r
}

// Clear discards all recorded data.
func (m *Monitor) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kept = Report{}
}
