package part

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"trivet/internal/feature"
	"trivet/node/health"
	"trivet/storage"
)

// Feature declares Sieve scripts.
func Feature(store *storage.Store, barrier func(context.Context) error) feature.Part {
	check := func(ctx context.Context) []health.Finding { return findings(ctx, store) }

	return feature.Part{
		Name:       "sieve",
		Operations: Operations(store, barrier),
		Reads:      []string{"sieve.get", "sieve.list", "sieve.test"},
		Changes:    []string{"sieve.activate", "sieve.deactivate", "sieve.put", "sieve.remove"},
		Data:       accountData,
		Findings:   []feature.Check{{Topic: health.Automation, Slow: true, Run: check}},
		None:       feature.Jobs,
	}
}

// findings warns of each script that does not compile or has two readings.
func findings(ctx context.Context, store *storage.Store) (all []health.Finding) {
	problems, err := store.Sieve.Problems(ctx)
	if err != nil {
		return []health.Finding{{Check: health.Say("sieve"), Status: health.Warn, Found: health.Say("sieve-problem", err)}}
	}

	for _, p := range problems {
		all = append(all, health.Finding{Check: health.Say("sieve-of", p.Address), Status: health.Warn,
			Found: health.Say("sieve-problem", p.Err), Advice: health.Say("sieve-problem-advice")})
	}
	return all
}

var accountData = feature.Declare(
	feature.Data{
		Kind:    "sieve-script",
		Tables:  "sieve_script",
		Lock:    reviewScript,
		Removal: feature.Undoable,
		List:    listScripts,
		Restore: restoreScript,
	},
	feature.Records("sieve_recipient sieve_mark"),
)

func listScripts(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Sieve.List(ctx, a.ID)
	for _, listed := range all {
		script, getErr := s.Sieve.Get(ctx, a.ID, listed.Name)
		items = append(items, feature.Item{Name: listed.Name, Content: script.Source, Value: script.Source})
		err = cmp.Or(err, getErr)
	}
	return items, err
}

// reviewScript lists the active Sieve script, with the addresses that the account's scripts send to.
func reviewScript(ctx context.Context, l *feature.Lockout, d feature.Data) error {
	scripts, listErr := l.Store.Sieve.List(ctx, l.Account.ID)
	recipients, err := l.Store.Sieve.Recipients(ctx, l.Account.ID)
	for _, s := range scripts {
		if s.Active {
			l.Found(d.Kind, s.Name, strings.Join(recipients, ", "))
		}
	}
	return cmp.Or(listErr, err)
}

// restoreScript activates nothing: the owner may have removed the script because it discards or
// redirects mail. If the name is taken, it appends the time of the backup.
func restoreScript(ctx context.Context, m feature.Missing) (string, error) {
	var source string
	if err := m.Decode(&source); err != nil {
		return "", err
	}
	name := m.Name
	if m.Taken {
		name = fmt.Sprintf("%.100s %s", name, m.AsOf)
	}
	if _, err := m.Store.Sieve.Get(ctx, m.Account.ID, name); err == nil || storage.KindOf(err) != storage.KindNotFound {
		return "", err // without an error, it was restored before
	}
	return fmt.Sprintf("the Sieve script %q was restored; it runs once it is activated", name),
		m.Store.Sieve.Restore(ctx, m.Account.ID, name, source)
}
