package directory

import (
	"cmp"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/route"
)

// group adds a group with its members' destinations. A group that is a member of another is flattened
// into it. One behind a member's forward is not, so that its rule for senders applies.
func (r *resolver) group(v visit) (bool, error) {
	var g Group
	found, err := r.c.Row("SELECT "+groupColumns+" FROM mail_group WHERE address = ?",
		func(st *sqlite.Stmt) { g = scanGroup(st) }, v.address)
	if err != nil || !found || r.ownersOnly {
		return found, err
	}
	if err := g.readAddresses(r.c); err != nil {
		return true, err
	}

	r.out.Route[v.step].Kind = route.Group
	r.out.Route[v.step].List = true
	switch _, done := r.expanded[g.Address]; {
	case r.members != nil:
		return true, r.passToMembers(v, g)
	case slices.Contains(r.closed, g.Address):
		r.seen[g.Address] = foundClosed
		r.out.Route = r.out.Route[:v.step]
	case done:
		r.out.Route = r.out.Route[:v.step]
	default:
		err = r.expandGroup(v, g)
	}

	if g.SendAs && v.owns {
		r.out.Owners = append(r.out.Owners, r.expanded[g.Address]...)
	}
	return true, err
}

// expandGroup adds a group with its destinations. They get its copy whatever else they get, so they are
// searched afresh.
func (r *resolver) expandGroup(v visit, g Group) error {
	members := map[string]bool{}
	all := resolver{c: r.c, seen: map[string]finding{v.address: foundHere}, members: members,
		closed: r.closed, stranded: r.stranded, expanded: r.expanded, out: Recipient{Route: r.out.Route}}
	if err := all.passToMembers(v, g); err != nil {
		return err
	}

	var ids []int64
	accounts, _ := all.out.Route[v.step:].Members()
	for _, step := range accounts {
		ids = append(ids, step.Account)
	}
	slices.Sort(ids)
	r.expanded[g.Address] = ids

	all.members = nil
	err := all.followForwards()
	g.Accounts = uniqueAccounts(all.out.Accounts)
	g.Remote = uniqueTexts(all.out.Remote)
	g.Missing = all.out.Missing
	for _, address := range g.Remote {
		if members[address] {
			g.Subscribed = append(g.Subscribed, address)
		}
	}

	r.out.Route = all.out.Route
	r.out.Groups = slices.Concat(r.out.Groups, []Group{g}, all.out.Groups)
	return err
}

func (r *resolver) passToMembers(v visit, g Group) error {
	v.owns = false
	v.member = true
	v.behind = ""

	for _, member := range g.Members {
		r.members[member] = true

		addresses, err := expandMember(r.c, member)
		if err != nil {
			return err
		}
		if err := r.passToAll(v, addresses); err != nil {
			return err
		}
	}
	return nil
}

func uniqueAccounts(list []Account) []Account {
	slices.SortFunc(list, func(a, b Account) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(list, func(a, b Account) bool { return a.ID == b.ID })
}

// requestedOwner returns the owner of the group that an address such as team+unsubscribe@ asks to join or
// to leave, or "".
func (r *resolver) requestedOwner(address string, p domainPolicy) (string, error) {
	base, detail, _ := cutDetail(address[:strings.LastIndexByte(address, '@')], p.Delimiter)
	if r.ownersOnly || detail != "subscribe" && detail != "unsubscribe" {
		return "", nil
	}

	entry, _, err := holderOf(r.c, address)
	if err != nil || !strings.HasPrefix(entry, base+"@") {
		return "", err
	}
	owners, err := r.c.Texts("SELECT owner FROM mail_group WHERE address = ?", entry)
	return cmp.Or(owners...), err
}
