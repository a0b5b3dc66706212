package queue

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Bounds of what is remembered of messages' ways.
const (
	// TrailAge is how long the way of a message is remembered.
	TrailAge = 30 * 24 * time.Hour
	// MaxTrails is how many ways are remembered; the oldest go first.
	MaxTrails = 500_000
	// maxTraced bounds the messages that one trace shows.
	maxTraced = 100
	// maxTracedParts bounds what was made of them for forwards and groups, together.
	maxTracedParts = 2 * MaxDeliveries
	// maxTraceEvents bounds the steps that a trace shows of each message.
	maxTraceEvents = 10_000
	// forgetTrails bounds the ways that one command forgets.
	forgetTrails = 1000
)

// EventKind is a step on the way of a message.
type EventKind uint8

// The steps. The first three are read from the trail itself.
const (
	EventReceived  EventKind = iota + 1 // we took it
	EventDelivered                      // it is in a mailbox here
	EventQueued                         // it is to go elsewhere
	EventSent                           // the other system has it
	EventDeferred                       // an attempt failed for now
	EventFailed                         // given up
	// a node lost its lease in the middle: perhaps the other system has it
	EventLost
	EventReported  // the sender got a report
	EventHeld      // an operator holds it
	EventRetried   // an operator has it tried again
	EventDropped   // an operator took it out of the queue
	EventForwarded // it is sent on for an address here; of the trail, too
	// a report was made, but the sender does not have it; stored as EventReported
	EventNotice
)

var eventNames = [...]string{"", "received", "delivered", "queued", "sent", "deferred", "failed",
	"lost", "reported", "held", "retried", "dropped", "forwarded", "notice"}

func (k EventKind) String() string {
	if int(k) < len(eventNames) {
		return eventNames[k]
	}
	return "unknown"
}

// MarshalText implements encoding.TextMarshaler.
func (k EventKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *EventKind) UnmarshalText(text []byte) error {
	*k = EventKind(max(0, slices.Index(eventNames[:], string(text))))
	return nil
}

// Event is one step.
type Event struct {
	At      time.Time `json:"at"`
	Node    string    `json:"node,omitempty"`
	Kind    EventKind `json:"kind"`
	Address string    `json:"address,omitempty"` // the recipient; of received: the sender
	Remote  string    `json:"remote,omitempty"`  // the other side
	Text    string    `json:"text,omitempty"`    // the reply, or how it came
}

// Traced is the way of one message, with that of all which was made of it for forwards and groups.
type Traced struct {
	ID     string  `json:"id"`
	Sender string  `json:"sender"` // who sent it to us, whatever name it is sent on in
	Size   int64   `json:"size"`
	Events []Event `json:"events"`
}

// TrailRow is a row of the table trail.
type TrailRow struct {
	ID, Sender string
	Size       int64

	Trail             int64
	At                time.Time
	Node, Remote      string
	Via, Verdict      string
	Delivered, Queued string
	origin, onFor     string
	forwards, sentTo  string
	only              map[string]bool // the recipients whose steps are told; nil: all
}

// TrailColumns are what [ScanTrail] reads, of the table trail as t.
const TrailColumns = "t.id, t.name, t.at, t.node, t.sender, t.remote, t.via, t.verdict, t.size, " +
	"t.delivered, t.queued, t.origin, t.on_for, t.forwards, t.sent_to"

// ScanTrail reads a row of [TrailColumns].
func ScanTrail(st *sqlite.Stmt) TrailRow {
	return TrailRow{Trail: st.ColumnInt64(0), ID: st.ColumnText(1),
		At:   engine.Millis(st.ColumnInt64(2)),
		Node: st.ColumnText(3), Sender: st.ColumnText(4),
		Remote: st.ColumnText(5), Via: st.ColumnText(6), Verdict: st.ColumnText(7),
		Size: st.ColumnInt64(8), Delivered: st.ColumnText(9), Queued: st.ColumnText(10),
		origin: st.ColumnText(11), onFor: st.ColumnText(12), forwards: st.ColumnText(13),
		sentTo: st.ColumnText(14)}
}

// startTrail writes the beginning of a message's way.
func startTrail(t *engine.Tx, id int64, b dispatch, delivered []string) error {
	var queued []string
	if b.Outbound != nil {
		for _, r := range b.Outbound.Recipients {
			if !r.Delivered {
				queued = append(queued, r.Address)
			}
		}
	}
	s := b.Trail
	_, err := t.DB.Exec(`INSERT INTO trail (id, name, at, node, sender, remote, via, verdict, size,
		delivered, queued, origin, on_for, sent_to)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`, id, s.ID, t.At, s.Node, s.Sender,
		s.Remote, s.Via, s.Verdict, b.Content.Size,
		strings.Join(delivered, "\n"), strings.Join(queued, "\n"),
		s.Origin, s.For, strings.Join(s.To, "\n"))
	if err != nil {
		return err
	}
	senders := []string{s.Sender, s.Origin, s.For}
	for _, address := range trailAddresses(senders, delivered, queued, s.To) {
		if _, err := t.DB.Exec("INSERT INTO trail_address (address, trail) VALUES (?, ?)",
			address, id); err != nil {
			return err
		}
	}
	return nil
}

