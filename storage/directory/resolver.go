package directory

import (
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// resolver expands an address to its destinations. It visits each address once, so loops end.
type resolver struct {
	c    *engine.Conn
	seen map[string]finding
	out  Recipient

	// ownersOnly leaves out forwards and the members of groups. Such a search runs in apply, so its
	// results must stay those of earlier releases.
	ownersOnly bool
	noCatchAll bool
	closed     []string // the groups that refuse the message
	stranded   []string // the accounts that keep a copy, whatever their forward says
	// expanded holds the accounts that are members of each group that sends a copy of its own.
	expanded map[string][]int64

	entry string // the first account, alias or group that the address resolves through
	// members holds the direct members of the groups seen so far. It is nil outside a group, and behind a
	// member's forward.
	members  map[string]bool
	forwards []forwarding // not followed yet
}

// finding says where a visited address is.
type finding uint8

const (
	foundHere finding = iota + 1
	foundElsewhere
	foundOnSharingServer
	foundNowhere
	foundClosed
)

// visit is an address that is being resolved.
type visit struct {
	address string
	step    int // index in the route
	depth   int
	owns    bool // the owner of address also owns the address that the search began with
	// member marks a group's member, or another spelling of it. A catch-all must not get the mail for a
	// mistyped one. The targets of a member's alias or forward are resolved as usual.
	member bool
	behind string // see [route.Step]
}

type forwarding struct {
	from    visit
	targets []string
}

// expand adds all destinations of an address.
func (r *resolver) expand(address string) error {
	if _, err := r.follow(visit{address: address, owns: true}); err != nil {
		return err
	}
	return r.followForwards()
}

// followForwards comes last, so that an account which is reached both by an alias and by a forward
// counts as an owner.
func (r *resolver) followForwards() error {
	for ; len(r.forwards) > 0; r.forwards = r.forwards[1:] {
		if err := r.forwardToItself(r.forwards[0]); err != nil {
			return err
		}
		if err := r.passToAll(r.forwards[0].from, r.forwards[0].targets); err != nil {
			return err
		}
	}
	return nil
}

// exhausted reports whether a search for an owner, which runs in apply, has reached its limits.
// Resolving for delivery is not limited.
func (r *resolver) exhausted(depth int) bool {
	return depth > MaxAliasDepth || len(r.out.Accounts)+len(r.out.Remote) >= MaxAliasAccounts
}

// follow adds the destinations of an address, apart from forwards, and reports whether it exists.
func (r *resolver) follow(v visit) (found bool, err error) {
	address := v.address
	if earlier := r.seen[address]; earlier != 0 || r.ownersOnly && r.exhausted(v.depth) {
		return earlier != foundNowhere || r.ownersOnly, nil
	}
	r.seen[address] = foundHere
	v.step = len(r.out.Route)
	r.out.Route = append(r.out.Route, route.Step{Address: address, Behind: v.behind})
	for _, kind := range [...]func(visit) (bool, error){r.account, r.closedMask, r.alias, r.group} {
		if found, err = kind(v); found || err != nil {
			r.entry = address // the outermost call sets it last
			return found, err
		}
	}
	if found, err = r.domain(v); !found {
		r.seen[address] = foundNowhere
	}
	return found, err
}

// passTo follows a target of an address, and reports whether the target exists.
func (r *resolver) passTo(from visit, target string) (bool, error) {
	found, err := r.follow(visit{address: target, depth: from.depth + 1, owns: from.owns, member: from.member,
		behind: from.behind})
	step := &r.out.Route[from.step]
	switch r.seen[target] {
	case foundHere:
		step.Next = append(step.Next, target)
	case foundOnSharingServer:
		step.Colleagues = append(step.Colleagues, target)
		fallthrough
	case foundElsewhere:
		step.Leaves = true
		step.Remote = append(step.Remote, target)
	case foundClosed:
		step.Closed = append(step.Closed, target)
	}
	return found, err
}

func (r *resolver) passToAll(from visit, targets []string) error {
	for _, target := range targets {
		found, err := r.passTo(from, target)
		if err != nil {
			return err
		}
		if !found && !slices.Contains(r.out.Missing, target) {
			r.out.Missing = append(r.out.Missing, target)
		}
	}
	return nil
}

func (r *resolver) account(v visit) (bool, error) {
	var a Account
	found, err := r.c.Row("SELECT "+accountColumns+" FROM account WHERE address = ?",
		func(st *sqlite.Stmt) { a = scanAccount(st) }, v.address)
	if err != nil || !found || a.Service { // service accounts receive no mail
		return found, err
	}
	if v.owns {
		r.out.Owners = append(r.out.Owners, a.ID)
	}
	step := &r.out.Route[v.step]
	step.Kind = route.Account
	step.Account = a.ID
	step.Disabled = a.Disabled
	step.Keeps = true
	v.owns = false
	v.member = false
	v.behind = a.Address
	_, err = r.c.Row("SELECT keep, targets, local_only FROM forward WHERE account_id = ?", func(st *sqlite.Stmt) {
		step.Keeps = st.ColumnBool(0) || slices.Contains(r.stranded, a.Address)
		step.LocalOnly = st.ColumnBool(2)
		r.forwards = append(r.forwards, forwarding{v, strings.Fields(st.ColumnText(1))})
	}, a.ID)
	if err != nil {
		return true, err
	}
	if step.Keeps {
		r.out.Accounts = append(r.out.Accounts, a)
	}

	away, err := r.c.Row("SELECT 1 FROM vacation WHERE account_id = ? AND enabled", nil, a.ID)
	if away {
		r.out.Away = append(r.out.Away, a.ID)
	}
	return true, err
}

func (r *resolver) alias(v visit) (bool, error) {
	targets, err := r.c.Texts(`SELECT t.target FROM alias a JOIN alias_target t ON t.alias_id = a.id
		WHERE a.address = ? ORDER BY t.target`, v.address)
	if err != nil || len(targets) == 0 {
		return false, err
	}
	r.out.Route[v.step].Kind = route.Alias
	r.out.Route[v.step].List = true
	v.member = false
	return true, r.passToAll(v, targets)
}

func uniqueTexts(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// domain applies the domain's policy to an address without an account, alias or group.
func (r *resolver) domain(v visit) (bool, error) {
	var p domainPolicy
	hosted, err := r.c.Row(`SELECT ifnull(p.alias_of, ''), ifnull(p.delimiter, '`+
		DefaultDelimiter+`'), ifnull(p.catch_all, '')
		FROM domain d LEFT JOIN domain_policy p ON p.domain_id = d.id WHERE d.name = ?`,
		func(st *sqlite.Stmt) {
			p.AliasOf, p.Delimiter, p.CatchAll = st.ColumnText(0), st.ColumnText(1),
				st.ColumnText(2)
		}, DomainOf(v.address))
	if err != nil {
		return false, err
	}
	if !hosted {
		return r.remote(v, foundElsewhere), nil
	}

	switch elsewhere, err := r.isElsewhere(v.address); {
	case err != nil:
		return false, err
	case elsewhere:
		r.out.Shared = v.address
		return r.remote(v, foundOnSharingServer), nil
	}

	switch owner, err := r.requestedOwner(v.address, p); {
	case err != nil:
		return false, err
	case owner != "":
		r.out.Route[v.step].Kind = route.Request
		v.owns = false
		return r.passTo(v, owner)
	}

	if v.member {
		p.CatchAll = ""
	}

	candidates, err := r.candidates(v.address, p)
	if err != nil {
		return false, err
	}
	for i, candidate := range candidates {
		if found, err := r.passTo(v, candidate); found || err != nil {
			r.out.Route[v.step].Kind = route.Spelling
			if i == len(candidates)-1 && candidate == p.CatchAll {
				r.out.Route[v.step].Kind = route.CatchAll
			}
			return found, err
		}
	}
	return false, nil
}

// remote adds an address of another mail system, and reports whether a hosted one has led to it.
func (r *resolver) remote(v visit, where finding) bool {
	r.out.Route = r.out.Route[:v.step]
	if v.depth == 0 {
		return false
	}
	r.seen[v.address] = where
	r.out.Remote = append(r.out.Remote, v.address)
	return true
}

// candidates returns the addresses that may stand for one without an entry, the best first.
func (r *resolver) candidates(address string, p domainPolicy) (all []string, _ error) {
	local := address[:strings.LastIndexByte(address, '@')]
	if p.AliasOf != "" {
		all = append(all, local+"@"+p.AliasOf)
	}
	if base, _, ok := cutDetail(local, p.Delimiter); ok {
		all = append(all, base+"@"+DomainOf(address))
	}
	// In an alias domain, a subaddress goes where its base goes, unless the target domain has an entry
	// for all of it. Otherwise a namesake or the catch-all there would get it.
	if len(all) == 2 && !r.ownersOnly {
		exact, err := r.c.Row(`SELECT 1 FROM account WHERE address = ?1 UNION ALL
			SELECT 1 FROM alias WHERE address = ?1 UNION ALL SELECT 1 FROM mail_group WHERE address = ?1`,
			nil, all[0])
		if err != nil {
			return nil, err
		}
		if !exact {
			slices.Reverse(all)
		}
	}
	if p.CatchAll != "" && !r.noCatchAll {
		all = append(all, p.CatchAll)
	}
	return all, nil
}

// cutDetail splits a local part at its first delimiter.
func cutDetail(local, delimiter string) (base, detail string, ok bool) {
	if delimiter == "" {
		return local, "", false
	}
	base, detail, ok = strings.Cut(local, delimiter)
	return base, detail, ok && base != ""
}
