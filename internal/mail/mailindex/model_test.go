package mailindex_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"trivet/internal/mail/mailindex"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

// TestModel changes mail at random, at level 7, while it is being indexed and afterwards. Listings
// must be what a scan of the mailboxes gives, no content may change its thread, a client that
// follows the change log must know all mail, and a replay must give the same state.
func TestModel(t *testing.T) {
	for _, seed := range seeds.List(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{fixture: newFixture(t, 7), random: rand.New(rand.NewPCG(seed, 0))}
			m.bob = m.AddAccount("bob@example.org")
			m.run(40)
			m.Must(m.RaiseLevel(t.Context(), storage.Level))
			m.since, m.client = m.state(), m.flags()
			m.run(100)
			m.Must(m.MailIndex.IndexBacklog(t.Context()))
			m.run(20)
			if got, want := m.Replayed(7).Sum, m.Sound().Sum; got != want {
				t.Errorf("a replay has the checksum %s, want %s", got, want)
			}
		})
	}
}

var folders = []string{"INBOX", "Sent", "Archive", "Junk"}

type place struct {
	mailbox int64
	uid     uint32
}

type model struct {
	*fixture
	bob     storage.Account
	random  *rand.Rand
	threads map[int64]string // by content, after the last change

	since  int64
	client map[place]storage.Flags
}

func (m *model) run(steps int) {
	for range steps {
		m.change()
		m.checkThreads()
		m.checkListings()
		m.checkChanges()
	}
}

func (m *model) folder() string { return folders[m.random.IntN(len(folders))] }

func (m *model) id() string {
	if m.random.IntN(3) == 0 {
		return ""
	}
	return fmt.Sprint(m.random.IntN(60))
}

func (m *model) change() {
	ctx, box := m.T.Context(), m.box(m.folder())
	first := 1 + m.random.Uint32N(box.UIDNext)
	some := uids(first, first+m.random.Uint32N(3))
	var err error
	switch n := m.random.IntN(40); {
	case n < 18:
		raw := mail(m.id(), m.id(), []string{"", m.id()}[m.random.IntN(2)])
		_, err = m.AppendAtLevel(box.ID, raw, time.Unix(m.random.Int64N(30)-5, 0))
	case n < 22:
		_, err = m.Copy(ctx, box.ID, some, m.box(m.folder()).ID)
	case n < 26:
		_, err = m.Move(ctx, box.ID, some, m.box(m.folder()).ID)
	case n < 28:
		_, err = m.Copy(ctx, box.ID, some, m.Inbox(m.bob).ID)
	case n < 29:
		_, err = m.Move(ctx, m.Inbox(m.bob).ID, everything, box.ID)
	case n < 33:
		m.flag(box.ID, uids(first, first+9), 1<<m.random.IntN(3))
	case n < 37:
		m.expunge(box.ID, some)
	case n < 38:
		m.Must(m.DeleteMailbox(ctx, m.ann.ID, "Junk"))
		_, err = m.CreateMailbox(ctx, m.ann.ID, "Junk", storage.UseNone)
	default:
		m.indexOneStep()
	}
	m.Must(err)
}

// oneCommand is a log that fails after its first command.
type oneCommand struct {
	storage.Log
	used bool
}

var errStopped = errors.New("stopped")

func (l *oneCommand) Propose(ctx context.Context, data []byte) ([]byte, error) {
	if l.used {
		return nil, errStopped
	}
	l.used = true
	return l.Log.Propose(ctx, data)
}

func (m *model) indexOneStep() {
	m.Attach(&oneCommand{Log: m.Log})
	defer m.Attach(m.Log)
	if err := m.MailIndex.IndexBacklog(m.T.Context()); !errors.Is(err, errStopped) {
		m.Must(err)
	}
}

