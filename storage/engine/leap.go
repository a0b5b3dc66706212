package engine

import (
	"context"
	"fmt"
	"strconv"

	"zombiezen.com/go/sqlite"
)

// LeapLevel is the feature level from which [Engine.Leap] works.
const LeapLevel = 19

// clockLeapLevel brings leaps that follow the clock. A fixed gap is not enough: two restores of one backup
// would both continue at its UIDs plus the gap.
const clockLeapLevel = 20

const (
	// settingLeapt holds the time of the last leap by the clock, in Unix milliseconds.
	settingLeapt = "cluster.leapt"
	// sequencesPerMilli is how fast the clock of [Leaping.Sequence] runs.
	sequencesPerMilli = 64
	// The clock of IDs counts commands, and wraps after three days, so that IDs stay exact in JSON.
	commandsPerMilli = 16
	idWheel          = 1 << 32
)

const (
	// settingIDGap holds what is added to the IDs that derive from the log index.
	settingIDGap = "cluster.id-gap"
	// restoredIDGap is what a restore adds to IDs, by continuing the log 2^32 entries later.
	restoredIDGap = IDsPerCommand << 32
	// shortLeap divides the gaps of a cluster that keeps its log. So the restore of a backup from before
	// a move still leaps past all that was assigned after the move.
	shortLeap = 4
	// leapSteps is the number of equal steps in the gaps of a restore. A step is one UID.
	leapSteps = 1 << 20
	// mostIdleSteps limits the steps that a leap adds for the state's age, so that it stays shorter than a
	// restore's. It is six days.
	mostIdleSteps = leapSteps / 2
)

// Leaping is emitted whenever a state goes on without a part of its history. Each part must ensure that
// nothing that clients remember from that time gets a new meaning, and must do nothing else.
type Leaping struct {
	Behind uint64 // commands after this index may differ from what clients saw; 0 if none
	// InPlace means that the cluster keeps its log and its members. Otherwise this is a part of [StandingAlone].
	InPlace bool
	// ByClock means that counters must go to where the clock is, which every earlier attempt is below. It is
	// false in the logs of releases before feature level 20, whose counters advance by [Leaping.Gap].
	ByClock bool
	// Previous is when the state last leapt by the clock, in Unix milliseconds, or 0.
	Previous int64

	idleSteps int64 // the seconds since the state's last command
}

// Gap returns how far a counter must advance if it does not follow the clock, given how far it does after a
// restore. Below feature level 20, a gap in place is shorter, and grows with the age of the state.
func (l Leaping) Gap(restored int64) int64 {
	if l.InPlace && !l.ByClock {
		return restored/shortLeap + restored/leapSteps*l.idleSteps
	}
	return restored
}

// Sequence returns SQL for the new value of a column that counts changes, such as a modification sequence.
// A counter that is ahead of the clock, as one from another server may be, advances by a gap.
func (l Leaping) Sequence(t *Tx, column string) string {
	clock := int64(0)
	if l.ByClock {
		clock = t.SequenceClock()
	}
	return fmt.Sprintf("iif(%[1]s < %[2]d, %[2]d, %[1]s + %[3]d)", column, clock, l.Gap(1<<32))
}

// SequenceClock returns the value that a counter of changes has now if it follows the clock.
func (t *Tx) SequenceClock() int64 { return t.At * sequencesPerMilli }

// leap is the command that emits [Leaping] in place.
type leap struct {
	Behind uint64 `cbor:"1,keyasint,omitempty"`
}

// Leap advances all identifiers that clients remember, for a cluster that may have lost the end of its
// history. behind is as in [Leaping]. Unlike [Engine.Recover], it holds and ends nothing.
func (e *Engine) Leap(ctx context.Context, behind uint64) error {
	return e.Decide(ctx, kindLeap, leap{behind})
}

// FirstLeap is like [Engine.Leap] for a state of which [Engine.HasLeapt] has returned false. Calls that overlap,
// also on several nodes, leap once: each further leap would use up a turn of the IDs.
func (e *Engine) FirstLeap(ctx context.Context, behind uint64) error {
	_, err := e.Propose(ctx, kindLeap, []byte("first leap"), leap{behind}, nil)
	return err
}

// HasLeapt reports whether the state has ever leapt by the clock, which it does from feature level 20.
func (e *Engine) HasLeapt(ctx context.Context) (bool, error) {
	var at int64
	err := e.Read(ctx, func(c *Conn) (err error) {
		at, err = LastLeap(c)
		return err
	})
	return at != 0, err
}

// LastLeap returns when the state last leapt by the clock, in Unix milliseconds, or 0.
func LastLeap(c *Conn) (int64, error) { return readNumber(c, settingLeapt) }

func applyLeap(t *Tx, b leap) (any, error) {
	if t.Level >= clockLeapLevel {
		return nil, leapByClock(t, Leaping{Behind: b.Behind, InPlace: true})
	}

	last := t.At
	_, err := t.DB.Row(`SELECT at FROM request ORDER BY "index" DESC LIMIT 1`,
		func(st *sqlite.Stmt) { last = st.ColumnInt64(0) })
	if err != nil {
		return nil, err
	}

	event := Leaping{Behind: b.Behind, InPlace: true, idleSteps: min(max(t.At-last, 0)/1000, mostIdleSteps)}
	t.idGap += event.Gap(restoredIDGap)
	if err := Emit(t, event); err != nil {
		return nil, err
	}
	return nil, setNumber(t, settingIDGap, t.idGap)
}

// leapAlone is the leap of a restore or a recovery below clockLeapLevel.
func leapAlone(t *Tx, e *StandingAlone) error {
	if t.Level >= clockLeapLevel {
		return nil
	}
	return Emit(t, Leaping{Behind: e.Behind})
}

// leapByClock advances the IDs and emits event.
func leapByClock(t *Tx, event Leaping) (err error) {
	event.ByClock = true
	if event.Previous, err = LastLeap(t.DB); err != nil {
		return err
	}

	t.idGap += commandsToSkip(t.FirstID()/IDsPerCommand, t.At) * IDsPerCommand
	if err := Emit(t, event); err != nil {
		return err
	}
	if err := setNumber(t, settingIDGap, t.idGap); err != nil {
		return err
	}
	return setNumber(t, settingLeapt, t.At)
}

// commandsToSkip returns the distance from the command that IDs now tell to the clock's place on the wheel, and
// at least a quarter turn. A restore skips whole turns of the log, so it does not change that place.
func commandsToSkip(command, now int64) int64 {
	const least = idWheel / 4
	return least + (now*commandsPerMilli-command-least)&(idWheel-1)
}

// ReadIDGap returns by how much [Tx.FirstID] exceeds [FirstID] of the command's index.
func ReadIDGap(c *Conn) (gap int64, err error) { return readNumber(c, settingIDGap) }

// readNumber returns a setting, or 0 if it is absent.
func readNumber(c *Conn, setting string) (n int64, err error) {
	_, err = c.Row("SELECT CAST(value AS INTEGER) FROM setting WHERE name = ?",
		func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, setting)
	return n, err
}

func setNumber(t *Tx, setting string, n int64) error {
	_, err := applySetSetting(t, setSetting{setting, strconv.AppendInt(nil, n, 10)})
	return err
}
