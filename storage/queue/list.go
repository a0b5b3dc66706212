package queue

import (
	"context"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/envelope"
	"trivet/storage/engine"
)

// MaxQueuePage limits the entries in one page of a queue listing.
const MaxQueuePage = 1000

// QueueChanged returns a channel that signals when this node's state may have new mail or reports
// to send. It supports only one receiver.
func (s *Store) QueueChanged() <-chan struct{} { return s.queued.Changed() }

// QueueRetries returns a counter that increases on every node when an administrator changes the
// queue. A node then discards its cached destination failures.
func (s *Store) QueueRetries() uint64 { return s.retried.Load() }

// QueueDestination is a domain with recipients awaiting delivery.
type QueueDestination struct {
	Domain string
	Next   time.Time // earliest next attempt of its recipients
}

// QueueDestinations returns up to limit destinations that are due at now, ordered by due time. It
// starts behind after, or at the beginning if after is zero.
func (s *Store) QueueDestinations(
	ctx context.Context, now time.Time, after QueueDestination, limit int,
) ([]QueueDestination, error) {
	from := int64(0)
	if !after.Next.IsZero() {
		from = after.Next.UnixMilli()
	}

	return engine.List(ctx, s.engine,
		`SELECT domain, next FROM queue_destination WHERE (next, domain) > (?, ?)
		AND next <= ? ORDER BY next, domain LIMIT ?`,
		func(st *sqlite.Stmt) QueueDestination {
			return QueueDestination{st.ColumnText(0), time.UnixMilli(st.ColumnInt64(1))}
		}, from, after.Domain, now.UnixMilli(), limit)
}