// scan reads mailboxes one by one, and sorts their messages as listings do.
func (m *model) scan(names []string) (all []mailindex.Entry) {
	for _, name := range names {
		box := m.box(name)
		for _, it := range m.AllItems(box, mailbox.FieldThreadID) {
			if it.Thread.Root != "" && mailindex.ThreadID(it.Thread.Root) != it.Thread.ID {
				m.T.Fatalf("the root does not name the thread: %+v", it.Thread)
			}
			all = append(all, mailindex.Entry{Mailbox: box.ID, UID: it.UID, Message: it.MessageID,
				Thread: it.Thread.ID, Date: it.InternalDate.UTC(), Flags: it.Flags})
		}
	}
	slices.SortFunc(all, func(b, a mailindex.Entry) int {
		return cmp.Or(a.Date.Compare(b.Date), cmp.Compare(a.Message, b.Message),
			cmp.Compare(a.UID, b.UID), cmp.Compare(a.Mailbox, b.Mailbox))
	})
	return all
}

func (m *model) checkThreads() {
	now := map[int64]string{}
	for _, e := range m.scan(folders) {
		if was := cmp.Or(now[e.Message], m.threads[e.Message], e.Thread); was != e.Thread {
			m.T.Fatalf("%+v was in thread %s", e, was)
		}
		now[e.Message] = e.Thread
	}
	m.threads = now
}

func (m *model) checkListings() {
	names := slices.DeleteFunc(slices.Clone(folders), func(string) bool {
		return m.random.IntN(4) == 0
	})
	entries := m.scan(names)
	var conversations []mailindex.Conversation
	var ids []string
	for _, e := range entries {
		if !slices.Contains(ids, e.Thread) {
			ids = append(ids, e.Thread)
			conversations = append(conversations, mailindex.Conversation{ID: e.Thread})
		}
		c := &conversations[slices.Index(ids, e.Thread)]
		c.Entries = append(c.Entries, e)
	}
	scope := m.scope(names...)
	checkPages(m, scope, m.MailIndex.Messages, entries)
	checkPages(m, scope, m.MailIndex.Conversations, conversations)
	got, err := m.MailIndex.Threads(m.T.Context(), scope, append(ids, "junk")...)
	want := append(conversations, mailindex.Conversation{ID: "junk"})
	if err != nil || !reflect.DeepEqual(got, want) {
		m.T.Fatalf("threads %+v, %v; want %+v", got, err, want)
	}
}

// checkPages starts at an offset, and goes on by cursors.
func checkPages[T any](m *model, s mailindex.Scope,
	list func(context.Context, mailindex.Scope, mailindex.Window) (mailindex.Page[T], error),
	all []T,
) {
	w := mailindex.Window{Offset: m.random.IntN(4), Limit: 1 + m.random.IntN(20)}
	for rest := all[min(w.Offset, len(all)):]; ; {
		page, err := list(m.T.Context(), s, w)
		want := rest[:min(w.Limit, len(rest))]
		rest = rest[len(want):]
		if err != nil || page.Total != len(all) || (page.Next == "") != (len(rest) == 0) ||
			fmt.Sprint(page.Items) != fmt.Sprint(want) {
			m.T.Fatalf("%+v: %+v, %v; want %+v of %d", w, page, err, want, len(all))
		}
		w.After, w.Offset = page.Next, 0
		if page.Next == "" {
			return
		}
	}
}

func (m *model) flags() map[place]storage.Flags {
	all := map[place]storage.Flags{}
	for _, e := range m.scan(folders) {
		all[place{e.Mailbox, e.UID}] = e.Flags
	}
	return all
}

// checkChanges now and then updates a client that looks only at what the log names.
func (m *model) checkChanges() {
	if m.since == 0 || m.random.IntN(3) > 0 {
		return
	}
	var changes []mailindex.Change
	changes, m.since = m.changes(m.since)
	want := m.flags()
	for _, c := range changes {
		at := (place{c.Mailbox, c.UID})
		if c.Exists {
			m.client[at] = c.Flags
		} else {
			delete(m.client, at)
		}
	}
	if !maps.Equal(m.client, want) {
		m.T.Fatalf("after %+v the client has %v, want %v", changes, m.client, want)
	}
}

func TestBadWindowsAreRefused(t *testing.T) {
	f := newFixture(t, storage.Level)
	for _, w := range []mailindex.Window{{After: "junk"}, {After: "1.2.3.4 "}, {Offset: -1},
		{Limit: -1}} {
		err := storagetest.ErrorOf(f.MailIndex.Messages(t.Context(), f.scope("INBOX"), w))
		if storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%+v: %v", w, err)
		}
	}
}
