package sqlmail

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/mail/inbound"
	"trivet/storage"
)

const inboxColumns = "id, received_at, recipient, sender, sender_name, reply_to, cc, subject, text, reply_text, " +
	"html, spf, dkim, dmarc, automatic, message_id, in_reply_to, outbox_id"

// cursor is the row of mail_inbox_cursor, which each insertion replaces in its own transaction.
type cursor struct {
	last, next int64 // ids in mail_inbox
	delivery   state.Delivery
}

func (s session) cursor(ctx context.Context) (c cursor, _ error) {
	rows, err := s.query(ctx, `SELECT max(last_id), delivery, (SELECT max(id) FROM mail_inbox)
		FROM mail_inbox_cursor WHERE id = 1`)
	if err != nil {
		return c, err
	}
	c.last, _ = rows[0][0].(int64)
	highest, _ := rows[0][2].(int64)
	c.next = max(c.last, highest) + 1
	fmt.Sscan(text(rows[0][1]), &c.delivery.ID, &c.delivery.At) // anything else names no arrival
	return c, nil
}

// advance returns the statement that replaces c. It violates NOT NULL if another has done so first.
func (c cursor) advance(d state.Delivery) storage.SQLStatement {
	return statement(`INSERT INTO mail_inbox_cursor (id, last_id, delivery) VALUES (1, ?, ?)
		ON CONFLICT (id) DO UPDATE SET delivery = excluded.delivery,
		last_id = CASE WHEN mail_inbox_cursor.last_id = ? THEN excluded.last_id END`,
		c.next, fmt.Sprint(d.ID, d.At), c.last)
}

// checkInboxes adds a problem to a link for each connected address whose mail no longer reaches it.
func (s *Service) checkInboxes(ctx context.Context, l state.Link) error {
	for _, address := range l.Suspended {
		l.Problems[address] = fmt.Sprintf("mail to %s no longer becomes rows: its account was locked out; "+
			"connect it again with 'trivet database inbox %s %[1]s', or add --remove", address, l.Name)
	}

	for _, g := range l.Inboxes {
		to, err := s.cfg.Store.Resolve(ctx, g.Address)
		if err != nil {
			return err
		}
		if !g.Receives(to.Route) {
			l.Problems[g.Address] = fmt.Sprintf("mail to %s no longer becomes rows: the address is gone, or leads "+
				"to somebody else; restore it, or connect it again with 'trivet database inbox %s %[1]s'", g.Address, l.Name)
		}
	}
	return nil
}

// receive inserts the waiting messages. It settles the delivery that the cursor names before it chooses
// the next one, so none is inserted twice.
func (p *pass) receive(ctx context.Context) error {
	if a, err := p.state.NextArrival(ctx, p.database, 0); a == nil {
		return err
	}
	db, err := p.open(ctx, p.link, 200*time.Millisecond)
	if err != nil {
		return err
	}
	defer db.Close()
	for after := int64(0); ; {
		c, err := db.cursor(ctx)
		if err == nil {
			err = p.state.Settle(ctx, p.database, c.delivery, "")
		}
		if err != nil {
			return err
		}
		a, err := p.state.NextArrival(ctx, p.database, after)
		if a == nil {
			return err
		}
		if err := p.store(ctx, db, c, a); err != nil {
			return err
		}
		after = a.ID
	}
}

// store inserts one message, or records why it cannot. It returns only errors that concern all.
func (p *pass) store(ctx context.Context, db session, c cursor, a *state.Arrival) error {
	m, err := p.read(ctx, a)
	if err != nil {
		return p.state.Settle(ctx, p.database, a.Delivery, err.Error())
	}
	err = p.insert(ctx, db, c, a, m)
	switch {
	case locked(err):
		p.again = retryAfter
		return nil
	case !refused(err):
		return err
	}
	if now, readErr := db.cursor(ctx); readErr != nil || now != c {
		return cmp.Or(readErr, err)
	}
	return p.state.Settle(ctx, p.database, a.Delivery, err.Error())
}