// QueueBacklog counts the due recipients of a destination, up to limit.
func (s *Store) QueueBacklog(
	ctx context.Context, domain string, now time.Time, limit int,
) (n int, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT count(*) FROM (SELECT 1 FROM queue_recipient WHERE domain = ?
			AND state = 0 AND next <= ? LIMIT ?)`,
			func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, domain, now.UnixMilli(), limit)
		return err
	})
	return n, engine.ReadError("count due recipients", err)
}

// recipientColumns lists the columns that scanRecipient reads.
const recipientColumns = `r.id, r.queue_id, r.address, r.domain, r.original, r.notify, r.state,
	r.attempts, r.next, r.lease, r.notice, r.told,
	r.doubtful, r.attempted, r.node, r.remote, r.reply`

func scanRecipient(st *sqlite.Stmt) QueueRecipient {
	r := QueueRecipient{ID: st.ColumnInt64(0), QueueID: st.ColumnInt64(1),
		Address: st.ColumnText(2), Domain: st.ColumnText(3), Original: st.ColumnText(4),
		Notify: Notify(st.ColumnInt64(5)), State: QueueState(st.ColumnInt64(6)),
		Attempts: st.ColumnInt(7), Next: time.UnixMilli(st.ColumnInt64(8)).UTC(),
		Lease: uint64(st.ColumnInt64(9)), Notice: Notice(st.ColumnInt64(10)),
		Told: Notice(st.ColumnInt64(11)), MaybeDuplicate: st.ColumnBool(12),
		Node: st.ColumnText(14), Remote: st.ColumnText(15), Reply: st.ColumnText(16)}
	if at := st.ColumnInt64(13); at != 0 {
		r.Attempted = time.UnixMilli(at).UTC()
	}
	return r
}

// messageColumns lists the columns that scanQueueMessage reads.
const messageColumns = `m.id, m.message_id, m.sender, m.envelope_id, m.options, m.account_id,
	m.size, m.created, m.pending,
	ifnull((SELECT name FROM trail WHERE id = m.trail), '')`

func scanQueueMessage(st *sqlite.Stmt, col int) QueueMessage {
	options := st.ColumnInt64(col + 4)
	return QueueMessage{ID: st.ColumnInt64(col), MessageID: st.ColumnInt64(col + 1),
		Sender: st.ColumnText(col + 2), EnvelopeID: st.ColumnText(col + 3),
		Return: ReturnKind(options & optionReturn), UTF8: options&optionUTF8 != 0,
		EightBit: options&optionEightBit != 0, RequireTLS: options&optionRequireTLS != 0,
		TLSNo: options&optionTLSNo != 0, Subscribed: options&optionSubscribed != 0,
		OwnReturnPath: options&optionReturnPath != 0,
		Kept:          options&optionKept != 0,
		Account:       st.ColumnInt64(col + 5), Size: st.ColumnInt64(col + 6),
		Created: time.UnixMilli(st.ColumnInt64(col + 7)).UTC(), Pending: st.ColumnInt(col + 8),
		TraceID: st.ColumnText(col + 9)}
}

// LeasedRecipients returns the recipients in domain that a lease holds, ordered by message. This
// query and others include "lease <> 0" so that SQLite uses the partial index on leases.
func (s *Store) LeasedRecipients(
	ctx context.Context, token uint64, domain string,
) ([]QueueRecipient, error) {
	return engine.List(ctx, s.engine, "SELECT "+recipientColumns+` FROM queue_recipient r WHERE r.lease = ?
		AND r.lease <> 0 AND r.domain = ? ORDER BY r.queue_id, r.id`,
		scanRecipient, token, domain)
}

// QueueMessage returns a queued message, or an error of KindNotFound.
func (s *Store) QueueMessage(ctx context.Context, id int64) (QueueMessage, error) {
	var m QueueMessage
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT "+messageColumns+" FROM queue_message m WHERE m.id = ?",
			func(st *sqlite.Stmt) { m = scanQueueMessage(st, 0) }, id)
		if err != nil {
			return err
		}
		if !found {
			return engine.Fail(fmt.Sprintf("read queued message %d", id), engine.KindNotFound,
				"see 'trivet queue list'")
		}

		if m.Account == 0 || envelope.IsRewritten(m.Sender) { // an application redirects as its account
			m.Custody, err = custodyOf(c, id)
		}
		return err
	})

	return m, engine.ReadError("read queued message", err)
}

// QueueNotices returns up to limit recipients that need a delivery status notification, grouped by
// the queue ID of their message.
func (s *Store) QueueNotices(ctx context.Context, limit int) (map[int64][]QueueRecipient, error) {
	found := map[int64][]QueueRecipient{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT `+recipientColumns+` FROM queue_recipient r WHERE r.notice <> 0
			ORDER BY r.queue_id LIMIT ?`, func(st *sqlite.Stmt) bool {
			r := scanRecipient(st)
			found[r.QueueID] = append(found[r.QueueID], r)
			return true
		}, limit)
	})

	return found, engine.ReadError("find reports to send", err)
}

// QueueFilter selects queued recipients. The zero value selects all.
type QueueFilter struct {
	Queue          int64       `json:"queue,omitempty"`           // message ID
	ID             int64       `json:"id,omitempty"`              // recipient ID
	Domain         string      `json:"domain,omitempty"`          // destination
	Sender         string      `json:"sender,omitempty"`          // envelope sender
	Address        string      `json:"address,omitempty"`         // recipient
	State          *QueueState `json:"state,omitempty"`           // delivery state
	MaybeDuplicate bool        `json:"maybe_duplicate,omitempty"` // possibly sent twice
	After          int64       `json:"after,omitempty"`           // last ID of the previous page
	// Limit is the page size. It defaults to, and is capped at, [MaxQueuePage].
	Limit int `json:"limit,omitempty"`
	// Within restricts the result to mail of these hosted domains, separated by spaces.
	Within string `json:"within,omitempty"`
	// Account restricts the result to mail that this account submitted, with any sender.
	Account int64 `json:"-"`
}

// QueueEntry is a recipient with its message.
type QueueEntry struct {
	QueueRecipient
	Message QueueMessage `json:"message"`
}

