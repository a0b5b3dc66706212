package sqlmail

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// outboxColumns lists the columns that [parseRow] reads.
const outboxColumns = "token, form, attachments, send_at, recipient, subject, text, html, sender, cc, bcc, " +
	"reply_to, in_reply_to, list"

// batchBytes ends a batch of rows. Other commands wait while one is applied.
const batchBytes = 256 << 10

type row struct {
	Message
	token, form string
	size        int
	err         error // why it cannot be sent
}

func parseRow(v []storage.SQLValue) (r row) {
	var attachments string
	for i, to := range []*string{&r.token, &r.form, &attachments, new(string), &r.Recipient, &r.Subject, &r.Text,
		&r.HTML, &r.Sender, &r.Cc, &r.Bcc, &r.ReplyTo, &r.InReplyTo, &r.List} {
		*to = text(v[i])
		r.size += len(*to)
	}
	r.size += 1000 * strings.Count(r.Cc+r.Bcc, "@") // a recipient costs as much as that many bytes
	r.SendAt, r.err = parseTime(v[3])
	if attachments != "" {
		if err := DecodeJSON(strings.NewReader(attachments), &r.Attachments); err != nil {
			r.err = invalid("attachments: %w", err)
		}
	}
	return r
}

// parseTime reads ISO 8601, in UTC unless it has an offset, or Unix seconds or milliseconds.
func parseTime(v storage.SQLValue) (time.Time, error) {
	if n, ok := v.(int64); ok && n > 1e11 {
		return time.UnixMilli(n), nil
	} else if ok || text(v) == "" {
		return time.Unix(n, 0), nil
	}
	for _, layout := range []string{time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		for _, zone := range []string{"", "Z07:00", "Z07", "Z0700", " Z07:00"} {
			if t, err := time.Parse(layout+zone, strings.Replace(text(v), "T", " ", 1)); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, invalid("send_at is %.40q; write a time such as 2027-05-03 09:00:00Z", text(v))
}

// sending is a pass over pending rows.
type sending struct {
	*pass
	db      session
	batch   []row
	size    int
	retried []int64         // the entries of the failed rows in batch
	yields  bool            // other rows go before the first batch
	blocked map[string]bool // the values of sender whose rows must wait
	problem error           // why the first row waits
}

func (p *pass) sendImmediate(ctx context.Context) error {
	return p.sendWhere(ctx, "send_at IS NULL", false)
}

func (p *pass) sendScheduled(ctx context.Context) error {
	return p.sendWhere(ctx, "send_at IS NOT NULL", false)
}

// sendWhere sends the pending rows that are due, with a list or without. Every pass starts at the first
// row, because ids do not commit in order.
func (p *pass) sendWhere(ctx context.Context, condition string, bulk bool) error {
	if len(p.link.Senders) == 0 || p.link.Paused {
		condition += " AND form IS NOT NULL"
		if !p.link.Forms {
			return nil
		}
	}
	db, err := p.open(ctx, p.link, 0)
	if err != nil {
		return err
	}
	defer db.Close()
	const page = 20_000
	s := sending{pass: p, db: db, blocked: map[string]bool{}, yields: bulk}
	for after := storage.SQLValue(int64(math.MinInt64)); ; {
		rows, err := db.query(ctx, pendingRows(condition), bulk, after, int64(page))
		if err == nil {
			err = s.sendPage(ctx, rows)
		}
		if err != nil || len(rows) < page {
			return cmp.Or(err, s.problem)
		}
		after = rows[page-1][0]
	}
}

// pendingRows returns the query for a page of rows. It takes whether they have a list, the id before
// them, and their number.
func pendingRows(condition string) string {
	return `SELECT id, substr(token, 1, 101), substr(sender, 1, 500), iif(length(send_at) > 50, '?', send_at)
		FROM mail_outbox WHERE state = 'pending' AND ` + condition + `
		AND (ifnull(list, '') <> '') = ? AND id > ? ORDER BY id LIMIT ?`
}

func (s *sending) sendPage(ctx context.Context, rows [][]storage.SQLValue) error {
	s.seen += len(rows)
	for _, r := range rows {
		if at, _ := parseTime(r[3]); s.isDue(at) && !s.blocked[text(r[2])] { // add reports a bad time
			if err := s.add(ctx, text(r[1])); err != nil {
				return err
			}
		}
	}
	return s.flush(ctx)
}

func (s *sending) isDue(at time.Time) bool {
	left := at.Sub(s.cfg.Now())
	if left > 0 {
		s.again = min(s.again, left)
	}
	return left <= 0
}

// add puts a row into the batch, unless it has been sent.
func (s *sending) add(ctx context.Context, token string) error {
	known, err := s.state.ByToken(ctx, s.database, token)
	retries := known != nil && known.Outcome().State == state.Failed
	if err != nil || known != nil && !known.Written {
		if retries { // the row may have been corrected already, and marking it as written wakes nobody
			s.again = min(s.again, retryAfter)
		}
		return err
	}
	rows, err := s.db.query(ctx,
		"SELECT "+outboxColumns+" FROM mail_outbox WHERE token = ? AND +state = 'pending' LIMIT 1", token)
	if err != nil || len(rows) == 0 {
		return err
	}
	if retries {
		s.retried = append(s.retried, known.ID)
	} else if known != nil { // a program has saved an old copy of the row
		return s.state.MarkWritten(ctx, s.database, []state.Sent{{ID: known.ID}}, "")
	}
	if r := parseRow(rows[0]); s.isDue(r.SendAt) {
		s.batch, s.size = append(s.batch, r), s.size+r.size
	}
	if len(s.batch) < state.Page && s.size < batchBytes {
		return nil
	}
	return s.flush(ctx)
}

// takeBatch empties the batch, and returns its rows once the ledger can take them.
func (s *sending) takeBatch(ctx context.Context) ([]row, error) {
	rows, retried := s.batch, s.retried
	s.batch, s.size, s.retried = nil, 0, nil
	if s.yields && len(rows) > 0 {
		s.yields = false
		s.yield(ctx)
	}
	s.limitBulk(ctx, rows)
	if len(retried) == 0 {
		return rows, nil
	}
	return rows, s.state.Reopen(ctx, s.database, retried)
}

// flush prepares the rows of the batch in parallel, and queues them.
func (s *sending) flush(ctx context.Context) error {
	const signers = 4
	rows, err := s.takeBatch(ctx)
	if err != nil {
		return err
	}
	entries, errs := make([]state.Sent, len(rows)), make([]error, len(rows))
	var signing sync.WaitGroup
	for first := range min(signers, len(rows)) {
		signing.Go(func() {
			for i := first; i < len(rows); i += signers {
				entries[i] = state.Sent{Token: rows[i].token, Trace: newTrace()}
				errs[i] = orFailed(&entries[i], s.prepareRow(ctx, &entries[i], rows[i]))
			}
		})
	}
	signing.Wait()
	defer release(entries...)
	var ready []state.Sent
	for i, err := range errs {
		s.problem = cmp.Or(s.problem, err)
		if err == nil {
			ready = append(ready, entries[i])
		} else if errors.Is(err, errSender) {
			s.blocked[rows[i].Sender] = true
		}
	}
	return s.queue(ctx, ready)
}

func (s *sending) prepareRow(ctx context.Context, entry *state.Sent, r row) (err error) {
	defer recoverTo(&err)
	switch {
	case r.err != nil:
		return r.err
	case r.form != "":
		return s.prepareForm(ctx, entry, r)
	}
	grant, err := s.grantOf(r)
	if err != nil {
		return err
	}
	r.Sender = cmp.Or(r.Sender, s.link.Default)
	d, err := r.draft()
	if err != nil {
		return err
	}
	entry.Account, d.From.Address = grant.Account, grant.Address
	return s.prepare(ctx, entry, d, r.List, "SQL")
}

// grantOf returns the grant for the sender of a row.
func (s *sending) grantOf(r row) (state.Grant, error) {
	switch {
	case len(s.link.Senders) == 0 || s.link.Paused:
		return state.Grant{}, invalid("this database has no permitted sender")
	case r.Sender == "" && s.link.Default == "":
		return state.Grant{}, noDefault(s.link)
	}
	from, err := parseOne("sender", cmp.Or(r.Sender, s.link.Default))
	if err != nil {
		return state.Grant{}, err
	}
	return senderGrant(s.link, keyOf(from))
}

// queue sends entries by one command. If that is refused, it finds the cause by bisection.
func (s *sending) queue(ctx context.Context, entries []state.Sent) error {
	if len(entries) == 0 {
		return nil
	}
	err := s.state.Send(ctx, s.link, entries)
	switch kind := storage.KindOf(err); {
	case err == nil:
		s.done += len(entries)
	case !slices.Contains([]storage.Kind{storage.KindExists, storage.KindLimited, storage.KindOverQuota,
		storage.KindNotFound, storage.KindInvalid, storage.KindTooLarge}, kind):
		return err
	case len(entries) > 1:
		return cmp.Or(s.queue(ctx, entries[:len(entries)/2]), s.queue(ctx, entries[len(entries)/2:]))
	case orFailed(&entries[0], err) == nil:
		return s.state.Send(ctx, s.link, entries)
	case kind != storage.KindExists:
		s.problem = cmp.Or(s.problem, err)
	}
	return nil
}
