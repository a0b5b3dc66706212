package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"trivet/test/internal/harness"
)

// trial is what clients of a cluster asked for and were told.
type trial struct {
	c     *harness.Cluster
	begun time.Time
	pause time.Duration // of every client between two changes, about
	ended chan struct{}
	wait  sync.WaitGroup

	sent    harness.SentMails
	uids    uidBook
	flags   rounds[uint32] // the registers are UIDs
	numbers harness.History
	quotas  quotaBook
	parcels parcelBook
	people  peopleBook
	returns returnBook

	powerCuts []atomic.Int32 // by node
}

// newTrial makes the mailboxes.
func newTrial(c *harness.Cluster, long time.Duration) *trial {
	c.T.Helper()
	// The longer, the slower: so that disks and the comparison at the end stay small.
	tr := &trial{c: c, begun: time.Now(), pause: min(long/3000, 80*time.Millisecond), ended: make(chan struct{})}
	tr.powerCuts = make([]atomic.Int32, len(c.Nodes))
	c.LostPower = func(node int) {
		tr.quotas.lostPower(node)
		tr.powerCuts[node].Add(1)
	}

	for _, account := range []string{"dee", "eve"} {
		l, err := newLink(c, 0, account, password)
		if err != nil {
			c.T.Fatal(err)
		}
		for _, box := range harness.MailboxesOfTrial[account] {
			if _, _, err := l.do("CREATE %s", box); err != nil {
				c.T.Fatal(err)
			}
		}
		l.Close()
	}
	c.Settle()
	return tr
}

// start lets all clients work.
func (tr *trial) start() {
	clients := []func(worker int){tr.changingFlags, tr.changingFlags, tr.changingFlags,
		tr.appending, tr.appending, tr.moving, tr.moving, tr.settingQuotas, tr.settingQuotas, tr.changingAccounts, tr.sendingInVain}
	for worker, client := range clients {
		tr.wait.Go(func() { client(worker) })
	}
	for worker := range 3 {
		tr.wait.Go(func() { tr.c.KeepSending(worker, harness.ReceiversOfTrial, &tr.sent, tr.pause, tr.ended) })
	}
	for i := range tr.c.Nodes {
		tr.wait.Go(func() { tr.observing(i) })
	}
}

func (tr *trial) finish() {
	close(tr.ended)
	tr.wait.Wait()
}

// over reports whether the trial is, after a pause.
func (tr *trial) over(random *rand.Rand) bool {
	select {
	case <-tr.ended:
		return true
	case <-time.After(tr.pause/2 + time.Duration(random.Int64N(int64(tr.pause)))):
		return false
	}
}

// now is the time of the histories.
func (tr *trial) now() int64 { return int64(time.Since(tr.begun)) }

// session calls step with a session of the account on a random node, again and
// again. When step returns false it goes on with another session.
func (tr *trial) session(worker int, account string, step func(l *link, random *rand.Rand) bool) {
	random := harness.WorkerRandom(worker)
	var l *link
	for !tr.over(random) {
		if l == nil {
			var err error
			if l, err = newLink(tr.c, random.IntN(len(tr.c.Nodes)), account, password); err != nil {
				tr.complain(err)
				continue
			}
		}
		if !step(l, random) || random.IntN(50) == 0 {
			l.Close()
			l = nil
		}
	}
	if l != nil {
		l.Close()
	}
}

// complain fails the test for an answer that no nemesis explains.
func (tr *trial) complain(err error) {
	if unexpected(err) {
		tr.c.T.Error(err)
	}
}

// appended asks for a small message in a mailbox.
func (tr *trial) appended(l *link, box, token string) (uid uint32, validity uint32, out outcome) {
	call := tr.now()
	l.send(appendCommand(box, token))
	return tr.receiveAppended(l, call)
}

func appendCommand(box, token string) string {
	text := fmt.Sprintf("From: Sender <sender@elsewhere.example>\r\nSubject: %s\r\nDate: Sun, 22 Nov 2026 12:00:00 +0000\r\n\r\nThis is %[1]s.\r\n", token)
	return fmt.Sprintf("APPEND %s {%d+}\r\n%s", box, len(text), text)
}

// receiveAppended reads the reply to an APPEND that was sent at the time call.
func (tr *trial) receiveAppended(l *link, call int64) (uid uint32, validity uint32, out outcome) {
	reply, out, err := l.receive()
	tr.complain(err)
	if out != done {
		return 0, 0, out
	}
	l.wrote = max(l.wrote, call)
	if n, _ := fmt.Sscanf(reply[len(reply)-1], "OK [APPENDUID %d %d]", &validity, &uid); n != 2 {
		tr.c.T.Errorf("APPEND is answered %q", reply)
	}
	return uid, validity, out
}

// judge compares what is there with what the clients were told.
func (tr *trial) judge() {
	t := tr.c.T
	t.Helper()
	tr.returns.judge(tr.c)
	mails := tr.sent.All()
	if len(mails) == 0 {
		t.Error("no mail was taken")
	}
	var first []string
	for i, n := range tr.c.Nodes {
		for _, account := range harness.ReceiversOfTrial {
			n.CheckInbox(account, mails)
		}
		rows := tr.dump(i)
		if i == 0 {
			first = rows
			tr.parcels.judge(t, rows)
		} else if !slices.Equal(rows, first) {
			t.Errorf("node %d shows other mailboxes than node 0: %s", i, firstDifference(rows, first))
		}
		tr.people.judge(tr.c, i)
	}
	tr.uids.judge(t)
	tr.flags.judge(t, "flags of message", flagsModel)
	tr.quotas.judge(t, "quota of account", quotaModel)
	harness.JudgeHistory(t, "uidnext", numbersModel, tr.numbers.All())
}

// dump reads every message of every mailbox on a node: a sorted line for each.
func (tr *trial) dump(i int) (rows []string) {
	tr.c.T.Helper()
	for account, boxes := range harness.MailboxesOfTrial {
		l, err := newLink(tr.c, i, account, password)
		if err != nil {
			tr.c.T.Fatal(err)
		}
		for _, box := range boxes {
			look, err := l.look(box, 0)
			if err != nil {
				tr.c.T.Fatal(err)
			}
			for _, m := range look.messages {
				tr.uids.note(account, box, look.validity, m)
				rows = append(rows, fmt.Sprintf("%s %s %d %d %s (%s)", account, box, look.validity, m.uid, m.token, strings.TrimSpace(strings.Replace(m.flags, `\Recent`, "", 1)))) // that is one session's
			}
			rows = append(rows, fmt.Sprintf("%s %s %d next %d modseq %d", account, box, look.validity, look.next, look.modseq))
		}
		l.Close()
	}
	slices.Sort(rows)
	return rows
}

func firstDifference(a, b []string) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("%q and %q", a[i], b[i])
		}
	}
	return fmt.Sprintf("%d and %d lines", len(a), len(b))
}

func (tr *trial) summary() string {
	return strings.Join([]string{fmt.Sprintf("%d messages sent", len(tr.sent.All())), tr.flags.summary("flags"), tr.numbers.Summary("appended"),
		tr.quotas.summary("quotas"), tr.parcels.summary(), tr.people.summary(), tr.uids.summary(), tr.returns.summary()}, ", ")
}
