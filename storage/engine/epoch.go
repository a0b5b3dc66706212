package engine

import "zombiezen.com/go/sqlite"

// Nothing tells a node that its disk was rolled back to a snapshot. So the commands of each leader, and of each start
// of a single node, form an epoch, which avoids whatever a lost history may have given to clients. Beginning one only
// skips IDs. Other counters skip when they next change, and sync states stay valid unless they name a skipped ID.

// EpochLevel brings epochs.
const EpochLevel = 21

const (
	// settingEpochBegan holds the time at which the epoch began, in Unix milliseconds.
	settingEpochBegan = "cluster.epoch-began"
	// epochRoom is the half of JSON's exact numbers that epochs may skip, in commands. The rest is for leaps.
	epochRoom = 1 << 52 / IDsPerCommand
	// An epoch's wheel takes one in 2^epochShare of the remaining room, and at least leastWheel commands.
	epochShare = 14
	leastWheel = 1 << 15
)

var kindBeginEpoch = Declare(&commands, 1460, applyBeginEpoch).Since(EpochLevel).Freeing()

// BeginEpoch returns the log entry that must precede a leader's first command, or nil below [EpochLevel].
func (e *Engine) BeginEpoch() []byte {
	if e.Level() < EpochLevel {
		return nil
	}

	entry, _ := encodeCommand(kindBeginEpoch.kind, nil, e.cfg.Now().UnixMilli(), struct{}{}) // an empty body always encodes
	return entry
}

// Epoch returns a number that differs in each epoch and after each leap. It is 0 below [EpochLevel].
func (t *Tx) Epoch() int64 {
	if t.Level < EpochLevel {
		return 0
	}
	return t.idGap
}

// Stamp returns an ID by which [IsLost] recognises this command. It is 0 below [EpochLevel].
func (t *Tx) Stamp() int64 {
	if t.Level < EpochLevel {
		return 0
	}
	return t.FirstID()
}

func applyBeginEpoch(t *Tx, _ struct{}) (any, error) {
	began, err := EpochBegan(t.DB)
	if err != nil {
		return nil, err
	}

	first := t.FirstID()
	t.idGap += epochSkip(first/IDsPerCommand, t.At-began) * IDsPerCommand
	if _, err := t.DB.Exec("INSERT INTO skipped_id VALUES (?, ?)", first, t.FirstID()); err != nil {
		return nil, err
	}

	if err := setNumber(t, settingIDGap, t.idGap); err != nil {
		return nil, err
	}
	return nil, setNumber(t, settingEpochBegan, t.At)
}

// epochSkip returns how many commands' IDs an epoch skips: one for each millisecond since the previous epoch began. So it
// begins above earlier attempts from the same state, and a node that keeps restarting uses up little. After a long time,
// or under a wrong clock, the time only chooses a place on a wheel.
func epochSkip(command, elapsed int64) int64 {
	wheel := max((epochRoom-command)>>epochShare, leastWheel)
	if 0 <= elapsed && elapsed < wheel {
		return elapsed + 1
	}
	return wheel + (elapsed%wheel+wheel)%wheel
}

// IsLost reports whether a [Tx.Stamp] is from a history that this state has lost by a rollback.
func IsLost(c *Conn, stamp int64) (bool, error) {
	applied, err := ReadApplied(c)
	if err != nil {
		return false, err
	}
	gap, err := ReadIDGap(c)
	if err != nil || stamp > FirstID(applied)+gap {
		return true, err
	}

	return c.Row("SELECT 1 FROM (SELECT next FROM skipped_id WHERE first <= ?1 ORDER BY first DESC LIMIT 1) WHERE ?1 < next", nil, stamp)
}

// EpochBegan returns when the epoch began, in Unix milliseconds.
func EpochBegan(c *Conn) (int64, error) { return readNumber(c, settingEpochBegan) }

// FirstIDOf returns what [Tx.FirstID] was in a command since the last leap.
func FirstIDOf(c *Conn, index uint64) (int64, error) {
	gap, err := gapOf(c, func(gap int64) int64 { return FirstID(index) + gap })
	return FirstID(index) + gap, err
}

// IndexOf returns the log index of the command that has given out an ID since the last leap.
func IndexOf(c *Conn, id int64) (int64, error) {
	gap, err := gapOf(c, func(int64) int64 { return id })
	return (id - gap) / IDsPerCommand, err
}

// gapOf goes back through the epochs, and returns the gap of the first one that has the ID which results from its gap.
func gapOf(c *Conn, id func(gap int64) int64) (int64, error) {
	gap, err := ReadIDGap(c)
	if err != nil {
		return 0, err
	}

	err = c.Rows("SELECT first, next FROM skipped_id ORDER BY first DESC", func(st *sqlite.Stmt) bool {
		first, next := st.ColumnInt64(0), st.ColumnInt64(1)
		if id(gap) >= next {
			return false
		}
		gap -= next - first
		return true
	})
	return gap, err
}
