package dispatch

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"trivet/internal/storage/precondition"
)

func TestEditFailsAfterItsLastRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(nil, func() uint64 { return 1 })
		err := d.Edit(t.Context(), func(ctx context.Context) error {
			_ = precondition.Write(ctx, func(index uint64) error {
				if index == 0 {
					t.Error("an attempt has written without a condition")
				}
				return precondition.ErrOutdated
			})
			return nil // an ignored refusal is no success
		})

		if !errors.Is(err, ErrContended) {
			t.Errorf("got %v, want %v", err, ErrContended)
		}
	})
}
