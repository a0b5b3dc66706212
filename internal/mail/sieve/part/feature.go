package part

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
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
		Kind:   "sieve-script",
		Tables: "sieve_script",
		Views: []feature.View{{Section: feature.Delivery, List: listActive, Remove: deactivateScript,
			Forwarders: "SELECT account_id FROM sieve_script WHERE active"}},
		Lock:      suspendScript,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Fed:       listActive,
		List:      listScripts,
		Restore:   restoreScript,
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

// A script can compute its recipients, but it must spell out these commands.
var (
	sendingCommand = lazyregexp.New(`(?i)\b(redirect|notify)\b`)
	includeCommand = lazyregexp.New(`(?i)\binclude\b`)
)

// listActive lists the active Sieve script, with the addresses that the account's scripts send to.
func listActive(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	active, err := feature.Select("SELECT name FROM sieve_script WHERE account_id = ? AND active")(ctx, s, a)
	if err != nil || len(active) == 0 {
		return nil, err
	}

	all, listErr := listScripts(ctx, s, a)
	sends := func(script feature.Item) bool { return sendingCommand.MatchString(script.Content) }
	for _, script := range all {
		if script.Name == active[0].Name {
			active[0].Forwards = sends(script) || includeCommand.MatchString(script.Content) && slices.ContainsFunc(all, sends)
		}
	}

	recipients, err := s.Sieve.Recipients(ctx, a.ID)
	active[0].Detail, active[0].Targets = strings.Join(recipients, ", "), recipients
	return active, cmp.Or(listErr, err)
}

func suspendScript(ctx context.Context, l *feature.Lockout, d feature.Data) error {
	d.List = listActive
	return feature.Suspend(deactivateScript)(ctx, l, d)
}

func deactivateScript(ctx context.Context, s *storage.Store, a storage.Account, _ feature.Item) error {
	return s.Sieve.Activate(ctx, a.ID, "")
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
