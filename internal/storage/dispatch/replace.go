package dispatch

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"
)

var errReplaced = errors.New("the value was replaced meanwhile")

// Replace is like [Dispatcher.Edit] for a new value that takes slow or outside work, such as the test of
// a server. It repeats prepare only if the value that load returns has itself changed.
func Replace[Old, New any](
	ctx context.Context, d *Dispatcher,
	load func(context.Context) (Old, error), prepare func(Old) (New, error), store func(context.Context, New) error,
) error {
	for deadline := time.Now().Add(retryTime); time.Now().Before(deadline); {
		before, err := load(ctx)
		if err != nil {
			return err
		}
		value, err := prepare(before)
		if err != nil {
			return err
		}

		err = d.Edit(ctx, func(ctx context.Context) error {
			if now, err := load(ctx); err != nil || !reflect.DeepEqual(now, before) {
				return cmp.Or(err, errReplaced)
			}
			return store(ctx, value)
		})
		if !errors.Is(err, errReplaced) {
			return err
		}
	}
	return ErrContended
}
