package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailtrace"
	"trivet/paging"
	"trivet/storage/engine"
	"trivet/storage/journal"
)

// Limits of a search.
const (
	maxQueryBytes = 500
	maxScanWords  = 8  // words that SQLite filters by
	maxAttempts   = 20 // listed for a message that is refused repeatedly
	maxAnonymous  = 10 // results for submissions without a login, on top of mailtrace.MaxResults
)

// SearchTraces returns the newest accepted and refused messages that match q, with their outcomes,
// as far as the viewer of q may see them.
func (s *Store) SearchTraces(ctx context.Context, q mailtrace.Query) ([]Traced, error) {
	if len(q.Text) > maxQueryBytes {
		return nil, engine.Fail("trace", engine.KindInvalid,
			fmt.Sprintf("a search can have at most %d bytes; use fewer words", maxQueryBytes))
	}

	v, err := s.viewerOf(ctx, q)
	if err != nil {
		return nil, err
	}

	var found, anonymous []Traced
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		search := traceSearch{q, v, c}
		accepted, err := search.accepted(ctx)
		if err != nil {
			return err
		}
		refused, err := search.refused(journal.JournalRefusal, mailtrace.MaxResults)
		if err != nil {
			return err
		}

		found = append(accepted, refused...)
		anonymous, err = search.refused(journal.JournalAnonymous, maxAnonymous)
		return err
	})

	// A stranger who tries to submit as ann@ must not push Ann's own mail out of the results.
	slices.SortStableFunc(found, newestFirst)
	found = append(found[:min(len(found), mailtrace.MaxResults)], anonymous...)
	slices.SortStableFunc(found, newestFirst)
	return found, engine.ReadError("trace", err)
}

func newestFirst(a, b Traced) int { return b.Events[0].At.Compare(a.Events[0].At) }

// traceSearch is one run of a query.
type traceSearch struct {
	query  mailtrace.Query
	viewer viewer
	conn   *engine.Conn
}

// scan runs a SELECT that ends with a WHERE clause, newest row first. It skips the rows whose
// columns lack a word of the query; the caller does the exact comparison.
func (s traceSearch) scan(sql string, args []any, columns string, row func(*sqlite.Stmt) bool) error {
	words := s.query.Words()
	filter := paging.Request{Search: strings.Join(words[:min(len(words), maxScanWords)], " ")}

	condition, patterns, err := filter.Where("concat_ws(' ', " + columns + ")")
	if err != nil {
		return err
	}
	return s.conn.Rows(sql+" AND "+condition+" ORDER BY id DESC", row, append(args, patterns...)...)
}

// accepted returns the matching traces.
func (s traceSearch) accepted(ctx context.Context) (found []Traced, err error) {
	const columns = "name, subject, author, sender, origin, on_for, delivered, queued, sent_to"
	visible, args := s.viewer.trails()
	seen := map[string]bool{"": true} // erased traces have no name
	scanErr := s.scan("SELECT name FROM trail t WHERE "+visible, args, columns,
		func(st *sqlite.Stmt) bool {
			if name := st.ColumnText(0); !seen[name] {
				seen[name] = true
				found, err = s.appendMatch(found, name)
			}
			err = cmp.Or(err, ctx.Err())
			return err == nil && len(found) < mailtrace.MaxResults
		})
	return found, cmp.Or(err, scanErr)
}

// appendMatch appends the named trace to found if its visible part matches the query.
func (s traceSearch) appendMatch(found []Traced, name string) ([]Traced, error) {
	parts, err := readParts(s.conn, "?", name)
	if err != nil {
		return found, err
	}

	parts, err = s.viewer.redact(s.conn, parts)
	if err != nil || len(parts) == 0 {
		return found, err
	}

	var addresses []string
	for _, p := range parts {
		addresses = append(addresses, p.author, p.Sender, p.origin, p.onFor)
		addresses = append(addresses, p.accepted...)
		addresses = append(addresses, lines(p.Delivered+"\n"+p.Queued+"\n"+p.sentTo)...)
	}

	if !s.query.Matches(name, parts[0].subject, addresses) {
		return found, nil
	}

	trace, err := mergeTrace(s.conn, parts)
	if err == nil {
		trace.Outcomes, err = outcomesOf(s.conn, parts)
	}
	return append(found, trace), err
}

// refused returns up to limit matching refusals of one kind. The retries after a temporary or anonymous
// refusal are one result, with the latest attempt first.
func (s traceSearch) refused(kind journal.JournalKind, limit int) (found []Traced, err error) {
	visible, args := s.viewer.refusals()
	retried := map[[4]string]int{} // indexes of found
	scanErr := s.scan(`SELECT address, outcome, text, sender, subject, author, at, node, remote, account_id
		FROM journal j WHERE `+visible+" AND kind = ?", append(args, int64(kind)),
		"address, sender, subject, author", func(st *sqlite.Stmt) bool {
			t := scanRefusal(st)
			if o := &t.Outcomes[0]; o.Cause == mailtrace.CauseChallenge {
				var traced bool
				if traced, err = followChallenge(s.conn, o, st.ColumnText(2), st.ColumnInt64(9)); traced || err != nil {
					return err == nil
				}
			}

			o := t.Outcomes[0]
			key := [4]string{t.Sender, t.Subject, o.Address, string(o.State) + o.Cause}
			switch i, again := retried[key]; {
			case !s.query.Matches("", t.Subject, []string{t.Sender, t.Author, o.Address}):
			case !again || o.State == mailtrace.Refused && kind != journal.JournalAnonymous:
				retried[key] = len(found)
				found = append(found, t)
			case len(found[i].Events) < maxAttempts:
				found[i].Events = append(found[i].Events, t.Events...)
			}
			return len(found) < limit
		})
	return found, cmp.Or(err, scanErr)
}

func scanRefusal(st *sqlite.Stmt) Traced {
	o := mailtrace.Refusal(st.ColumnText(0), st.ColumnText(1), st.ColumnText(2))
	return Traced{Sender: st.ColumnText(3), Subject: st.ColumnText(4), Author: st.ColumnText(5),
		Outcomes: []mailtrace.Outcome{o},
		Events: []Event{{At: engine.Millis(st.ColumnInt64(6)), Node: st.ColumnText(7),
			Kind: EventRefused, Address: o.Address, Remote: st.ColumnText(8), Text: o.Reply}}}
}
