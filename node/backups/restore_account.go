package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/groupware"
	"trivet/imap/migrate"
	"trivet/node/calendars"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/storage"
	"trivet/storage/collection"
)

// RestoredAccount reports what was restored for an account.
type RestoredAccount struct {
	migrate.Imported
	Objects int    `json:"objects,omitempty"` // events, tasks and cards
	Account string `json:"account"`           // current address of the account that received them
}

// RestoreAccount imports the account's backed-up mail, and adds the events, tasks, cards and settings
// that the account lacks; Notes lists each setting that it leaves out. It overwrites nothing.
func (p *Part) RestoreAccount(ctx context.Context) (result RestoredAccount, err error) {
	result.Imported = migrate.Imported{Mailboxes: []migrate.Count{}, Skipped: []string{}, Notes: []string{}}
	err = p.withState(ctx, func(ctx context.Context, e *excerpt) error {
		if err := p.reviveAccount(ctx, e.people); err != nil {
			return err
		}
		old, now, err := e.people.pair(ctx, p.Account, p.To)
		if err != nil {
			return err
		}
		collections, err := p.chooseCollections(ctx, e.store, old)
		if err == nil && (p.Folder != "" || p.wholeAccount()) {
			result.Imported, err = p.restoreMail(ctx, e, old, now)
		}
		if err != nil {
			return err
		}
		result.Account = now.Address
		if e.people.foreign && p.To == "" {
			result.Notes = append(result.Notes, "the backup is of another cluster, so the account was found by its address")
		}
		result.Objects, err = calendars.Restore(ctx, control.NewClient(p.Dir), e.store,
			storage.Account{ID: old.ID, Address: now.Address}, collections)
		if err != nil || !p.wholeAccount() && p.Folder == "" {
			return err
		}
		notes, err := p.restoreSettings(ctx, e, old, now)
		result.Notes = append(result.Notes, notes...)
		return err
	})
	result.Notes = append(result.Notes, p.Notes...)
	return result, err
}

func (p *Part) wholeAccount() bool { return p.Folder+p.Calendar+p.AddressBook == "" }

// chooseCollections returns the calendars, task lists and address books to restore.
func (p *Part) chooseCollections(
	ctx context.Context, backup *storage.Store, a storage.Account,
) (chosen []groupware.Collection, _ error) {
	all, err := backup.Collections.List(ctx, a.ID)
	if err != nil || p.wholeAccount() {
		return all, err
	}
	for _, wanted := range []struct {
		name  string
		cards bool
	}{{p.Calendar, false}, {p.AddressBook, true}} {
		if wanted.name == "" {
			continue
		}
		named, err := collectionsNamed(wanted.name, slices.DeleteFunc(slices.Clone(all),
			func(c groupware.Collection) bool {
				return c.Owner != a.ID || (c.Kind == collection.Cards) != wanted.cards
			}))
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, named...)
	}
	return chosen, nil
}

func collectionsNamed(name string, all []groupware.Collection) (named []groupware.Collection, _ error) {
	var names []string
	for _, c := range all {
		names = append(names, cmp.Or(c.Name(), c.Slug))
		if strings.EqualFold(c.Name(), name) || c.Slug == name {
			named = append(named, c)
		}
	}
	if len(named) == 0 {
		return nil, notInBackup(fmt.Sprintf("%q among %q", name, names))
	}
	return named, nil
}

// restoreMail imports either the missing messages into their folders, or a copy of all messages
// below a parent folder.
func (p *Part) restoreMail(ctx context.Context, e *excerpt, old, now storage.Account) (r migrate.Imported, err error) {
	live, err := p.liveFolders(ctx, now)
	if err != nil {
		return r, err
	}
	source, err := readMail(ctx, e, old, live)
	if err == nil {
		err = p.limitAccess(ctx, e, source, old)
	}
	if err != nil {
		return r, err
	}

	in := transfer.MailImport{To: transfer.Account{Address: now.Address}}
	in.Into, in.Restore = p.Into, true
	if p.Missing || p.Folder != "" && p.Into == "" {
		// The comparison makes a repeat resume. A lasting journal would skip what is lost again.
		in.Journal = e.folder.Path("state/import.journal")
		err = source.keepMissing(ctx, live, p.liveHashes)
	} else if p.Into == "" {
		in.Into = e.copyName()
	}
	if err == nil && p.Folder != "" {
		err = source.keepFolder(p.Folder)
	}
	if err == nil { // bodies are stored compressed, so the size of the packs is also an upper bound
		err = e.disk.Check(e.disk.Dir, min(source.size(), e.packBytes()))
	}
	if err != nil {
		return r, err
	}

	var notes []string
	if in.Into == "" {
		notes = source.keepRights(live, e.copyName())
	} else {
		source.followRenames()
	}
	r, err = in.Run(ctx, p.Dir, source, p.Progress)
	r.Notes = append(r.Notes, notes...)
	source.countPresent(&r)
	return r, err
}

// copyName returns the name of the folder for copies of the state's mail.
func (e *excerpt) copyName() string {
	name := "Restored " + e.point.Time.Local().Format("2006-01-02 15.04")
	if e.replays() {
		name += e.point.Time.Format(".05")
	}
	return name
}