// where returns the filter as an SQL condition and its arguments. Values are always bound, which
// keeps the number of distinct statements small.
func (f QueueFilter) where() (string, []any) {
	conditions := []string{"r.id > ?"}
	args := []any{f.After}
	add := func(condition string, arg ...any) {
		conditions = append(conditions, condition)
		args = append(args, arg...)
	}

	if f.Queue != 0 {
		add("r.queue_id = ?", f.Queue)
	}
	if f.ID != 0 {
		add("r.id = ?", f.ID)
	}
	if f.Domain != "" {
		add("r.domain = ?", f.Domain)
	}
	if f.Sender != "" {
		add("m.sender = ? COLLATE NOCASE", f.Sender)
	}

	if f.Address != "" {
		add("r.address = ? COLLATE NOCASE", f.Address)
	}
	if f.Account != 0 {
		add("m.account_id = ?", f.Account)
	}
	if f.Within != "" {
		add(ofDomains, f.Within)
	}
	if f.State != nil {
		add("r.state = ?", int64(*f.State))
	}

	if f.MaybeDuplicate {
		add("r.doubtful <> 0")
	} else if f.ID == 0 && f.Queue == 0 {
		add("(r.state < 3 OR r.notice <> 0)") // hide finished recipients
	}
	return strings.Join(conditions, " AND "), args
}

// ListQueue returns a page of queued recipients, ordered by ID.
func (s *Store) ListQueue(ctx context.Context, f QueueFilter) ([]QueueEntry, error) {
	where, args := f.where()
	limit := f.Limit
	if limit <= 0 || limit > MaxQueuePage {
		limit = MaxQueuePage
	}

	return engine.List(ctx, s.engine, "SELECT "+recipientColumns+", "+messageColumns+
		" FROM queue_recipient r JOIN queue_message m ON m.id = r.queue_id WHERE "+where+
		" ORDER BY r.id LIMIT ?", func(st *sqlite.Stmt) QueueEntry {
		return QueueEntry{scanRecipient(st), scanQueueMessage(st, 17)}
	}, append(args, limit)...)
}

// QueueTotals holds the number of queued recipients in each state.
type QueueTotals struct {
	Due            int       `json:"due"`
	Leased         int       `json:"leased"`
	Held           int       `json:"held"`
	Reports        int       `json:"reports"` // awaiting a status notification
	MaybeDuplicate int       `json:"maybe_duplicate"`
	Oldest         time.Time `json:"oldest,omitzero"` // arrival of the oldest message
}

// QueueTotals counts the queued recipients.
func (s *Store) QueueTotals(ctx context.Context) (QueueTotals, error) {
	var q QueueTotals
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT (SELECT count(*) FROM queue_recipient WHERE state = 0),
			(SELECT count(*) FROM queue_recipient WHERE lease <> 0),
			(SELECT count(*) FROM queue_recipient WHERE state = 2), (SELECT count(*)
			FROM queue_recipient WHERE notice <> 0),
			(SELECT count(*) FROM queue_recipient WHERE doubtful <> 0), (SELECT created
			FROM queue_message WHERE pending > 0 ORDER BY id LIMIT 1)`,
			func(st *sqlite.Stmt) {
				q = scanTotals(st)
				if !st.ColumnIsNull(5) {
					q.Oldest = time.UnixMilli(st.ColumnInt64(5)).UTC()
				}
			})
		return err
	})

	return q, engine.ReadError("count the queue", err)
}

// QueueTotalsWithin counts the queued recipients of domains, given as in [QueueFilter.Within].
func (s *Store) QueueTotalsWithin(ctx context.Context, domains string) (q QueueTotals, err error) {
	if domains == "" {
		return s.QueueTotals(ctx)
	}

	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT sum(state = 0), sum(lease <> 0), sum(state = 2), sum(notice <> 0),
			sum(doubtful <> 0) FROM queue_message m JOIN queue_recipient r ON r.queue_id = m.id
			WHERE `+ofDomains, func(st *sqlite.Stmt) { q = scanTotals(st) }, domains)
		return err
	})
	return q, engine.ReadError("count the queue", err)
}

func scanTotals(st *sqlite.Stmt) QueueTotals {
	return QueueTotals{Due: st.ColumnInt(0), Leased: st.ColumnInt(1), Held: st.ColumnInt(2),
		Reports: st.ColumnInt(3), MaybeDuplicate: st.ColumnInt(4)}
}
