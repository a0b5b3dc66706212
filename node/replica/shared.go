package replica

import (
	"context"
	"encoding/json"

	"trivet/auth"
	"trivet/storage"
)

// Secret returns a function that calls [SharedSecret] for name.
func (r *Replica) Secret(name string) func(context.Context) ([]byte, error) {
	return func(ctx context.Context) ([]byte, error) { return SharedSecret(ctx, r.Store, name) }
}

// SharedSecret returns the cluster-wide secret with the given name, and generates it on first use.
// Nodes that do so concurrently get the same secret.
func SharedSecret(ctx context.Context, store *storage.Store, name string) ([]byte, error) {
	secret, err := store.Setting(ctx, name)
	if storage.KindOf(err) != storage.KindNotFound || err == nil {
		return secret, err
	}
	if err := store.InitSetting(ctx, name, auth.NewSecret()); err != nil {
		return nil, err
	}
	return store.Setting(ctx, name)
}

// SaveSetting stores value as JSON in a replicated setting.
func (r *Replica) SaveSetting(ctx context.Context, name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return r.Store.SetSetting(ctx, name, text)
}

// LoadSetting reads what SaveSetting wrote; a missing setting leaves value as it is.
func (r *Replica) LoadSetting(ctx context.Context, name string, value any) error {
	text, err := r.Store.Setting(ctx, name)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}
