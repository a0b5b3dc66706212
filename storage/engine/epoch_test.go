package engine_test

import (
	"testing"
	"time"

	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

func TestIDsTellTheirCommandAcrossEpochs(t *testing.T) {
	f := storagetest.NewFixture(t)
	commands := map[int64]uint64{}
	for _, name := range []string{"ann", "bob", "cat"} {
		id := f.AddAccount(name + "@example.org").ID
		commands[id-id%engine.IDsPerCommand] = f.Machine().Applied()
		f.Clock.Advance(time.Minute)
		f.NewEpoch()
	}

	f.Must(f.Engine().Read(t.Context(), func(c *engine.Conn) error {
		for id, index := range commands {
			if got, err := engine.IndexOf(c, id+1); err != nil || got != int64(index) {
				t.Errorf("the ID %d is of the command %d, %v; want %d", id+1, got, err, index)
			}
			if got, err := engine.FirstIDOf(c, index); err != nil || got != id {
				t.Errorf("the command %d has the ID %d, %v; want %d", index, got, err, id)
			}
		}
		return nil
	}))
}