func (p *pass) read(ctx context.Context, a *state.Arrival) (_ *inbound.Message, err error) {
	defer recoverTo(&err)
	body, err := p.cfg.Store.OpenBody(ctx, a.Message)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return inbound.Read(body, body.Size())
}

// insert adds the rows for a message, without the parts for which the database's limits leave no room.
func (p *pass) insert(ctx context.Context, db session, c cursor, a *state.Arrival, m *inbound.Message) error {
	answers, err := p.answeredRow(ctx, db, m)
	if err != nil {
		return err
	}
	row := &inboxRow{Message: m, answers: answers, omitted: map[int]bool{}}
	for {
		steps, err := p.insertion(ctx, db, c, a, row)
		if err == nil {
			_, err = db.Transaction(ctx, steps)
		}
		if !hasState(err, stateTooLarge) || !row.shrink() {
			return err
		}
	}
}

// insertion returns the statements for a message. Attachments come first, so that triggers see them.
func (p *pass) insertion(
	ctx context.Context, db session, c cursor, a *state.Arrival, m *inboxRow,
) ([]storage.SQLStatement, error) {
	id := c.next
	files, err := db.attachmentSteps(ctx, id, m)
	if err != nil {
		return nil, err
	}
	steps := append([]storage.SQLStatement{c.advance(a.Delivery)}, files...)
	results := authentication(a.Verdict)
	values := []storage.SQLValue{id, time.UnixMilli(a.At).UTC().Format(time.DateTime), a.Address, m.From,
		m.FromName, m.ReplyTo, orNull(strings.Join(m.Cc, ", ")), m.Subject, m.Text, m.ReplyText, orNull(m.HTML),
		results["spf"], results["dkim"], results["dmarc"], m.Automatic, orNull(m.MessageID),
		orNull(cmp.Or(m.References...)), m.answers}
	steps = append(steps,
		statement("INSERT INTO mail_inbox ("+inboxColumns+") VALUES "+placeholders(len(values)), values...))
	if len(m.Attachments) > 0 { // a trigger may skip the row
		steps = append(steps, statement(`DELETE FROM mail_inbox_attachment WHERE inbox_id = ?
			AND NOT EXISTS (SELECT 1 FROM mail_inbox WHERE id = ?)`, id, id))
	}
	if len(p.link.Senders) == 0 || !p.loops.suspects(a.ID, m.Message, p.cfg.Now()) {
		return steps, nil
	}
	return db.holdingAnswers(ctx, steps, m.From, m.ReplyTo, a.Address)
}

// answeredRow returns the id of the nearest row of mail_outbox that m refers to, or nil. With that
// row's text it tells quotations from the writer's own words.
func (p *pass) answeredRow(ctx context.Context, db session, m *inbound.Message) (storage.SQLValue, error) {
	for _, id := range m.References {
		trace, _, _ := strings.Cut(strings.TrimPrefix(id, "<"), "@")
		sent, err := p.state.ByTrace(ctx, p.database, trace)
		var rows [][]storage.SQLValue
		if sent != nil {
			rows, err = db.query(ctx, "SELECT id, text, html FROM mail_outbox WHERE token = ? LIMIT 1", sent.Token)
		}
		if len(rows) > 0 {
			m.Answers(text(rows[0][1]), text(rows[0][2]))
			return rows[0][0], nil
		} else if err != nil && !refused(err) {
			return nil, err
		}
	}
	return nil, nil
}

var (
	// quotedOrComment matches the places of a verdict that can hold a sender's text.
	quotedOrComment = lazyregexp.New(`"(\\.|[^"\\])*("|$)|\((\\.|[^)\\])*(\)|$)`)
	methodResult    = lazyregexp.New(`(?:^|; )(spf|dkim|dmarc)=([a-z]+)`)
)

// authentication returns this server's result for each method. One valid signature makes DKIM pass.
func authentication(verdict string) map[string]storage.SQLValue {
	results := map[string]storage.SQLValue{}
	for _, m := range methodResult.FindAllStringSubmatch(quotedOrComment.ReplaceAllString(verdict, ""), -1) {
		if results[m[1]] == nil || m[1] == "dkim" && m[2] == "pass" {
			results[m[1]] = m[2]
		}
	}
	return results
}
