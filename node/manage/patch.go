package manage

import (
	"context"
	"encoding/json"

	"trivet/node/control"
	"trivet/storage"
)

// patching returns an operation that decodes the request over an address's current value before it
// calls set, so that absent keys keep their values.
func patching[T any](
	current func(ctx context.Context, address string) (T, error),
	set func(context.Context, T) (T, error),
) control.Operation {
	return control.Op(func(ctx context.Context, body json.RawMessage) (T, error) {
		value, err := current(ctx, control.SubjectOf(body))
		if err != nil {
			return value, err
		}
		if err := json.Unmarshal(body, &value); err != nil {
			return value,
				&storage.Error{Op: "read the request", Kind: storage.KindInvalid, Err: err}
		}
		return set(ctx, value)
	})
}
