package automation

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"trivet/internal/feature/querymail"
	"trivet/node/replica"
)

// logLines receives the entries of a log.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func TestPanicEndsOnlyItsTask(t *testing.T) {
	lines := make(logLines, 1)
	// Without a service for schedules, running one panics.
	p := &Part{replica: &replica.Replica{}, queries: make(chan struct{}, 1)}
	p.replica.Log = slog.New(slog.NewTextHandler(lines, nil))
	ctx, cancel := context.WithCancel(t.Context())
	defer p.tasks.Wait()
	defer cancel()
	p.start(ctx, task{"scheduled query", 1}, func() error { return p.runDue(ctx, querymail.Schedule{}) })
	if line := <-lines; !strings.Contains(line, "nil pointer") || len(p.queries) != 0 {
		t.Errorf("%d slots are taken after %s", len(p.queries), line)
	}
}
