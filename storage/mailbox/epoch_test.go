package mailbox_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// rollBack goes back to a backup without noticing.
func (m *timeMachine) rollBack(backup int) { m.goBack(backup, len(waysBack)-1) }

func TestTenThousandStarts(t *testing.T) {
	const year = 12 * month
	random := rand.New(rand.NewPCG(1, 2))

	for name, clock := range map[string]func(start int) time.Duration{
		"daily":     func(start int) time.Duration { return time.Duration(start) * 24 * time.Hour },
		"stopped":   func(int) time.Duration { return 0 },
		"backwards": func(start int) time.Duration { return time.Duration(-start) * time.Hour },
		"in 1971":   func(start int) time.Duration { return -55*year + time.Duration(start)*time.Second },
		"anywhere":  func(int) time.Duration { return time.Duration(random.Int64N(int64(200*year))) - 50*year },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, starts := newTimeMachine(t, month), 10_000
			if testing.Short() {
				starts = 500
			}

			began := m.Clock.Now()
			for start := range starts {
				m.Clock.Advance(began.Add(clock(start)).Sub(m.Clock.Now()))
				m.NewEpoch()
				m.deliver()
				m.ids = m.ids[len(m.ids)-1:] // the order of IDs shows that they are new
			}

			if left := 1<<32 - int64(m.seen.UIDNext); left < 1<<27 {
				t.Errorf("%d UIDs are left", left)
			}
			if last := m.ids[0]; last > 1<<52 {
				t.Errorf("the last ID is %d, which leaves no room for restores", last)
			}
		})
	}
}

func TestStartChangesNothingThatClientsKnow(t *testing.T) {
	m := newTimeMachine(t, month)
	m.deliver()
	before := m.seen

	m.NewEpoch()
	if now := m.Inbox(m.account); now != before {
		t.Errorf("the inbox was %+v, and is %+v", before, now)
	}

	m.deliver()
	ch, err := m.ClientChanges(t.Context(), before.ID, before.HighestModSeq)
	if err != nil || ch.Forgotten || len(ch.Changed) != 1 || ch.Changed[0].UID != m.seen.UIDNext-1 {
		t.Errorf("the changes are %+v, %v; want only the new message", ch, err)
	}
	m.Sound()
}

func TestClientOfALostHistoryGetsAllFlags(t *testing.T) {
	m := newTimeMachine(t, month)
	m.deliver()
	m.backUp()
	m.deliver()
	lost := m.seen

	m.Clock.Advance(time.Second)
	m.rollBack(0)
	m.deliver()

	ch, err := m.ClientChanges(t.Context(), lost.ID, lost.HighestModSeq)
	if err != nil || !ch.Forgotten || len(ch.Changed) != 2 {
		t.Errorf("the changes are %+v, %v; want both messages, and no trust in the record of expunges", ch, err)
	}
}

func TestNewestCountsAcrossSkippedUIDs(t *testing.T) {
	m := newTimeMachine(t, month)
	for range 3 {
		m.NewEpoch()
		m.deliver()
	}

	for n, want := range map[int]int{2: 2, 5: 3} {
		newest, err := m.Newest(t.Context(), m.seen.ID, n)
		m.Must(err)
		items, err := m.Items(t.Context(), m.seen.ID, []storage.Range{newest}, 0, 0)
		if err != nil || len(items) != want {
			t.Errorf("the newest %d are %d, %v; want %d", n, len(items), err, want)
		}
	}
}

func TestFolderOfALostHistoryIsNotMistakenForANewOne(t *testing.T) {
	m := newTimeMachine(t, month)
	m.Must(m.Engine().Leap(t.Context(), 0)) // UIDVALIDITY is now ahead of the clock
	m.NewEpoch()
	m.backUp()

	seen := map[uint32]bool{}
	for range 3 {
		m.Must(storagetest.ErrorOf(m.CreateMailbox(t.Context(), m.account.ID, "Orders", "")))
		validity := uint32(m.Count("SELECT uidvalidity FROM mailbox WHERE name = 'Orders'"))
		if seen[validity] {
			t.Errorf("two folders have the UIDVALIDITY %d", validity)
		}
		seen[validity] = true

		m.Clock.Advance(time.Second)
		m.rollBack(0)
	}
}

func TestRestoreCoversAnImportOfALongRun(t *testing.T) {
	m := newTimeMachine(t, 12*month)
	m.NewEpoch()
	m.Clock.Advance(24 * time.Hour)
	m.backUp()

	m.deliver()
	m.pretendImport(100_000)
	m.Clock.Advance(time.Minute)
	m.goBack(0, 0)
	m.deliver()
}
