package sql

import (
	"context"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// trails scans the delivery traces that the viewer may see, oldest first for each of its addresses.
func (v *viewer) trails(
	q viewQuery, rows func(ctx context.Context, t *queue.TrailRow) ([]viewRow, error),
) pages {
	addresses := append([]string{v.address}, v.aliases...)
	start := v.since
	if v.seesAll {
		addresses = []string{""}
		start = 0
	}

	name, oneName := q.text("id")
	low, high := q.times("at")
	seen := map[int64]bool{} // trails found by another address of the viewer
	after := start

	return func(ctx context.Context) (page []record, err error) {
		for len(addresses) > 0 && len(page) == 0 {
			var found []queue.TrailRow
			found, err = v.trailPage(ctx, addresses[0], name, after)
			if err != nil {
				return nil, err
			}

			v.work.read(len(found))
			if len(found) == 0 {
				addresses = addresses[1:]
				after = start
				continue
			}

			after = found[len(found)-1].Trail
			for i := range found {
				t := &found[i]
				if oneName && t.ID != name || outside(t.At.UnixMilli(), low, high) ||
					seen[t.Trail] {
					continue
				}

				if len(v.aliases) > 0 && !v.seesAll {
					seen[t.Trail] = true
				}

				more, err := rows(ctx, t)
				if err != nil {
					return nil, err
				}
				page = appendRecords(page, more, t.Trail, 0)
			}
		}
		return page, nil
	}
}

// trailPage returns the next delivery traces after a row ID. They involve address, unless the viewer
// sees all, and have the trace ID name, unless that is empty.
func (v *viewer) trailPage(
	ctx context.Context, address, name string, after int64,
) ([]queue.TrailRow, error) {
	sql := "SELECT " + queue.TrailColumns +
		" FROM trail t WHERE t.id > ?1 ORDER BY t.id LIMIT ?2"
	args := []any{after, int64(viewPage)}
	switch {
	case name != "" && v.seesAll:
		sql = "SELECT " +
			queue.TrailColumns +
			" FROM trail t WHERE t.name = ?3 AND t.id > ?1 ORDER BY t.id LIMIT ?2"
		args = append(args, name)
	case name != "":
		sql = "SELECT " + queue.TrailColumns + ` FROM trail t JOIN trail_address a ON a.trail = t.id
			AND a.address = ?4 WHERE t.name = ?3 AND t.id > ?1 ORDER BY t.id LIMIT ?2`
		args = append(args, name, queue.ASCIILower(address))
	case !v.seesAll:
		sql = "SELECT " + queue.TrailColumns + ` FROM trail_address a JOIN trail t ON t.id = a.trail
			WHERE a.address = ?3 AND a.trail > ?1 ORDER BY a.trail LIMIT ?2`
		args = append(args, queue.ASCIILower(address))
	}

	return engine.List(ctx, v.store.engine, sql, queue.ScanTrail, args...)
}

// submitted reports whether the viewer submitted the message. The login is at the end of Via, which a
// client cannot forge. It is always true for a viewer that sees all accounts.
func (v *viewer) submitted(t *queue.TrailRow) bool {
	return v.seesAll || v.address != "" && strings.HasSuffix(t.Via, " "+v.address)
}

// senderAccount returns the login that submitted a message, or NULL if there is none or the viewer may not know it.
func (v *viewer) senderAccount(t *queue.TrailRow) any {
	login := t.Via[strings.LastIndexByte(t.Via, ' ')+1:]
	if !v.submitted(t) || !strings.Contains(login, "@") || strings.HasPrefix(t.Via, "form ") { // a form's path follows
		return nil
	}
	return login
}

// recipients returns the recipients of a message that the viewer may know of: itself, and those
// that it wrote to. Other recipients (Bcc) and the addresses behind an address are private.
func (v *viewer) recipients(ctx context.Context, t *queue.TrailRow) (n queue.Named, err error) {
	delivered := lines(t.Delivered)
	if v.seesAll {
		return queue.Named{Delivered: delivered, Queued: lines(t.Queued)}, nil
	}

	if v.submitted(t) {
		err = v.store.engine.Read(ctx, func(c *engine.Conn) (err error) {
			n, err = t.Named(c)
			return err
		})
	}

	isViewer := func(address string) bool { return strings.EqualFold(address, v.address) }
	if slices.Contains(delivered, v.address) && !slices.ContainsFunc(n.Delivered, isViewer) {
		n.Delivered = append(n.Delivered, v.address)
	}
	return n, engine.ReadError("read delivery traces", err)
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

var viewDelivery = viewTable{name: "delivery", text: "Deliveries of messages " +
	"in the last 30 days, a row for each recipient. An account sees its received and sent mail.",
	columns: []viewColumn{
		{"id", kindText, 0.00001, "trace ID, as in the Received field and 'trivet trace'"},
		{"at", kindTime, 0.01, "time of arrival"},
		{"sender", kindText, 0, "reverse path; NULL: a report"},
		{"recipient", kindText, 0, "address"},
		{"direction", kindText, 0, "in: to an address here; out: to another system"},
		{"state", kindText, 0,
			"delivered, queued, sent, deferred, failed, held or dropped: the latest outcome"},
		{"reply", kindText, 0, "last reply of the remote server"},
		{"finished", kindTime, 0, "time of the latest outcome"},
		{"size", kindInteger, 0, "bytes"},
		{"remote", kindText, 0, "the sending client; NULL for mail generated here"},
		{"via", kindText, 0, "protocol, TLS, who logged in"},
		{"verdict", kindText, 0, "result of the spam and sender checks"},
		{"node", kindText, 0, "the node that accepted the message"},
		{"sender_account", kindText, 0, "the account that sent it, also as an alias; NULL for other mail"},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		events := q.needs("state", "reply", "finished")
		return v.trails(q,
			func(ctx context.Context, t *queue.TrailRow) (rows []viewRow, err error) {
				known, err := v.recipients(ctx, t)
				for i, address := range slices.Concat(known.Delivered, known.Queued) {
					row := viewRow{t.ID, timeValue(t.At), orNull(t.Sender), address, "in",
						"delivered", nil,
						timeValue(t.At), t.Size, orNull(t.Remote), orNull(t.Via), orNull(t.Verdict),
						orNull(t.Node), v.senderAccount(t)}
					here := i < len(known.Delivered)
					if !here {
						row[4], row[5], row[7] = "out", "queued", nil
					}
					if !here && events && err == nil {
						err = v.lastEvent(ctx, t.Trail, address, row)
					}

					rows = append(rows, row)
				}
				return rows, err
			}), nil
	}}

// lastEvent fills row with the latest event for a remote recipient.
func (v *viewer) lastEvent(ctx context.Context, trail int64, address string, row viewRow) error {
	err := v.store.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT kind, reply, at FROM event WHERE trail = ? AND address = ?
			AND kind <> ? ORDER BY id DESC LIMIT 1`, func(st *sqlite.Stmt) {
			row[5], row[6], row[7] = queue.EventKind(st.ColumnInt64(0)).String(),
				orNull(st.ColumnText(1)), millisValue(st.ColumnInt64(2))
		}, trail, address, int64(queue.EventReported))
		return err
	})

	return engine.ReadError("read delivery traces", err)
}

var viewEvent = viewTable{name: "event", text: "What happened to messages that go to other " +
	"systems, step by step. An account sees the events of its own mail.",
	columns: []viewColumn{
		{"id", kindText, 0.00001, "delivery.id"},
		{"at", kindTime, 0, "when it happened"},
		{"kind", kindText, 0, "sent, deferred, failed, lost, reported, notice, held, retried, repeated or dropped"},
		{"recipient", kindText, 0, "address"},
		{"remote", kindText, 0, "the remote server"},
		{"reply", kindText, 0, "reply of the remote server"},
		{"node", kindText, 0, "which tried"},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		q.columns = slices.Clone(q.columns)
		q.columns[1].name = "" // the time of an event is not that of its message
		return v.trails(q,
			func(ctx context.Context, t *queue.TrailRow) (rows []viewRow, err error) {
				if !v.submitted(t) {
					return nil, nil
				}

				known, err := v.recipients(ctx, t)
				if err != nil {
					return nil, err
				}

				var steps []queue.Event
				err = v.store.engine.Read(ctx, func(c *engine.Conn) (err error) {
					steps, err = t.Steps(c)
					return err
				})
				if err != nil {
					return nil, engine.ReadError("read delivery traces", err)
				}

				for _, e := range steps {
					if !v.seesAll && !slices.Contains(known.Queued, e.Address) {
						continue
					}
					rows = append(rows,
						viewRow{t.ID, timeValue(e.At), e.Kind.String(), orNull(e.Address),
							orNull(e.Remote), orNull(e.Text), orNull(e.Node)})
				}
				return rows, nil
			}), nil
	}}

// viewQueue has a hidden value after its columns. A new column moves it: see trailID in [viewer.onlyNamed].
var viewQueue = viewTable{name: "queue",
	text: "The outgoing queue, with a row for each recipient.",
	columns: []viewColumn{
		{"queue_id", kindInteger, 0.0001, "message ID in 'trivet queue'"},
		{"account", kindText, 0, "the sending account"},
		{"sender", kindText, 0, "reverse path; NULL: a report"},
		{"recipient", kindText, 0, "address"},
		{"state", kindText, 0, "due, leased, held, sent or failed"},
		{"attempts", kindInteger, 0, "so far"},
		{"next", kindTime, 0, "time of the next attempt"},
		{"remote", kindText, 0, "remote server of the last attempt"},
		{"reply", kindText, 0, "reply of the remote server"},
		{"size", kindInteger, 0, "bytes"},
		{"created", kindTime, 0, "time of arrival"},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		next := v.byID(`SELECT r.id, r.queue_id, ifnull(a.address, ''), q.sender, r.address,
			r.state, r.attempts, r.next, r.remote, r.reply, q.size, q.created, q.trail
			FROM queue_recipient r JOIN queue_message q ON q.id = r.queue_id
			LEFT JOIN account a ON a.id = q.account_id
			WHERE r.id > ?1 AND (?3 = 0 OR q.account_id = ?3 AND r.owner = '')
			ORDER BY r.id LIMIT ?2`,
			[]any{v.owner()}, func(st *sqlite.Stmt) viewRow {
				return viewRow{st.ColumnInt64(1), orNull(st.ColumnText(2)),
					orNull(st.ColumnText(3)), st.ColumnText(4),
					queue.QueueState(st.ColumnInt64(5)).String(), st.ColumnInt64(6),
					millisValue(st.ColumnInt64(7)), orNull(st.ColumnText(8)),
					orNull(st.ColumnText(9)), st.ColumnInt64(10), millisValue(st.ColumnInt64(11)),
					st.ColumnInt64(12)}
			})

		if v.seesAll {
			return next, nil
		}
		return v.onlyNamed(next), nil
	}}

// onlyNamed keeps the rows of the view queue whose recipient the sender wrote. Each row has the id
// of its trail behind its columns.
func (v *viewer) onlyNamed(next pages) pages {
	const recipient, trailID = 3, 11
	var trail int64
	var named []string
	return func(ctx context.Context) (kept []record, _ error) {
		for len(kept) == 0 {
			page, err := next(ctx)
			if err != nil || len(page) == 0 {
				return nil, err
			}

			for _, rec := range page {
				row := rec.row.(viewRow)
				if id := row[trailID].(int64); id != trail {
					trail = id
					if named, err = v.namedInTrail(ctx, id); err != nil {
						return nil, err
					}
				}

				if slices.Contains(named, row[recipient].(string)) {
					kept = append(kept, rec)
				}
			}
		}
		return kept, nil
	}
}

// namedInTrail returns the queued recipients that the sender of a message wrote.
func (v *viewer) namedInTrail(ctx context.Context, id int64) (named []string, err error) {
	err = v.store.engine.Read(ctx, func(c *engine.Conn) error {
		var t queue.TrailRow
		found, err := c.Row("SELECT "+queue.TrailColumns+" FROM trail t WHERE t.id = ?",
			func(st *sqlite.Stmt) { t = queue.ScanTrail(st) }, id)
		if err != nil {
			return err
		}

		if !found { // it has expired: only addresses elsewhere are surely no targets of aliases
			named, err = c.Texts(`SELECT r.address FROM queue_message q JOIN queue_recipient r
				ON r.queue_id = q.id WHERE q.trail = ? AND r.domain NOT IN (SELECT name FROM domain)`,
				id)
			return err
		}

		n, err := t.Named(c)
		named = n.Queued
		return err
	})

	return named, engine.ReadError("read the queue", err)
}

// outside reports whether a moment, in milliseconds, lies outside of bounds in seconds.
func outside(ms int64, low, high time.Time) bool {
	t := time.UnixMilli(ms)
	return t.Before(low) || !t.Before(high.Add(time.Second))
}
