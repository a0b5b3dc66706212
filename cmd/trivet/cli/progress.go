package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"trivet/internal/base/printable"
)

// ProgressBar shows progress on a terminal. It prints nothing to other outputs.
type ProgressBar struct {
	out         io.Writer // nil: silent
	label       string
	done, total int
	shown       time.Time
	started     time.Time
}

func NewProgressBar(out io.Writer, quiet bool) *ProgressBar {
	out = printable.Unwrap(out) // the bar needs carriage returns
	f, ok := out.(*os.File)
	if quiet || !ok || !term.IsTerminal(int(f.Fd())) {
		return &ProgressBar{}
	}
	return &ProgressBar{out: out}
}

// Begin starts a new bar with a label and a total number of steps.
func (p *ProgressBar) Begin(label string, total int) {
	p.End()
	p.label, p.done, p.total, p.started = printable.Escape(label), 0, total, time.Now()
	p.show(true)
}

func (p *ProgressBar) Step(n int) {
	p.done += n
	p.show(p.done == p.total)
}

// Reach sets the absolute progress, and starts a new bar if the label has changed.
func (p *ProgressBar) Reach(label string, done, total int) {
	if p.label != label {
		p.Begin(label, total)
	}
	p.done, p.total = min(done, total), total
	p.show(done == total)
}

const (
	barWidth = 30
	barEvery = 100 * time.Millisecond
)

func (p *ProgressBar) show(now bool) {
	if p.out == nil || p.total == 0 || !now && time.Since(p.shown) < barEvery {
		return
	}
	p.shown = time.Now()
	filled := barWidth * p.done / p.total
	rate := float64(p.done) / max(time.Since(p.started).Seconds(), 0.001)
	fmt.Fprintf(p.out, "\r%-24.24s [%s%s] %d of %d, %.0f/s ", p.label, strings.Repeat("#", filled),
		strings.Repeat(" ", barWidth-filled), p.done, p.total, rate)
}

// End finishes the current bar with a newline.
func (p *ProgressBar) End() {
	if p.out != nil && p.total > 0 {
		fmt.Fprintln(p.out)
	}
	p.total = 0
}
