package engine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestVerifyAndBackupDoNotBlockWrites changes databases while a verification, and then a backup,
// is paused before the first of them.
func TestVerifyAndBackupDoNotBlockWrites(t *testing.T) {
	readers := map[string]func(f *storagetest.Fixture) (engine.Checksum, error){
		"verify": func(f *storagetest.Fixture) (engine.Checksum, error) {
			v, err := f.Verify(context.Background(), nil)
			if len(v.Problems) > 0 {
				err = fmt.Errorf("problems: %v", v.Problems)
			}
			return v.Checksum, err
		},
		"backup": func(f *storagetest.Fixture) (engine.Checksum, error) {
			state, err := f.Machine().StreamWhole(context.Background(), nil)
			if err != nil {
				return engine.Checksum{}, err
			}

			var stream bytes.Buffer
			_, err = state.WriteTo(&stream)
			copied := storagetest.NewFixture(t)
			if err := errors.Join(err, state.Close(),
				copied.Machine().Restore(&stream)); err != nil {
				return engine.Checksum{}, err
			}
			return copied.Checksum(context.Background())
		},
	}

	for name, read := range readers {
		t.Run(name, func(t *testing.T) {
			var armed atomic.Bool
			var once sync.Once
			reached := make(chan struct{})
			release := make(chan struct{})

			f := storagetest.NewFixture(t, func(c *storage.Config) {
				c.Failpoint = func(site string) error {
					if site == "storage.database.read" && armed.Load() {
						once.Do(func() { close(reached); <-release })
					}
					return nil
				}
			})

			alice := f.AddAccount("alice@example.org")
			for i := range 5 {
				name := fmt.Sprintf("d%d", i)
				_, err := f.CreateDatabase(context.Background(), name, alice.Address, 0)
				f.Must(err)
				f.MustSQL(alice, name, "CREATE TABLE t (a); INSERT INTO t VALUES (1)")
			}

			before, err := f.Checksum(context.Background())
			f.Must(err)
			armed.Store(true)

			found := make(chan engine.Checksum)
			go func() {
				sum, err := read(f)
				if err != nil {
					t.Error(err)
				}
				found <- sum
			}()

			<-reached
			for i := range 3 {
				f.MustSQL(alice, fmt.Sprintf("d%d", i), "INSERT INTO t VALUES (2)")
			}

			f.Must(f.DropDatabase(context.Background(), "d3"))
			f.Clock.Advance(2 * storage.DropKeeps)
			f.Must(f.Housekeep(context.Background())) // removes its file
			f.MustDeliver(storagetest.RawMessage(1, 1000), alice)
			close(release)

			if (<-found).Sum != before.Sum {
				t.Error("what was read is not the state as it was when reading began")
			}
			if after := f.Sound(); after.Sum == before.Sum {
				t.Error("nothing was changed")
			}
		})
	}
}