// trailAddresses are the addresses that a trail is found by.
func trailAddresses(lists ...[]string) []string {
	all := slices.Concat(lists...)
	for i, a := range all {
		all[i] = ASCIILower(a)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return slices.DeleteFunc(all, func(a string) bool { return a == "" })
}

// ASCIILower is the same in every release, which strings.ToLower is not.
func ASCIILower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

// addEvent adds a step to the way of a message.
func addEvent(t *engine.Tx, trail int64, e Event) error {
	_, err := t.DB.Exec(`INSERT INTO event (trail, id, at, node, kind, address, remote, reply)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		trail, t.NewID(), e.At.UnixMilli(), e.Node, int64(e.Kind), e.Address, e.Remote, e.Text)
	return err
}

// Trace returns the ways of the messages with an id, or, when what has an @, of those from or to an
// address: the newest first, at most 100.
func (s *Store) Trace(ctx context.Context, what string) ([]Traced, error) {
	return s.TraceWithin(ctx, what, "")
}

// TraceWithin is Trace as far as it concerns some domains, as [QueueFilter.Within] names them.
func (s *Store) TraceWithin(ctx context.Context, what, domains string) ([]Traced, error) {
	names := "?"
	if strings.Contains(what, "@") {
		names = `SELECT t.name FROM trail_address a JOIN trail t ON t.id = a.trail
			WHERE a.address = ? ORDER BY a.trail DESC LIMIT 100`
		what = ASCIILower(what)
	}
	found := []Traced{}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		var parts []TrailRow // of all messages, the newest first
		err := c.Rows("SELECT "+TrailColumns+" FROM trail t WHERE t.name IN ("+
			names+") ORDER BY t.id DESC LIMIT ?", func(st *sqlite.Stmt) bool {
			parts = append(parts, ScanTrail(st))
			return true
		}, what, maxTracedParts)
		if domains != "" {
			parts = scope(strings.Fields(domains)).narrow(parts, what)
		}
		for len(parts) > 0 && len(found) < maxTraced && err == nil {
			name := parts[0].ID
			var way Traced
			way, err = wayOf(c, slices.DeleteFunc(slices.Clone(parts),
				func(p TrailRow) bool { return p.ID != name }))
			found = append(found, way)
			parts = slices.DeleteFunc(parts, func(p TrailRow) bool { return p.ID == name })
		}
		return err
	})
	return found, engine.ReadError("trace", err)
}

// wayOf tells in one story what became of the parts of a message, of which the last was stored
// first.
func wayOf(c *engine.Conn, parts []TrailRow) (Traced, error) {
	slices.Reverse(parts)
	first := parts[0]
	way := Traced{ID: first.ID, Sender: cmp.Or(first.origin, first.Sender), Size: first.Size}
	via := first.Via
	if first.Verdict != "" {
		via = strings.TrimSpace(via + "; " + first.Verdict)
	}
	way.Events = []Event{{At: first.At, Node: first.Node, Kind: EventReceived, Address: way.Sender,
		Remote: first.Remote, Text: via}}
	for _, p := range parts {
		way.Events = append(way.Events, p.begun()...)
	}
	begun := len(way.Events)
	for _, p := range parts {
		steps, err := p.Steps(c)
		if err != nil {
			return way, err
		}
		way.Events = append(way.Events, steps...)
	}
	slices.SortStableFunc(way.Events[begun:], func(a, b Event) int { return a.At.Compare(b.At) })
	way.Events = way.Events[:min(len(way.Events), maxTraceEvents)]
	return way, nil
}

// begun is where a part of a message went at once.
func (r *TrailRow) begun() (events []Event) {
	if r.onFor != "" {
		events = append(events, Event{At: r.At, Node: r.Node, Kind: EventForwarded,
			Address: r.onFor, Text: "from <" + r.Sender + ">"})
	}
	for _, part := range []struct {
		kind      EventKind
		addresses string
	}{{EventDelivered, r.Delivered}, {EventQueued, r.Queued}} {
		for address := range strings.FieldsFuncSeq(part.addresses, func(c rune) bool {
			return c == '\n'
		}) {
			events = append(events, Event{At: r.At, Node: r.Node, Kind: part.kind,
				Address: address})
		}
	}
	return events
}

// Steps are what happened to it after that.
func (r *TrailRow) Steps(c *engine.Conn) (events []Event, err error) {
	var ids []int64
	err = c.Rows(`SELECT at, node, kind, address, remote, reply, id FROM event WHERE trail = ?
		ORDER BY id LIMIT ?`, func(st *sqlite.Stmt) bool {
		if r.only != nil && !r.only[st.ColumnText(3)] {
			return true
		}
		events = append(events, Event{At: engine.Millis(st.ColumnInt64(0)), Node: st.ColumnText(1),
			Kind:    EventKind(st.ColumnInt64(2)),
			Address: st.ColumnText(3), Remote: st.ColumnText(4), Text: st.ColumnText(5)})
		ids = append(ids, st.ColumnInt64(6))
		return true
	}, r.Trail, maxTraceEvents)
	for i, e := range events {
		if e.Kind == EventReported && err == nil {
			events[i], err = checkReported(c, ids[i], e)
		}
	}
	return events, err
}

// forgetTrails deletes trails older than before, or beyond the number kept.
type forgetQueue struct {
	Before int64 `cbor:"1,keyasint"` // trails that began before, Unix milliseconds
	// trails with an id up to this one, whatever their age
	Through int64 `cbor:"2,keyasint,omitempty"`
	// recipients done that are listed as perhaps duplicates, tried before
	Doubtful int64 `cbor:"3,keyasint"`
}

// DoubtfulAge is how long a recipient that is done is listed as perhaps a duplicate.
const DoubtfulAge = 7 * 24 * time.Hour

// pruneQueue decides what is to be forgotten of the ways of messages: for their number, and, if the
// clock can be trusted, for their age.
func (s *Store) pruneQueue(ctx context.Context, trusted bool) error {
	now := s.engine.Now()
	b := forgetQueue{Before: now.Add(-TrailAge).UnixMilli(),
		Doubtful: now.Add(-DoubtfulAge).UnixMilli()}
	if !trusted {
		b.Before, b.Doubtful = 0, 0
	}
	for {
		n := 0
		err := s.engine.Read(ctx, func(c *engine.Conn) error {
			_, err := c.Row("SELECT id FROM trail ORDER BY id DESC LIMIT 1 OFFSET ?",
				func(st *sqlite.Stmt) { b.Through = st.ColumnInt64(0) }, MaxTrails)
			if err != nil {
				return err
			}
			_, err = c.Row(`SELECT (SELECT count(*) FROM (SELECT at, id FROM trail
				ORDER BY id LIMIT 1) WHERE at < ?1 OR id <= ?2)
				+ (SELECT count(*) FROM queue_recipient WHERE doubtful <> 0 AND state >= 3
				AND notice = 0 AND attempted < ?3)`,
				func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, b.Before, b.Through, b.Doubtful)
			return err
		})
		if err != nil || n == 0 {
			return engine.ReadError("find old trails", err)
		}
		if err := s.engine.Decide(ctx, kindForgetQueue, b); err != nil {
			return err
		}
	}
}

func applyForgetQueue(t *engine.Tx, b forgetQueue) (any, error) {
	type old struct {
		id        int64
		addresses []string
	}
	var gone []old
	err := t.DB.Rows(`SELECT id, at, concat_ws(char(10), sender, origin, on_for, delivered, queued,
		sent_to) FROM trail ORDER BY id LIMIT ?`, func(st *sqlite.Stmt) bool {
		if st.ColumnInt64(1) >= b.Before && st.ColumnInt64(0) > b.Through {
			return false
		}
		gone = append(gone, old{st.ColumnInt64(0), strings.Split(st.ColumnText(2), "\n")})
		return true
	}, forgetTrails)
	if err != nil {
		return nil, err
	}
	for _, g := range gone {
		for _, address := range trailAddresses(g.addresses) {
			if _, err := t.DB.Exec("DELETE FROM trail_address WHERE address = ? AND trail = ?",
				address, g.id); err != nil {
				return nil, err
			}
		}
		for _, sql := range []string{"DELETE FROM event WHERE trail = ?",
			"DELETE FROM trail WHERE id = ?"} {
			if _, err := t.DB.Exec(sql, g.id); err != nil {
				return nil, err
			}
		}
	}
	return nil, forgetDoubtful(t, b.Doubtful)
}

// forgetDoubtful takes recipients that are done off the list of possible duplicates.
func forgetDoubtful(t *engine.Tx, before int64) error {
	var messages []int64
	err := t.DB.Rows(`DELETE FROM queue_recipient WHERE id IN (SELECT id FROM queue_recipient
		WHERE doubtful <> 0 AND state >= 3
		AND notice = 0 AND attempted < ? ORDER BY id LIMIT ?) RETURNING queue_id`,
		func(st *sqlite.Stmt) bool {
			messages = append(messages, st.ColumnInt64(0))
			return true
		}, before, forgetTrails)
	if err != nil {
		return err
	}
	return dropEmptyMessages(t, messages)
}
