package sqlmail

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// writeBack copies new results from the ledger to their rows.
func (p *pass) writeBack(ctx context.Context) error {
	entries, err := p.state.Unwritten(ctx, p.database, 0)
	if err != nil || len(entries) == 0 {
		return err
	}
	db, err := p.open(ctx, p.link, 20*time.Millisecond)
	if err != nil {
		return err
	}
	defer db.Close()
	for err == nil && len(entries) > 0 {
		if err = p.update(ctx, db, entries); err != nil || len(entries) < state.Page {
			break
		}
		entries, err = p.state.Unwritten(ctx, p.database, entries[len(entries)-1].ID)
	}
	return err
}

// update writes results, and finds by bisection the rows that are locked or whose triggers fail.
func (p *pass) update(ctx context.Context, db session, entries []state.Sent) error {
	_, err := db.Transaction(ctx, []storage.SQLStatement{resultUpdate(entries)})
	switch {
	case err == nil:
		p.done += len(entries)
		return p.confirm(ctx, db, entries)
	case !locked(err) && !refused(err), ctx.Err() != nil:
		return err
	case len(entries) > 1:
		return cmp.Or(p.update(ctx, db, entries[:len(entries)/2]), p.update(ctx, db, entries[len(entries)/2:]))
	case locked(err):
		p.again = retryAfter
		return nil
	}
	return p.state.MarkWritten(ctx, p.database, entries, err.Error())
}

// confirm marks entries as written. A row that is still pending would be written again without end, so
// it is a failure.
func (p *pass) confirm(ctx context.Context, db session, entries []state.Sent) error {
	tokens := make([]string, len(entries))
	for i, m := range entries {
		tokens[i] = m.Token
	}
	pending, err := db.matching(ctx, tokens, "+state = 'pending'")
	if err == nil {
		err = p.reportFailed(ctx, db, entries)
	}
	if err == nil {
		err = p.state.MarkWritten(ctx, p.database, entries, "")
	}
	if err != nil || len(pending) == 0 {
		return err
	}
	undone := slices.DeleteFunc(slices.Clone(entries), func(m state.Sent) bool { return !pending[m.Token] })
	return p.state.MarkWritten(ctx, p.database, undone, "a trigger or a program has set the state back to pending")
}

// resultUpdate returns one statement, which holds no locks while it waits. It skips rows that are up to
// date, so that repeating it fires no trigger, and those that are ahead, because a former leader may
// write late. A form's files are also in its own table.
func resultUpdate(entries []state.Sent) storage.SQLStatement {
	var args []storage.SQLValue
	for _, m := range entries {
		r := m.Outcome()
		if len(m.Results) > 1 && r.Reply != "" {
			r.Reply = r.Address + ": " + r.Reply
		}
		args = append(args, m.Token, r.State, strings.ToValidUTF8(strings.ReplaceAll(r.Reply, "\x00", ""), "?"),
			m.MessageID())
	}
	return statement(`WITH latest (t, s, r, m) AS (VALUES `+strings.Repeat(", "+placeholders(4), len(entries))[2:]+`)
		UPDATE mail_outbox SET state = latest.s, reply = nullif(latest.r, ''), message_id = nullif(latest.m, ''),
		attachments = CASE WHEN coalesce(form, '') = '' THEN attachments END
		FROM latest WHERE token = latest.t AND (state <> latest.s OR coalesce(reply, '') <> latest.r)
		AND `+progress("state")+" <= "+progress("latest.s"), args...)
}

// progress returns the SQL for the position of a state in the life of a row.
func progress(column string) string {
	return "CASE " + column + ` WHEN 'queued' THEN 1 WHEN 'deferred' THEN 2 WHEN 'delivered' THEN 3
		WHEN 'suppressed' THEN 3 WHEN 'bounced' THEN 4 WHEN 'complained' THEN 5 ELSE 0 END`
}

// matching returns those tokens whose rows satisfy a condition.
func (s session) matching(ctx context.Context, tokens []string, condition string) (map[string]bool, error) {
	args := make([]storage.SQLValue, len(tokens))
	for i, token := range tokens {
		args[i] = token
	}
	rows, err := s.query(ctx,
		"SELECT DISTINCT token FROM mail_outbox WHERE token IN "+placeholders(len(args))+" AND "+condition, args...)
	found := map[string]bool{}
	for _, r := range rows {
		found[text(r[0])] = true
	}
	return found, err
}

// prune deletes the old entries of the ledger whose rows are gone. Without the table it deletes
// nothing, since that may only be renamed.
func (p *pass) prune(ctx context.Context) error {
	p.again = 24 * time.Hour
	tokens, err := p.state.Expired(ctx, p.database, "")
	if err != nil || len(tokens) == 0 {
		return err
	}
	db, err := p.open(ctx, p.link, 0)
	if err != nil {
		return err
	}
	defer db.Close()
	for len(tokens) > 0 {
		last := tokens[len(tokens)-1]
		kept, err := db.matching(ctx, tokens, "1")
		if refused(err) {
			return nil
		}
		if gone := slices.DeleteFunc(tokens, func(t string) bool { return kept[t] }); err == nil && len(gone) > 0 {
			err = p.state.Forget(ctx, p.database, gone)
		}
		if err == nil {
			tokens, err = p.state.Expired(ctx, p.database, last)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
