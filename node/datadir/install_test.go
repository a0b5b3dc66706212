package datadir

import (
	"errors"
	"os"
	"testing"

	"trivet/node/config"
)

func TestInterruptedMoveIsFinished(t *testing.T) {
	names := []string{"cluster", "raft", "state", settingsName}

	for _, blocked := range names {
		dir := Dir(t.TempDir())
		err := dir.Install(config.Default(), func(partial Dir) error {
			obstacle := Dir(dir.Path(blocked + "/in the way"))
			return errors.Join(obstacle.Create(), WriteFile(dir.NewcomerFile(), nil),
				partial.Cluster().Create(), Dir(partial.Raft()).Create(), Dir(partial.Path("state")).Create())
		})
		if err == nil {
			t.Fatalf("the move did not stop at %s", blocked)
		}

		setUpAgain := func() error { return errors.New("the directory counts as empty") }
		if err := errors.Join(os.RemoveAll(dir.Path(blocked)), dir.IfEmpty(setUpAgain)); err != nil {
			t.Fatalf("after a stop at %s: %v", blocked, err)
		}

		entries, _ := os.ReadDir(string(dir))
		if len(entries) != len(names)+1 || dir.Has(completeName) || !dir.Has(blocked) {
			t.Errorf("after a stop at %s: got %v, want %v and the lock", blocked, entries, names)
		}
	}
}
