package journal

import (
	"context"
	"slices"
	"sync"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// JournalKind is the type of a journal entry.
type JournalKind uint8

// The kinds of entries.
const (
	JournalLogin   JournalKind = 1 // somebody logged in, or tried to
	JournalRefusal JournalKind = 2 // a message or a recipient was refused
	JournalChange  JournalKind = 3 // an audit entry, such as a change by an operator or a user
	// JournalAnonymous is a submission that was refused for want of a login. Anybody can cause one, so it
	// is counted apart from the other refusals. 0.6.0 and earlier store it, but do not show it.
	JournalAnonymous JournalKind = 4
	lastJournal                  = JournalAnonymous
)

// Bounds of the journal.
const (
	// JournalAge is how long an entry is kept.
	JournalAge = 90 * 24 * time.Hour
	// MaxJournal is how many entries of a kind are kept; the oldest go first.
	MaxJournal = 200_000
	// JournalPause is how long an entry may wait to be written with others.
	JournalPause = 2 * time.Second
	// MaxJournalWaiting limits the entries buffered on a node. Further entries are dropped.
	MaxJournalWaiting = 10_000
	// maxJournalBatch bounds the entries of one command.
	maxJournalBatch = 500
	// MaxJournalText bounds each text of an entry, in bytes.
	MaxJournalText = 500
)

// JournalEntry records one event. Its timestamp is the time at which it is written.
type JournalEntry struct {
	Kind JournalKind `cbor:"1,keyasint"`
	Node string      `cbor:"2,keyasint,omitempty"`
	// Account is the account concerned, which may see the entry. If 0, only administrators may.
	Account int64 `cbor:"3,keyasint,omitempty"`
	// Address is the account of a login, the recipient of a refusal, or the author of a change.
	Address string `cbor:"4,keyasint,omitempty"`
	Sender  string `cbor:"5,keyasint,omitempty"` // refusal: reverse path
	Remote  string `cbor:"6,keyasint,omitempty"` // address of the client
	// Service is the protocol of a login (imap, smtp, sql, web) or a change such as "account.add".
	Service string `cbor:"7,keyasint,omitempty"`
	// Outcome is a login's result, a refusal's reply code, or "done" or an error kind for a change.
	Outcome string `cbor:"8,keyasint,omitempty"`
	Text    string `cbor:"9,keyasint,omitempty"`
	// Subject and Author describe a refused message, if it was transmitted.
	Subject string `cbor:"10,keyasint,omitempty"`
	Author  string `cbor:"11,keyasint,omitempty"`
}

type (
	writeJournal struct {
		Entries []countedEntry `cbor:"1,keyasint"`
	}
	countedEntry struct {
		Entry JournalEntry `cbor:"1,keyasint"`
		Count int64        `cbor:"2,keyasint"`
	}
	forgetJournal struct {
		Before int64       `cbor:"1,keyasint"` // Unix milliseconds
		Kinds  []journalTo `cbor:"2,keyasint,omitempty"`
	}
	journalTo struct {
		Kind JournalKind `cbor:"1,keyasint"`
		// Through deletes entries up to this ID regardless of age.
		Through int64 `cbor:"2,keyasint"`
	}
)

// Layout implements [engine.Layered]. Layout 2 adds the subjects and authors of refused messages.
func (b writeJournal) Layout() uint8 {
	for _, c := range b.Entries {
		if c.Entry.Subject != "" || c.Entry.Author != "" {
			return 2
		}
	}
	return 1
}

// journal buffers entries until they are written.
type journal struct {
	mu      sync.Mutex
	waiting map[JournalEntry]int64
	order   []JournalEntry
}

// Note buffers an entry to be written within seconds. It does not block. If the write fails, logins
// and refusals are dropped, but audit entries are retried.
func (s *Store) Note(e JournalEntry) {
	for _, text := range []*string{&e.Node, &e.Address, &e.Sender, &e.Remote, &e.Service,
		&e.Outcome, &e.Text, &e.Subject, &e.Author} {
		if len(*text) > MaxJournalText {
			*text = (*text)[:MaxJournalText]
		}
	}
	s.journal.add(e, 1)
}

// add counts an entry. Audit entries have reserved capacity that a flood of logins cannot use.
func (j *journal) add(e JournalEntry, count int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.waiting == nil {
		j.waiting = map[JournalEntry]int64{}
	}
	room := MaxJournalWaiting
	if e.Kind == JournalChange {
		room *= 2
	}
	if j.waiting[e] == 0 {
		if len(j.order) >= room {
			return
		}
		j.order = append(j.order, e)
	}
	j.waiting[e] += count
}

// take returns and clears the buffered entries.
func (j *journal) take() (entries []countedEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.order {
		entries = append(entries, countedEntry{e, j.waiting[e]})
	}
	j.waiting, j.order = nil, nil
	return entries
}

// WriteJournal writes the buffered entries.
func (s *Store) WriteJournal(ctx context.Context) error {
	entries := s.journal.take()
	var err error
	for some := range slices.Chunk(entries, maxJournalBatch) {
		if err == nil {
			err = s.engine.Decide(ctx, kindWriteJournal, writeJournal{some})
		}
		for _, c := range some {
			if err != nil && c.Entry.Kind == JournalChange {
				s.journal.add(c.Entry, c.Count)
			}
		}
	}
	return err
}

func applyWriteJournal(t *engine.Tx, b writeJournal) (any, error) {
	if len(b.Entries) > maxJournalBatch {
		return nil, engine.Fail("write the journal", engine.KindTooLarge, "")
	}
	for _, c := range b.Entries {
		e := c.Entry
		if _, err := t.DB.Exec(`INSERT INTO journal (id, kind, at, node, account_id, address,
			sender, remote, service, outcome, text, count, subject, author)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			t.NewID(), int64(e.Kind), t.At, e.Node, e.Account, e.Address, e.Sender, e.Remote,
			e.Service, e.Outcome, e.Text, c.Count, e.Subject, e.Author); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// LastChange returns the newest audit entry for an account with the action done, and its time. It
// returns zero values if there is none.
func (s *Store) LastChange(
	ctx context.Context, account int64, done string,
) (e JournalEntry, at time.Time, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT at, node, address, remote, outcome, text FROM journal
			WHERE account_id = ? AND kind = ? AND service = ? ORDER BY id DESC LIMIT 1`,
			func(st *sqlite.Stmt) {
				at = time.UnixMilli(st.ColumnInt64(0))
				e = JournalEntry{Kind: JournalChange, Node: st.ColumnText(1), Account: account,
					Address: st.ColumnText(2), Remote: st.ColumnText(3), Service: done,
					Outcome: st.ColumnText(4), Text: st.ColumnText(5)}
			}, account, int64(JournalChange), done)
		return err
	})
	return e, at, engine.ReadError("read the journal", err)
}

