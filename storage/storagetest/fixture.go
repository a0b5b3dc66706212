package storagetest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/storage/removal"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/spam"
)

// recorder is a log in memory that applies at once and can be replayed.
type recorder struct {
	mu      sync.Mutex
	m       *storage.Machine
	Entries []storage.Entry
}

func (r *recorder) Propose(_ context.Context, data []byte) ([]byte, error) {
	if len(data) > 4<<20 { // raft's size limit for a command
		return nil, engine.Fail("propose", storage.KindTooLarge, "")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := storage.Entry{Index: r.m.Applied() + 1, Term: 1, Data: data}
	answers, err := r.m.Apply([]storage.Entry{e})
	if err != nil {
		return nil, &storage.Error{Op: "apply", Kind: storage.KindUnavailable, Err: err}
	}
	r.Entries = append(r.Entries, e)
	return answers[0], nil
}

// Clock is a clock that tests move.
type Clock struct {
	mu     sync.Mutex
	now    time.Time
	uptime time.Duration
}

// Now reads the clock, which goes on by a millisecond each time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(time.Millisecond)
	return c.now
}

// NewClock returns a clock that starts at the same time in every test.
func NewClock() *Clock { return &Clock{now: time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)} }

// Advance lets time pass.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now, c.uptime = c.now.Add(d), c.uptime+d
}

// Set shifts the wall clock by d without advancing uptime.
func (c *Clock) Set(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// Uptime is the time that has passed.
func (c *Clock) Uptime() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.uptime
}

// Fixture is a store with a clock and a log of the test's own. Its helpers fail the test on errors.
type Fixture struct {
	*storage.Store
	T     testing.TB
	Dir   string
	Log   *recorder
	Clock *Clock
}

// OpenFixture opens the state in dir as it is. The caller closes it.
func OpenFixture(t testing.TB, dir string, change ...func(*storage.Config)) *Fixture {
	t.Helper()
	c := NewClock()
	cfg := storage.Config{Dir: dir, Now: c.Now, Uptime: c.Uptime}
	for _, f := range change {
		f(&cfg)
	}
	s, err := storage.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r := &recorder{m: s.Machine()}
	s.Attach(r)
	return &Fixture{Store: s, T: t, Dir: dir, Log: r, Clock: c}
}

// NewFixture opens an empty state of the newest level, until the test ends.
func NewFixture(t testing.TB, change ...func(*storage.Config)) *Fixture {
	t.Helper()
	f := OpenFixture(t, EmptyState(t), change...)
	f.Must(f.RaiseLevel(context.Background(), storage.Level))
	t.Cleanup(func() { f.Store.Close() })
	return f
}

// Engine returns the engine below the store.
func (f *Fixture) Engine() *engine.Engine { return f.Core.(*engine.Engine) }

// Must fails the test on an error.
func (f *Fixture) Must(err error) {
	f.T.Helper()
	if err != nil {
		f.T.Fatal(err)
	}
}

// Exec runs a statement directly on mail.db, bypassing the log.
func (f *Fixture) Exec(statement string, args ...any) {
	f.T.Helper()
	c, err := sqlite.OpenConn(filepath.Join(f.Dir, mailFile), sqlite.OpenReadWrite)
	f.Must(err)
	defer c.Close()
	f.Must(sqlitex.Execute(c, statement, &sqlitex.ExecOptions{Args: args}))
}

// Reload replaces the state by a copy of itself.
func (f *Fixture) Reload() {
	f.T.Helper()
	state, err := f.Machine().StreamWhole(context.Background(), nil)
	f.Must(err)
	var stream bytes.Buffer
	_, err = state.WriteTo(&stream)
	f.Must(errors.Join(err, state.Close()))
	f.Must(f.Machine().Restore(&stream))
}

// AddAccount makes an account and its domain if need be.
func (f *Fixture) AddAccount(address string) storage.Account {
	f.T.Helper()
	_, domain, _ := strings.Cut(address, "@")
	if _, err := f.CreateDomain(context.Background(), domain); err != nil &&
		storage.KindOf(err) != storage.KindExists {
		f.T.Fatal(err)
	}
	a, err := f.CreateAccount(context.Background(),
		storage.NewAccount{Address: address, Verifier: storage.Verifier{Salt: []byte("s"),
			Iterations: 4096, StoredKey: []byte("k"), ServerKey: []byte("v")}})
	f.Must(err)
	return a
}

// Inbox reads an account's INBOX.
func (f *Fixture) Inbox(a storage.Account) storage.Mailbox {
	f.T.Helper()
	m, err := f.Mailbox(context.Background(), a.ID, storage.Inbox)
	f.Must(err)
	return m
}

// Content prepares a message.
func (f *Fixture) Content(raw []byte) *storage.Content {
	f.T.Helper()
	c, err := f.Prepare(context.Background(), bytes.NewReader(raw))
	f.Must(err)
	f.T.Cleanup(func() { c.Close() })
	return c
}

// MustDeliver delivers a message to accounts.
func (f *Fixture) MustDeliver(raw []byte, accounts ...storage.Account) storage.Delivered {
	f.T.Helper()
	d := storage.Delivery{Content: f.Content(raw), Received: f.Clock.Now(),
		Transaction: sha256.Sum256(raw)}
	for _, a := range accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}
	out, err := f.Deliver(context.Background(), d)
	f.Must(err)
	return out
}

// MustAppend appends a message to a mailbox.
func (f *Fixture) MustAppend(
	box storage.Mailbox, raw []byte, flags storage.Flags, keywords ...string,
) storage.Appended {
	f.T.Helper()
	a, err := f.Append(context.Background(), box.ID, f.Content(raw), flags, keywords, f.Clock.Now())
	f.Must(err)
	return a
}

