package mailbox_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"trivet/storage"
	"trivet/storage/storagetest"
)

const month = 30 * 24 * time.Hour

// timeMachine has a state, its backups, and what clients have seen of any of its timelines.
type timeMachine struct {
	*storagetest.Fixture
	account storage.Account
	backups [][]byte
	seen    storage.Mailbox // with the highest counters
	ids     []int64
	sent    int
}

func newTimeMachine(t *testing.T, age time.Duration) *timeMachine {
	m := &timeMachine{Fixture: storagetest.NewFixture(t)}
	m.account = m.AddAccount("ann@example.org")
	m.Clock.Advance(age)
	m.seen = m.Inbox(m.account)
	return m
}

func (m *timeMachine) backUp() {
	state, err := m.Machine().StreamWhole(m.T.Context(), nil)
	m.Must(err)

	var stream bytes.Buffer
	_, err = state.WriteTo(&stream)
	m.Must(errors.Join(err, state.Close()))
	m.backups = append(m.backups, stream.Bytes())
}

var waysBack = []func(*timeMachine) error{
	func(m *timeMachine) error { return storagetest.ErrorOf(m.StandAlone(m.T.Context())) },
	func(m *timeMachine) error {
		return storagetest.ErrorOf(m.Recover(m.T.Context(), m.Machine().Applied()))
	},
	func(m *timeMachine) error { return m.Engine().Leap(m.T.Context(), 0) },
	func(m *timeMachine) error { m.NewEpoch(); return nil },
}

func (m *timeMachine) goBack(backup, way int) {
	m.Must(m.Machine().Restore(bytes.NewReader(m.backups[backup])))
	m.Must(waysBack[way](m))
}

// deliver fails the test if a client could mistake the new message for an old one.
func (m *timeMachine) deliver() {
	m.T.Helper()
	m.MustDeliver(storagetest.RawMessage(m.sent, 200), m.account)
	m.sent++

	inbox, id := m.Inbox(m.account), m.Count("SELECT max(id) FROM message")
	if inbox.UIDNext <= m.seen.UIDNext || inbox.HighestModSeq <= m.seen.HighestModSeq || inbox.UIDValidity != m.seen.UIDValidity {
		m.T.Fatalf("the inbox is %+v, and clients have seen %+v", inbox, m.seen)
	}
	if slices.Contains(m.ids, id) || id >= 1<<53 {
		m.T.Fatalf("the message has the ID %d after %d, want a new one that is exact in JSON", id, m.ids)
	}
	m.seen, m.ids = inbox, append(m.ids, id)
}

// pretendImport advances the inbox's counters as so many messages would.
func (m *timeMachine) pretendImport(messages int) {
	m.Exec("UPDATE mailbox SET uidnext = uidnext + ?1, highestmodseq = highestmodseq + ?1 WHERE name = 'INBOX'", messages)
	m.Reload()
	m.deliver()
}

func TestWaysBackModel(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		m := newTimeMachine(t, rapid.SampledFrom([]time.Duration{time.Second, month, 120 * month}).Draw(r, "age"))
		m.backUp()
		m.pretendImport(rapid.SampledFrom([]int{0, 5_000_000}).Draw(r, "import"))

		for range 4 {
			m.backUp()
			m.deliver()
			m.Clock.Advance(rapid.SampledFrom([]time.Duration{2 * time.Second, time.Hour, month}).Draw(r, "pause"))
			m.goBack(rapid.IntRange(0, len(m.backups)-1).Draw(r, "backup"), rapid.IntRange(0, len(waysBack)-1).Draw(r, "way"))
			m.deliver()
		}
	})
}

func TestImportBetweenTwoRestores(t *testing.T) {
	m := newTimeMachine(t, month)
	m.backUp()
	m.goBack(0, 0)
	m.deliver()
	m.pretendImport(100_000)

	m.Clock.Advance(time.Hour)
	m.goBack(0, 0)
	m.deliver()
}

func TestRestoresKeepUIDsOfAnotherServerApart(t *testing.T) {
	m := newTimeMachine(t, month)
	m.pretendImport(1_700_000_000)
	for _, backup := range []int{0, 1, 0} {
		m.backUp()
		m.deliver()
		m.Clock.Advance(time.Second)
		m.goBack(backup, 0)
		m.deliver()
	}
}

func TestMailboxWithoutRoomForALeapGetsNewValidity(t *testing.T) {
	m := newTimeMachine(t, month)
	m.pretendImport(4_200_000_000)
	other := drafts(m.Fixture, m.account)
	m.backUp()

	for range 2 {
		m.Clock.Advance(time.Second)
		m.goBack(0, 0)
		m.MustDeliver(storagetest.RawMessage(9, 200), m.account)

		inbox := m.Inbox(m.account)
		if inbox.UIDValidity <= m.seen.UIDValidity || inbox.Messages != 2 {
			t.Fatalf("the inbox is %+v, want two messages and a UIDVALIDITY above %d", inbox, m.seen.UIDValidity)
		}
		m.seen = inbox
	}

	now, err := m.Mailbox(t.Context(), m.account.ID, other.Name)
	if err != nil || now.UIDValidity != other.UIDValidity {
		t.Errorf("another mailbox was %+v and is %+v, %v", other, now, err)
	}
	m.Sound()
}
