package part

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/mail"
	"trivet/rule"
	"trivet/storage"
)

// savedRule is a rule with the folders that it files into, by ID.
type savedRule struct {
	Rule    rule.Rule
	Folders map[int64]string
}

// listRules lists all rules: thieves also file replies away, so that the owner does not see them.
func listRules(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	rules, err := s.Rules(ctx, a.ID)
	folders, foldersErr := s.Mailboxes(ctx, a.ID)
	for i, r := range rules {
		saved := savedRule{r, map[int64]string{}}
		var actions, targets []string
		for _, action := range r.Then {
			actions = append(actions, strings.TrimSpace(string(action.Do)+" "+action.Value))
			if action.Do == rule.Forward {
				targets = append(targets, action.Value)
			}
			saved.Folders[action.Mailbox] = findFolder(folders, action.Mailbox, "").Name
		}
		items = append(items, feature.Item{Name: cmp.Or(r.Name, "#"+strconv.Itoa(i+1)),
			Detail: strings.Join(actions, ", "), Content: behaviour(r), Value: saved,
			Forwards: len(targets) > 0, Targets: targets, Suspended: r.Disabled})
	}
	return items, cmp.Or(err, foldersErr)
}

func suspendRule(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	rules, err := s.Rules(ctx, a.ID)
	if err != nil {
		return err
	}

	for i, r := range rules {
		rules[i].Disabled = r.Disabled || behaviour(r) == item.Content
	}
	return s.SetRules(ctx, a.ID, rules)
}

func removeRule(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	rules, err := s.Rules(ctx, a.ID)
	if err != nil {
		return err
	}

	name := item.Value.(savedRule).Rule.Name
	rules = slices.DeleteFunc(rules, func(r rule.Rule) bool { return r.Name == name && behaviour(r) == item.Content })
	return s.SetRules(ctx, a.ID, rules)
}

// behaviour returns a text that is equal for rules that do the same.
func behaviour(r rule.Rule) string { return fmt.Sprint(r.If, r.Then) }

// findFolder returns the folder with an ID, or else with a name, or else the zero folder.
func findFolder(all []storage.Mailbox, id int64, name string) (found storage.Mailbox) {
	for _, folder := range all {
		if folder.ID == id {
			return folder
		}
		if folder.Name == name {
			found = folder
		}
	}
	return found
}

func restoreRule(ctx context.Context, m feature.Missing) (string, error) {
	var saved savedRule
	rules, err := m.Store.Rules(ctx, m.Account.ID)
	folders, foldersErr := m.Store.Mailboxes(ctx, m.Account.ID)
	if err := cmp.Or(err, foldersErr, m.Decode(&saved)); err != nil {
		return "", err
	}
	r := saved.Rule
	for i, action := range r.Then {
		r.Then[i].Value = cmp.Or(m.Renamed[action.Value], action.Value)
		r.Then[i].Mailbox = findFolder(folders, action.Mailbox, saved.Folders[action.Mailbox]).ID
		if action.Mailbox != 0 && r.Then[i].Mailbox == 0 {
			return "", feature.Omission("its folder no longer exists; --missing restores that")
		}
	}
	if slices.ContainsFunc(rules, func(present rule.Rule) bool { return behaviour(present) == behaviour(r) }) {
		return "", nil
	}
	r.Disabled = true
	return "restored as the last rule, disabled", m.Store.SetRules(ctx, m.Account.ID, append(rules, r))
}

// PrefQuotaNotice is set while a user has been told that the mailbox is nearly full.
const PrefQuotaNotice = "mail.quota-notice"

// statePreferences are no choices of the user, so a restore neither names nor restores them.
var statePreferences = []string{"mail.returned", "mail.dismissed", prefSuspended, PrefQuotaNotice,
	mail.TeamworkPreference, mail.ScheduledPreference}

func listPreferences(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Preferences(ctx, a.ID)
	for _, state := range statePreferences {
		delete(all, state)
	}

	for _, name := range slices.Sorted(maps.Keys(all)) {
		items = append(items, feature.Item{Name: name, Content: all[name], Value: all[name]})
	}
	return items, err
}

// errForeign keeps one person's signature, logo and language out of another's mail.
const errForeign = feature.Omission("it is personal, and this is another account")

func restorePreference(ctx context.Context, m feature.Missing, value string) error {
	switch {
	case m.Foreign:
		return errForeign
	case strings.HasPrefix(m.Name, "mail.image"):
		return feature.Omission("it would load remote images; allow them again in the webmail")
	}
	return m.Store.SetPreference(ctx, m.Account.ID, m.Name, value)
}

func listSnippets(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	items, err := feature.Select("SELECT name, kind FROM snippet WHERE account_id = ?")(ctx, s, a)
	for i, item := range items {
		p, readErr := s.Snippet(ctx, a.ID, item.Detail, item.Name)
		items[i] = feature.Item{Name: p.Kind + ": " + p.Name, Content: p.Subject + p.HTML, Value: p}
		err = cmp.Or(err, readErr)
	}
	return items, err
}

func restoreSnippet(ctx context.Context, m feature.Missing, p storage.Snippet) error {
	if m.Foreign {
		return errForeign
	}
	p.Account = m.Account.ID
	p.Name = strings.TrimPrefix(m.Name, p.Kind+": ") // with current addresses
	return m.Store.SetSnippet(ctx, p)
}
