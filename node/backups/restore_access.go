package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"trivet/imap/migrate"
	"trivet/storage"
)

// A new folder joins the shares of its whole account. So a restore would open a folder that was withheld.

// liveFolder is a folder of the running node.
type liveFolder struct {
	storage.Mailbox
	Access migrate.Access `json:",omitempty"`
}

func (l liveFolder) is(b storage.Mailbox) bool { return l.ID == b.ID && l.Created.Equal(b.Created) }

func folderNamed(name string) func(liveFolder) bool {
	return func(l liveFolder) bool { return l.Name == name }
}

func (s *Scheduler) listFolders(ctx context.Context, in folderRequest) (all []liveFolder, _ error) {
	boxes, err := s.Store.Mailboxes(ctx, in.Account)
	for _, b := range boxes {
		access, err := accessTo(ctx, s.Store, b)
		if err != nil {
			return nil, err
		}
		all = append(all, liveFolder{b, access})
	}
	return all, err
}

func (p *Part) liveFolders(ctx context.Context, a storage.Account) (all []liveFolder, _ error) {
	if a.ID == 0 {
		return nil, nil
	}
	err := p.ask(ctx, "backup.folders", folderRequest{a.ID}, &all)
	return all, err
}

func accessTo(ctx context.Context, s *storage.Store, b storage.Mailbox) (migrate.Access, error) {
	grants, err := s.Grants(ctx, b.ID)
	access := migrate.Access{}
	for _, g := range grants {
		access[g.Identifier] = g.Rights
	}
	return access, err
}

// today returns the access of the backup under the addresses that the same people have now.
func (m *people) today(then migrate.Access) migrate.Access {
	access := migrate.Access{storage.Anyone: then[storage.Anyone]}
	for id, a := range m.now {
		if rights := then[m.then[id].Address]; rights != "" {
			access[a.Address] = rights
		}
	}
	return access
}

// limitAccess limits each folder to what it gave in the backup, and to what it gives now in the account of its owner.
func (p *Part) limitAccess(ctx context.Context, e *excerpt, s *stateMail, old storage.Account) error {
	owner := e.people.now[old.ID]
	own, err := p.liveFolders(ctx, owner)
	if err != nil {
		return err
	}

	for _, f := range s.folders {
		then, err := accessTo(ctx, e.store, f.Mailbox)
		if err != nil {
			return err
		}
		then[old.Address] = storage.RightsAll
		s.limits[f.Name] = []migrate.Access{e.people.today(then)}

		now, exists := find(own, func(l liveFolder) bool { return l.is(f.Mailbox) })
		if !exists {
			now, exists = find(own, folderNamed(f.Name))
		}
		if exists {
			access := migrate.Access{owner.Address: storage.RightsAll}
			maps.Copy(access, now.Access)
			s.limits[f.Name] = append(s.limits[f.Name], access)
		}
	}
	return nil
}

// keepRights leaves the rights of existing folders as they are. If one only has the name of a folder in the backup,
// and gives more, the missing messages go below parent instead. It returns a note for each such folder.
func (s *stateMail) keepRights(live []liveFolder, parent string) (notes []string) {
	limits := map[string][]migrate.Access{}
	for name, l := range s.limits {
		if !slices.ContainsFunc(live, folderNamed(name)) {
			limits[name] = l
		}
	}

	for _, f := range s.folders {
		l, exists := find(live, folderNamed(f.target))
		if exists && !l.is(f.Mailbox) && len(f.items) > 0 && len(l.Access.Beyond(s.limits[f.Name])) > 0 {
			f.target = parent + storage.Delimiter + f.Name
			limits[f.target] = s.limits[f.Name]
			notes = append(notes, fmt.Sprintf("the missing messages of %q are in %q, because %q is shared more widely than they were",
				f.Name, f.target, l.Name))
		}
	}

	s.limits = limits
	return notes
}

// followRenames moves the limits to the names under which the folders are imported.
func (s *stateMail) followRenames() {
	limits := maps.Clone(s.limits)
	for _, f := range s.folders {
		if f.target != f.Name {
			limits[f.target] = slices.Concat(limits[f.target], s.limits[f.Name])
		}
	}
	s.limits = limits
}

// Limits implements [migrate.Limited].
func (s *stateMail) Limits(mailbox string) []migrate.Access { return s.limits[mailbox] }
