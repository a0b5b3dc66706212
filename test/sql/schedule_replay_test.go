package sql

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/postgres"
)

// After an allowance the servers no longer run in step. This file then has PostgreSQL repeat what Trivet has
// done, one transaction after the other.

// allowedAnswer is an answer that has differed from PostgreSQL's.
type allowedAnswer struct {
	sent             []sentStatement // of its transaction, up to the answer
	seen, concurrent []int           // the sessions that had committed, by whether it must have seen them
}

// committed returns the sessions whose transaction has committed.
func (c *comparison) committed() (sessions []int) {
	for session, sent := range c.sent {
		if sent == nil {
			continue
		}
		if result := c.last(session).result; result == "COMMIT" || !c.hasBegun(session) && !isError(result) && result != stillWaits {
			sessions = append(sessions, session)
		}
	}
	return sessions
}

// noteAnswers records the answers of a step that an allowance has covered.
func (c *comparison) noteAnswers(running, waiters []int) {
	for _, session := range running {
		last := c.last(session)
		if last.result == c.theirs.results[session] || last.result == stillWaits || isRefusal(last.result) ||
			last.sql == "COMMIT" || last.showsConcurrency() {
			continue
		}

		a := allowedAnswer{sent: slices.Clone(c.sent[session])}
		for _, other := range c.committed() {
			switch {
			case other == session:
			case c.levels[session] == readCommitted && !slices.Contains(waiters, other):
				a.seen = append(a.seen, other)
			default:
				a.concurrent = append(a.concurrent, other)
			}
		}
		c.allowed = append(c.allowed, a)
	}
}

// isRight reports whether PostgreSQL gives an answer after the transactions that it has seen, and any of the
// concurrent ones.
func (c *comparison) isRight(a allowedAnswer) bool {
	if len(a.concurrent) > 0 {
		return c.isRight(allowedAnswer{a.sent, a.seen, a.concurrent[1:]}) ||
			c.isRight(allowedAnswer{a.sent, slices.Concat(a.seen, a.concurrent[:1]), a.concurrent[1:]})
	}

	last := a.sent[len(a.sent)-1]
	return inSomeOrder(nil, a.seen, func(order []int) bool {
		defer c.theirs.rollBack()
		return c.repeatAll(order) && c.repeat(a.sent[:len(a.sent)-1]) && resultOf(c.theirs.conns[0], last.bare()) == last.result
	})
}

// addsUp reports whether the committed writes give their results and these rows in some order.
func (c *comparison) addsUp(rows string) bool {
	return inSomeOrder(nil, c.committed(), func(order []int) bool {
		defer c.theirs.rollBack()
		return c.repeatAll(order) && c.theirs.must(c.rows) == rows
	})
}

// inSomeOrder reports whether the sessions of first, followed by the others in some order, pass a test.
func inSomeOrder(first, others []int, passes func([]int) bool) bool {
	for i := range others {
		if inSomeOrder(slices.Concat(first, others[i:i+1]), slices.Concat(others[:i], others[i+1:]), passes) {
			return true
		}
	}
	return len(others) == 0 && passes(first)
}

func (c *comparison) repeatAll(order []int) bool {
	c.theirs.must(c.reset)
	return !slices.ContainsFunc(order, func(session int) bool {
		return !c.repeat(c.sent[session]) || resultOf(c.theirs.conns[0], "COMMIT") != "COMMIT"
	})
}

var (
	isWrite   = regexp.MustCompile(`^(INSERT|UPDATE|DELETE|ALTER|SELECT withdraw|SELECT charge)`).MatchString
	beginning = regexp.MustCompile(`^BEGIN[^;]*; `)
)

func (s sentStatement) bare() string { return beginning.ReplaceAllString(s.sql, "") }

// repeat begins a transaction with the writes that have changed something, and reports whether their results are
// Trivet's. A subquery takes no lock, so it is replaced by what it has read.
func (c *comparison) repeat(sent []sentStatement) bool {
	resultOf(c.theirs.conns[0], "BEGIN")
	return !slices.ContainsFunc(sent, func(s sentStatement) bool {
		sql := strings.NewReplacer("(SELECT sum(n) FROM account)", strings.Trim(s.result, "[]"),
			"(SELECT count(*) FROM sale)", "0").Replace(s.bare())
		return isWrite(sql) && !strings.HasSuffix(s.result, " 0") && resultOf(c.theirs.conns[0], sql) != s.result
	})
}

func TestReplayFindsALostUpdate(t *testing.T) {
	t.Parallel()
	c := &comparison{schedule: &schedule{topic: topics[0]}, theirs: newPeerGroup(t, postgres.Start(t), "replay")}

	const deposit = "UPDATE account SET n = n + 90 WHERE id = 1 RETURNING n"
	for balance, want := range map[string]bool{"190": true, "100": false} {
		c.sent[0] = []sentStatement{{deposit, "[" + balance + "]"}}
		c.sent[1] = []sentStatement{{deposit, "[100]"}}

		answer := c.isRight(allowedAnswer{sent: c.sent[0], seen: []int{1}})
		rows := c.addsUp("[1 " + balance + "][2 60][3 60]")
		if answer != want || rows != want {
			t.Errorf("with the balance %s: the answer passes: %v, the rows: %v; want %v", balance, answer, rows, want)
		}
	}
}
