package engine

import (
	"context"
	"fmt"
	"strconv"

	"zombiezen.com/go/sqlite"
)

// Level is the feature level of this release. It increases when a release can apply something new.
// The state has its own level, starting at 1, which a command raises once every node supports it.
// Until then nothing is proposed that an older release could not apply, so releases of different
// levels can run in one cluster.
//
// TestLevels enforces these rules for changes to apply:
//
//   - Declare a new kind of command with the newest level.
//   - If a command's body gains a meaning, give it a new layout (see [Layered]) with the newest
//     level.
//   - An existing command may write to new tables only if [Tx.Level] allows it, because older
//     releases would not.
//   - A schema step only adds tables, indexes and columns with a constant default. Derive data from
//     existing rows in a trigger on [LevelRaised], which runs at the same command on every node.
const Level = 21

// MinLevel is the lowest level at which a node serves. Below it, a node only applies the log, so code
// outside apply need not ask for these levels. MinRelease is the first release that has MinLevel.
const (
	MinLevel   = 20
	MinRelease = "0.7.0"
)

// firstLevel is the level of a state that was never raised.
const firstLevel = 1

const settingLevel = "cluster.level"

// Layered is implemented by a command body with several layouts. Layout returns the lowest layout,
// from 1, that can express the body's value.
type Layered interface{ Layout() uint8 }

func layoutOf(body any) uint8 {
	if b, ok := body.(Layered); ok {
		return b.Layout()
	}
	return 1
}

// Level returns the level of the state.
func (e *Engine) Level() int { return int(e.machine.level.Load()) }

// RaiseLevel raises the state's feature level. The caller must have checked that every node
// supports it: a node that does not stops at this command.
func (e *Engine) RaiseLevel(ctx context.Context, level int) error {
	return e.Decide(ctx, kindRaiseLevel, raiseLevel{level})
}

// SetLaggards sets the function that describes the nodes which prevent raising the level, such as
// "n2 runs 0.1.0". Its result goes into the hint of a refusal.
func (e *Engine) SetLaggards(f func(ctx context.Context) string) { e.laggards.Store(&f) }

// checkLevel returns an error if an older release in the cluster could not apply the command.
func (e *Engine) checkLevel(ctx context.Context, k *Command, layout uint8) error {
	if k.level(layout) <= e.Level() {
		return nil
	}

	hint := "upgrade all nodes"
	if f := e.laggards.Load(); f != nil {
		if who := (*f)(ctx); who != "" {
			hint += ": " + who
		}
	}

	return &Error{Op: "write", Kind: KindUnavailable, Hint: hint,
		Err: fmt.Errorf("this needs feature level %d, the cluster has %d",
			k.level(layout), e.Level())}
}

// LevelRaised is emitted once for each level that the state reaches.
type LevelRaised struct {
	Level int
	From  int // the level before the command, which may pass several
}

type raiseLevel struct {
	Level int `cbor:"1,keyasint"`
}

// applyRaiseLevel raises the level one step at a time, and emits [LevelRaised] for each. A level that
// this release does not know is a fault and not a refusal, because newer nodes apply the command.
func applyRaiseLevel(t *Tx, b raiseLevel) (any, error) {
	if b.Level > Level {
		return nil,
			fmt.Errorf("the cluster has feature level %d, this release knows %d; upgrade this node",
				b.Level, Level)
	}

	from := t.Level
	for t.Level < b.Level {
		t.Level++
		if err := Emit(t, LevelRaised{Level: t.Level, From: from}); err != nil {
			return nil, err
		}
	}

	return applySetSetting(t, setSetting{settingLevel, []byte(strconv.Itoa(t.Level))})
}

// readLevel returns the state's level, or an error if this release does not support it.
func readLevel(c *Conn) (level int, err error) {
	level = firstLevel
	_, err = c.Row("SELECT value FROM setting WHERE name = ?", func(st *sqlite.Stmt) {
		level, err = strconv.Atoi(string(ColumnBytes(st, 0)))
	}, settingLevel)
	if err == nil && level > Level {
		err = fmt.Errorf(
			"the state has feature level %d, this release knows %d; run the newer release",
			level, Level)
	}
	return level, err
}