// pruneJournal deletes old and excess entries.
func (s *Store) pruneJournal(ctx context.Context, clockTrusted bool) error {
	var b forgetJournal
	if clockTrusted {
		b.Before = s.engine.Now().Add(-JournalAge).UnixMilli()
	}
	due := false
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		for k := JournalLogin; k <= lastJournal; k++ {
			_, err := c.Row(
				"SELECT id FROM journal WHERE kind = ? ORDER BY id DESC LIMIT 1 OFFSET ?",
				func(st *sqlite.Stmt) {
					b.Kinds = append(b.Kinds, journalTo{k, st.ColumnInt64(0)})
				}, int64(k), MaxJournal)
			if err != nil {
				return err
			}
		}
		_, err := c.Row("SELECT at FROM journal ORDER BY id LIMIT 1", func(st *sqlite.Stmt) {
			due = st.ColumnInt64(0) < b.Before
		})
		return err
	})
	if err != nil || !due && len(b.Kinds) == 0 {
		return engine.ReadError("find old entries of the journal", err)
	}
	return s.engine.Decide(ctx, kindForgetJournal, b)
}

func applyForgetJournal(t *engine.Tx, b forgetJournal) (any, error) {
	if _, err := t.DB.Exec(`DELETE FROM journal WHERE id IN (SELECT id FROM journal WHERE at < ?
		ORDER BY id LIMIT ?)`, b.Before, engine.ForgetBatch); err != nil {
		return nil, err
	}
	for _, k := range b.Kinds {
		if _, err := t.DB.Exec(`DELETE FROM journal WHERE id IN (SELECT id FROM journal
			WHERE kind = ? AND id <= ? ORDER BY id LIMIT ?)`,
			int64(k.Kind), k.Through, engine.ForgetBatch); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
