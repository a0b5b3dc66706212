package database

import (
	"context"
	"errors"
	"maps"
	"time"
)

// The statements of a client's pipeline travel to the leader in one request. The leader executes each as
// an ordinary step, and stops where the session must have its say. The session then runs them one by one as
// usual, and finds their answers waiting. COMMIT is never among them, so an error on the session's own node
// still undoes them.

// earlyAnswer is the leader's answer to a statement that the session has yet to run.
type earlyAnswer struct {
	Answer
	sql string
}

var errOutOfOrder = errors.New("the statements of a pipeline were not run as announced")

// sendable returns [Statement.Following] as the leader needs it, or nil if each statement must go alone.
func (s *Session) sendable(ctx context.Context, following []Statement) []Statement {
	if !s.abortOnError {
		return nil
	}

	following = s.submitted(ctx, following)
	for i := range following {
		following[i].Context = nil // the leader continues that of the first
	}
	return following
}

// exchange is like [Host.RunElsewhere] for one step, whose answer may be here already.
// It sends the following statements along, and keeps their answers for later calls.
func (c *stepClient) exchange(ctx context.Context, j Job) (answers []Answer, asked bool, err error) {
	if len(c.ahead) > 0 && j.Step.Kind != stepRollBack && j.Step.Kind != stepInspect && j.Step.Kind != stepDescribe {
		next := c.ahead[0]
		c.ahead = c.ahead[1:]
		if j.Step.Kind != stepRun || j.Statements[0].SQL != next.sql {
			return nil, true, errOutOfOrder
		}
		return []Answer{next.Answer}, true, nil
	}

	following := j.Statements[0].Following
	j.Step.Following = following
	answers, asked, err = c.d.host.RunElsewhere(ctx, []Job{j})
	if err != nil || len(answers) != 1 || answers[0].Step == nil {
		return answers, asked, err
	}

	early := answers[0].Step.Following
	for i := range min(len(early), len(following)) {
		c.ahead = append(c.ahead, earlyAnswer{early[i], following[i].SQL})
	}
	return answers, asked, nil
}

// dropAhead forgets the answers that an error has made needless. It reports whether ROLLBACK TO can undo
// their statements, which it cannot while the last one is unfinished.
func (c *stepClient) dropAhead() bool {
	if len(c.ahead) == 0 {
		return true
	}

	last := c.ahead[len(c.ahead)-1].Step
	c.ahead = nil
	return last != nil && last.Open && !last.Blocked
}

// serveSteps executes the step of a session on another node, and as many of the following ones as it can.
func (d *Database) serveSteps(ctx context.Context, j Job) Answer {
	began := time.Now()
	first := d.serveStep(ctx, j)

	last := first
	lastBegan := began
	var bytes int64
	for _, in := range j.Step.Following {
		if !last.letsNextRun() {
			break
		}
		bytes += last.Result.Rows[0].size
		if bytes > quickReadBytes || time.Since(began) > pollTime {
			break
		}

		j.advance(last.Step.Outcome, time.Since(lastBegan), in)
		lastBegan = time.Now()
		last = d.serveStep(ctx, j)
		first.Step.Following = append(first.Step.Following, last)
	}
	return first
}

// letsNextRun reports whether a step has succeeded, without changing what later statements mean.
func (a Answer) letsNextRun() bool {
	r := a.Step
	if a.Err != nil || !r.Open || r.Blocked || r.More || r.Redefined || r.Outcome.Kind.Needs == PrivilegeOwn {
		return false
	}

	report := r.Outcome.Report
	return report == nil || len(report.Settings) == 0 && len(report.Locks) == 0
}

// advance turns the job of a finished step into the one that its session would send for the next statement.
// That statement's time advances by took, so it stays on the clock of the session's node.
func (j *Job) advance(done Outcome, took time.Duration, next Statement) {
	next.Context = j.Statements[0].Context.Clone()
	if next.Context != nil {
		next.Context.Received += took.Microseconds()
	}
	if next.Context != nil && done.Report != nil {
		if next.Context.Drawn == nil {
			next.Context.Drawn = map[int64]int64{}
		}
		maps.Copy(next.Context.Drawn, done.Report.Drawn)
	}

	if !done.Kind.ReadOnly {
		j.LastID = done.LastInsertID
	}

	// All statements had arrived when the first query asked the majority.
	next.Confirm = j.Statements[0].Confirm && !j.Statements[0].isQuery()
	j.Statements = []Statement{next}
	j.Step.First = false
}
