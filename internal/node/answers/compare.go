package answers

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Report is the outcome of a comparison. Each query is either counted in Compared or has a line in NotCompared.
type Report struct {
	Compared    int
	Differences []string
	NotCompared []string
}

// Start starts a release on a copy of the state.
type Start func(context.Context) (Node, error)

// Compare asks the new release, and then the old one. Where they differ, it asks the new one again: an answer
// that depends on the clock or on the copy then differs from itself. One node runs at a time, for a third of limit.
func Compare(ctx context.Context, all []Query, oldRelease, newRelease Start, limit time.Duration) (r Report, _ error) {
	var queries []*Query
	for _, q := range all {
		if q.skipped == "" {
			queries = append(queries, &q)
		} else {
			r.omit(&q, q.skipped)
		}
	}

	after, err := newRelease.ask(ctx, queries, limit/3)
	if err != nil {
		return Report{}, fmt.Errorf("the new release: %w", err)
	}
	before, err := oldRelease.ask(ctx, queries, limit/3)
	if err != nil {
		return Report{}, fmt.Errorf("the old release: %w", err)
	}

	differing := slices.DeleteFunc(slices.Clone(queries), func(q *Query) bool {
		return obstacle(before[q], after[q]) != "" || q.difference(before[q], after[q]) == ""
	})
	again, err := newRelease.ask(ctx, differing, limit/3)
	if err != nil {
		return Report{}, fmt.Errorf("the new release, on the copy of the old one: %w", err)
	}

	for _, q := range queries {
		r.judge(q, before[q], after[q], again[q])
	}
	return r, nil
}

func (start Start) ask(ctx context.Context, queries []*Query, limit time.Duration) (map[*Query]answer, error) {
	if len(queries) == 0 {
		return nil, nil
	}

	n, err := start(ctx)
	if err != nil {
		return nil, err
	}
	defer n.Stop()

	return n.askAll(ctx, queries, limit), ctx.Err()
}

// obstacle returns the reason why two answers cannot be compared, or "".
func obstacle(before, after answer) string {
	switch {
	case before.state != "" && after.state != "":
		return "it fails in both releases, with SQLSTATE " + after.state
	case before.obstacle == after.obstacle:
		return after.obstacle
	case after.obstacle != "":
		return "in the new release, " + after.obstacle
	}
	return "in the old release, " + before.obstacle
}

// judge adds the verdict on a query. again matters only if the other answers differ.
func (r *Report) judge(q *Query, before, after, again answer) {
	if reason := obstacle(before, after); reason != "" {
		r.omit(q, reason)
		return
	}

	difference := q.difference(before, after)
	switch {
	case difference == "" && q.onlyColumns != "":
		r.omit(q, q.onlyColumns+"; its columns stay")
	case difference == "":
		r.Compared++
	case onlyVaries(before, after, again):
		r.omit(q, "it is volatile: its rows change from run to run; its columns stay")
	default:
		if changed := changedValues(before, after, again); changed != "" && q.onlyColumns == "" {
			difference += "; the values differ in: " + changed
		}
		r.Compared++
		r.Differences = append(r.Differences, q.subject+" "+difference)
	}
}

func (r *Report) omit(q *Query, reason string) {
	r.NotCompared = append(r.NotCompared, q.subject+": "+reason)
}