// AppendAtLevel appends a message with the command that a node proposed at the state's level, and returns its
// UID. Below level 8 that command lacked the message's IDs, so the message is like those that old releases stored.
func (f *Fixture) AppendAtLevel(mailbox int64, raw []byte, date time.Time) (uid uint32, _ error) {
	const kindAppend, firstWithIDs = 34, 8
	record := f.Engine().Record(f.Content(raw))
	if f.Level() < firstWithIDs {
		record.IDs = ""
	}

	var out storage.Appended
	body := oldAppend{record, mailbox, date.Unix()}
	_, err := f.Engine().Propose(context.Background(), f.Engine().Command(kindAppend), nil, body, &out)
	return out.UID, err
}

type oldAppend struct {
	Content engine.Record `cbor:"1,keyasint"`
	Mailbox int64         `cbor:"2,keyasint"`
	Date    int64         `cbor:"5,keyasint"`
}

// Carries implements [engine.Carrier].
func (b oldAppend) Carries() []engine.Record { return []engine.Record{b.Content} }

// AllItems reads all messages of a mailbox.
func (f *Fixture) AllItems(m storage.Mailbox, fields storage.Fields) []storage.Item {
	f.T.Helper()
	items, err := f.Items(context.Background(), m.ID, []storage.Range{{First: 1, Last: 1<<32 - 1}},
		fields, 0)
	f.Must(err)
	return items
}

// Body reads the bytes of a message.
func (f *Fixture) Body(id int64) []byte {
	f.T.Helper()
	b, err := f.OpenBody(context.Background(), id)
	f.Must(err)
	defer b.Close()
	data, err := io.ReadAll(io.NewSectionReader(b, 0, b.Size()))
	f.Must(err)
	return data
}

// Sound fails the test unless the state verifies.
func (f *Fixture) Sound() storage.Checksum {
	f.T.Helper()
	v, err := f.Verify(context.Background(), nil)
	f.Must(err)
	if len(v.Problems) > 0 {
		f.T.Fatalf("the state does not verify:\n%s", strings.Join(v.Problems, "\n"))
	}
	return v.Checksum
}

// Replayed applies the recorded log to an empty state, in batches of n, and returns that one's
// checksum.
func (f *Fixture) Replayed(n int) storage.Checksum {
	f.T.Helper()
	g := OpenFixture(f.T, EmptyState(f.T))
	defer g.Store.Close()
	for rest := f.Log.Entries; len(rest) > 0; {
		batch := rest[:min(n, len(rest))]
		rest = rest[len(batch):]
		if _, err := g.Machine().Apply(batch); err != nil {
			f.T.Fatal(err)
		}
	}
	return g.Sound()
}

// RawMessage is a mail of about size bytes that differs for each n and does not compress to
// nothing.
func RawMessage(n, size int) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "From: a%d@example.org\r\nTo: b@example.org\r\nSubject: message %d\r\n"+
		"Message-ID: <%d@example.org>\r\n\r\n", n, n, n)
	seed := sha256.Sum256(fmt.Append(nil, n))
	for b.Len() < size {
		seed = sha256.Sum256(seed[:])
		fmt.Fprintf(&b, "%x\r\n", seed)
	}
	return b.Bytes()
}

// Count reads one number from mail.db.
func (f *Fixture) Count(sql string) (n int64) {
	f.T.Helper()
	f.Must(f.Engine().Read(context.Background(), func(c *engine.Conn) error {
		_, err := c.Row(sql, func(st *sqlite.Stmt) { n = st.ColumnInt64(0) })
		return err
	}))
	return n
}

// ErrorOf drops the first result of a call.
func ErrorOf[T any](_ T, err error) error { return err }

// SetLevel gives the state another level, also a lower one. A higher one is reached by the command,
// so that mail from the lower level is indexed.
func (f *Fixture) SetLevel(level int) {
	f.T.Helper()
	if level > f.Level() && level <= storage.Level {
		f.Must(f.RaiseLevel(context.Background(), level))
		return
	}
	f.Exec("UPDATE setting SET value = ? WHERE name = 'cluster.level'", fmt.Append(nil, level))
	f.Reload()
}

// NewEpoch begins an epoch, as a node does after its start.
func (f *Fixture) NewEpoch() {
	f.T.Helper()
	f.Must(ErrorOf(f.Log.Propose(context.Background(), f.BeginEpoch())))
}

// Tables is the checksum of all tables, as text.
func (f *Fixture) Tables() string {
	sum, err := f.Checksum(context.Background())
	f.Must(err)
	return sum.Sum
}

// ExpireRemovals lets the week pass in which removed accounts, domains and sites can be restored.
func (f *Fixture) ExpireRemovals() {
	f.T.Helper()
	f.Clock.Advance(removal.Retention + time.Minute)
	f.Must(f.Housekeep(context.Background()))
}

// TeachSpam queues the first messages of a mailbox as lessons, as the button for spam does.
func (f *Fixture) TeachSpam(box storage.Mailbox, messages int) {
	f.T.Helper()
	items, err := f.Store.Items(f.T.Context(), box.ID, []storage.Range{{First: 1, Last: uint32(messages)}}, 0, messages)
	f.Must(err)

	var lessons []spam.SpamLesson
	for _, it := range items {
		lessons = append(lessons, spam.SpamLesson{Account: box.AccountID, Message: it.MessageID, Unwanted: true, Source: spam.LessonButton})
	}
	f.Must(f.AddLessons(f.T.Context(), lessons))
}
