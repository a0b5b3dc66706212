package engine

import (
	"context"
	"fmt"
	"strconv"

	"zombiezen.com/go/sqlite"
)

// Level is the feature level of this release: a number that grows with what a release can apply.
// The state has a level of its own, from 1. It is raised by a command once every node has a release
// that knows it, and until then nothing is proposed that an older release would not understand. So
// releases whose levels are neighbours run side by side.
//
// Rules for whoever changes apply, held by TestLevels:
//   - A new kind of command is declared with the newest level.
//   - A kind whose body means more than it did has another layout (see [Layered]), declared with
//     the newest level, too.
//   - What an old kind does besides, to new tables, it does only if tx.level says so: on older
//     releases it would not be done.
//   - A step of the schema only adds tables, columns with a constant default and indexes. What has
//     to be worked out from the rows that are there is done in a trigger on [LevelRaised], at the
//     same command on every node.
const Level = 8

// firstLevel is that of a state which was never raised.
const firstLevel = 1

const settingLevel = "cluster.level"

// Layered is a body that has more than one layout; Layout returns the lowest that says all that
// this one does, from 1.
type Layered interface{ Layout() uint8 }

func layoutOf(body any) uint8 {
	if b, ok := body.(Layered); ok {
		return b.Layout()
	}
	return 1
}

// Level returns the level of the state.
func (e *Engine) Level() int { return int(e.machine.level.Load()) }

// RaiseLevel makes level that of the state. Whoever calls it has made sure that every node knows
// it; one that does not stops where it meets this.
func (e *Engine) RaiseLevel(ctx context.Context, level int) error {
	return e.Decide(ctx, kindRaiseLevel, raiseLevel{level})
}

// SetLaggards says who is asked which nodes keep the level from being raised. The answer goes into
// the hint of a refusal: "n2 runs 0.1.0".
func (e *Engine) SetLaggards(f func(ctx context.Context) string) { e.laggards.Store(&f) }

// Allows reports whether all nodes understand a layout of a kind of command.
func (e *Engine) Allows(k *Command, layout uint8) bool { return k.level(layout) <= e.Level() }

// allowed refuses what an older release in the cluster would not understand.
func (e *Engine) allowed(ctx context.Context, k *Command, layout uint8) error {
	if e.Allows(k, layout) {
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

// LevelRaised is emitted for each level that the state comes to.
type LevelRaised struct{ Level int }

type raiseLevel struct {
	Level int `cbor:"1,keyasint"`
}

func applyRaiseLevel(t *Tx, b raiseLevel) (any, error) {
	if b.Level > Level {
		return nil,
			fmt.Errorf("the cluster has feature level %d, this release knows %d; upgrade this node",
				b.Level, Level)
	}
	for t.Level < b.Level {
		t.Level++
		if err := Emit(t, LevelRaised{t.Level}); err != nil {
			return nil, err
		}
	}
	return applySetSetting(t, setSetting{settingLevel, []byte(strconv.Itoa(t.Level))})
}

// readLevel reads the level of the state, and refuses one that this release does not know.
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
