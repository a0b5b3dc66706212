package engine_test

import (
	"errors"
	"testing"

	"trivet/internal/storage/precondition"
	"trivet/storage/engine"
)

func TestWritePrecondition(t *testing.T) {
	var commands engine.Commands
	applied := 0
	declare := func(kind uint16, topics ...engine.Topic) *engine.Command {
		return engine.Declare(&commands, kind, func(*engine.Tx, int) (any, error) {
			applied++
			return nil, nil
		}).Since(1).Changing(topics...)
	}
	set := declare(60000, "notes")
	rename := declare(60001, "notes")
	deliver := declare(60002)
	e := engine.New(engine.Config{Dir: t.TempDir()})
	e.Register(engine.Part{Commands: commands})
	if err := e.Open(); err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	e.Attach(engine.NewInstantLog(e.Machine()))

	for _, c := range []struct {
		name         string
		between, own *engine.Command
		want         error
		applied      int
	}{
		{"the same kind", deliver, deliver, precondition.ErrOutdated, 1},
		{"the same topic", rename, set, precondition.ErrOutdated, 1},
		{"unrelated", deliver, set, nil, 3},
	} {
		applied = 0
		ctx, read := precondition.With(t.Context(), e.Machine().Applied())
		if err := e.Decide(t.Context(), c.between, 0); err != nil {
			t.Fatal(err)
		}

		for range 2 {
			if err := e.Decide(ctx, c.own, 0); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", c.name, err, c.want)
			}
		}

		if outdated := read.End(); applied != c.applied || outdated != (c.want != nil) {
			t.Errorf("%s: %d commands applied, outdated: %t, want %d, %t", c.name, applied, outdated, c.applied, c.want != nil)
		}
	}
}
