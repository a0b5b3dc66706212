// Package policy combines the rules for users that the cluster stores with those that a node sets itself.
// [config.Settings.Policies] lists them.
package policy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"

	"trivet/node/config"
	"trivet/storage"
)

const (
	// Setting names the replicated setting that has the cluster's [Values].
	Setting = "cluster.policies"
	// NodeSetting, followed by a node's ID, names the setting with that node's own [Values].
	NodeSetting = "cluster.policies."
)

// Values has the policies that are set, by name.
type Values = map[string]string

// Canonical checks a value, and returns it in its usual spelling. An empty value stands for the default.
func Canonical(name, value string) (string, error) {
	s := config.Default()
	named := func(k config.Key) bool { return k.Name == name }

	switch i := slices.IndexFunc(s.Policies(), named); {
	case i < 0 && slices.ContainsFunc(s.Keys(), named):
		return "", errors.New("this is a setting of each node; put it into node.toml, and restart the node")
	case i < 0:
		return "", errors.New("there is no such policy; see 'trivet policy list'")
	case value == "":
		return "", nil
	default:
		parsed := s.Policies()[i].Value
		err := cmp.Or(parsed.Set(value), s.Check())
		return parsed.String(), err
	}
}

// Cache has a node's effective settings. Its zero value is ready, and safe for concurrent use.
type Cache struct{ last atomic.Value }

type snapshot struct {
	generation uint64
	settings   config.Settings
}

// Effective returns a node's settings, with the cluster's value for each policy that they do not set. While
// the state is unreadable, the last result stays.
func (c *Cache) Effective(store *storage.Store, local *config.Settings) *config.Settings {
	generation := store.ChoiceGeneration() // follows all replicated settings
	last, known := c.last.Load().(*snapshot)
	if known && last.generation == generation {
		return &last.settings
	}

	shared, err := Load(context.Background(), store, Setting)
	switch {
	case err == nil:
		last = &snapshot{generation, combine(*local, shared)}
		c.last.Store(last)
	case !known:
		return local
	}
	return &last.settings
}

func combine(s config.Settings, shared Values) config.Settings {
	own, _ := s.CutPolicies()
	for _, k := range s.Policies() {
		if shared[k.Name] != "" && own[k.Name] == "" {
			_ = k.Value.Set(shared[k.Name]) // it was checked when it was stored
		}
	}
	return s
}

// Load returns the values in a replicated setting, which may be missing.
func Load(ctx context.Context, store *storage.Store, setting string) (Values, error) {
	values := Values{}
	text, err := store.Setting(ctx, setting)
	if storage.KindOf(err) == storage.KindNotFound {
		return values, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &values)
	}
	return values, err
}
