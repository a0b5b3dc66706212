package manage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/textutil"
	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/state"
	"trivet/internal/feature/imported"
	mailpart "trivet/internal/mail/part"
	"trivet/internal/mail/virtual"
	"trivet/node/control"
	"trivet/node/internal/operator"
	"trivet/node/journal"
	"trivet/storage"
)

// ImportAliases is `alias import`.
var ImportAliases = control.Spec[AliasImport, AliasesImported]{Name: "alias.import", Args: "FILE", Long: true,
	Summary: "Create aliases, forwards, catch-alls and alias domains from Postfix's virtual table or /etc/aliases"}

// The request and the result of [ImportAliases].
type (
	AliasImport struct {
		File    []byte `json:"file" cli:"file" help:"the table as text"`
		Charset string `json:"charset" help:"for a file that is not UTF-8: such as windows-1252"`
		DryRun  bool   `json:"dry_run" help:"only show what would change"`
	}
	AliasesImported struct {
		DryRun    bool            `json:"dry_run"`
		Changes   []AddressChange `json:"changes"`
		Unchanged int             `json:"unchanged"`
		Problems  []string        `json:"problems" help:"the line and the reason of each entry that was not imported, or not wholly"`

		Incomplete int `json:"incomplete,omitempty" help:"the problems whose entries were imported without some targets"`
	}
	AddressChange struct {
		Line    int      `json:"line"`
		Kind    string   `json:"kind" help:"domain, alias-domain, alias, group, forward, closed-account or catch-all"`
		Name    string   `json:"name"`
		Targets []string `json:"targets"`
	}
)

// virtualEntry is an entry of the table, with canonical names.
type virtualEntry struct {
	AddressChange
	problem error
	changes bool
	dead    []string             // why each target that is left out cannot get mail
	piped   bool                 // a program or a file is among those
	senders storage.GroupSenders // unless anyone, the alias is made as a group
}

// virtualImport takes a table over. Its maps follow the changes, so a dry run decides as a real one does.
type virtualImport struct {
	*Directory
	dryRun bool

	domains  map[string]storage.Domain
	accounts map[string]storage.Account
	groups   map[string]bool
	aliases  map[string][]string
	forwards map[string]storage.Forward
	waiting  map[string]*virtualEntry // the aliases that are still to be made
}

// importAliases takes over each entry that it can, and names the others. It replaces nothing that was chosen here.
func (d *Directory) importAliases(ctx context.Context, in AliasImport) (AliasesImported, error) {
	const op = "import the table"
	written, err := virtual.Read(bytes.NewReader(in.File), in.Charset)
	if err != nil && !errors.Is(err, textfile.ErrBinary) {
		return AliasesImported{}, control.Invalid(op, "%v", err)
	}
	if err != nil || len(written) == 0 {
		return AliasesImported{}, control.Invalid(op, "%v; give the text file, not its .db", cmp.Or(err, errors.New("it has no entries")))
	}

	v := &virtualImport{Directory: d, dryRun: in.DryRun}
	if err := v.load(ctx); err != nil {
		return AliasesImported{}, err
	}

	entries := v.classify(written)
	for _, kind := range []string{"domain", "alias-domain", "alias", "forward", "closed-account", "catch-all"} { // targets before their users
		for _, e := range entries {
			if e.Kind == kind {
				v.take(ctx, e)
			}
		}
	}

	out := AliasesImported{DryRun: in.DryRun, Changes: []AddressChange{}, Problems: []string{}}
	for _, e := range entries {
		out.add(e)
	}
	return out, ctx.Err()
}

func (out *AliasesImported) add(e *virtualEntry) {
	name := func(problem any) {
		out.Problems = append(out.Problems, fmt.Sprintf("line %d: %.80s: %v", e.Line, e.Name, problem))
	}

	switch {
	case e.problem != nil:
		name(e.problem)
		return
	case e.changes:
		change := e.AddressChange
		if e.senders != storage.SendersAnyone {
			change.Kind = "group"
		}
		out.Changes = append(out.Changes, change)
	default:
		out.Unchanged++
	}

	if e.dead != nil {
		out.Incomplete++
		name(strings.Join(e.dead, "; ") + "; its other targets get the mail")
	}
}

func (v *virtualImport) load(ctx context.Context) error {
	domains, domainsErr := v.Store.Domains(ctx)
	accounts, accountsErr := v.Store.Accounts(ctx)
	groups, groupsErr := v.Store.Groups(ctx)
	aliases, aliasesErr := v.Store.Aliases(ctx)
	forwards, forwardsErr := v.Store.Forwards(ctx)

	v.domains = indexBy(domains, func(d storage.Domain) (string, storage.Domain) { return d.Name, d })
	v.accounts = indexBy(accounts, func(a storage.Account) (string, storage.Account) { return a.Address, a })
	v.groups = indexBy(groups, func(g storage.Group) (string, bool) { return g.Address, true })
	v.aliases = indexBy(aliases, func(a storage.Alias) (string, []string) { return a.Address, a.Targets })
	v.forwards = indexBy(forwards, func(f storage.Forward) (string, storage.Forward) { return f.Address, f })
	return cmp.Or(domainsErr, accountsErr, groupsErr, aliasesErr, forwardsErr)
}

func indexBy[T, V any](all []T, entry func(T) (string, V)) map[string]V {
	index := make(map[string]V, len(all))
	for _, item := range all {
		key, value := entry(item)
		index[key] = value
	}
	return index
}

// classify says what each entry is here.
func (v *virtualImport) classify(written []virtual.Entry) (entries []*virtualEntry) {
	v.waiting = map[string]*virtualEntry{}
	first := map[string]int{}
	for _, w := range written {
		e := &virtualEntry{AddressChange: AddressChange{Line: w.Line, Name: w.Key, Targets: []string{}}}
		entries = append(entries, e)

		e.dropComment(&w)
		if e.problem = v.read(e, w); e.problem == nil {
			e.problem = e.setSenders(w.Senders)
		}
		if e.problem == nil && first[e.Name] != 0 {
			e.problem = fmt.Errorf("line %d has it too, and Postfix uses only that one", first[e.Name])
		}
		if e.problem != nil {
			continue
		}

		first[e.Name] = e.Line
		switch {
		case e.Kind == "alias":
			v.waiting[e.Name] = e
		case e.senders != storage.SendersAnyone: // a fault in the account's forward must not leave it open
			e.senders = storage.SendersAnyone
			entries = append(entries, &virtualEntry{AddressChange: AddressChange{e.Line, "closed-account", e.Name, []string{}}})
		}
	}
	return entries
}

func (v *virtualImport) read(e *virtualEntry, w virtual.Entry) error {
	local, domain, isAddress := strings.Cut(w.Key, "@")
	switch {
	case strings.HasPrefix(w.Key, "/"):
		return errors.New("regular expressions cannot be imported; list the addresses, or use a catch-all")
	case len(w.Targets) == 0:
		return errors.New("it has no target")
	case !isAddress && !w.Colon && strings.Contains(w.Key, ".") && !slices.ContainsFunc(w.Targets, isAddressLike):
		return e.setDomain("domain", "", w.Key)
	case !isAddress && v.loginDomain() == "":
		return fmt.Errorf("it has no domain; %w", errNoLoginDomain)
	case !isAddress:
		w.Key += "@" + v.loginDomain()
	case local == "" && strings.HasPrefix(w.Targets[0], "@") && len(w.Targets) == 1:
		target, err := storage.CanonicalDomain(w.Targets[0][1:])
		e.Targets = []string{target}
		return cmp.Or(e.setDomain("alias-domain", "@", domain), err)
	case local == "":
		e.setTargets("", w.Targets)
		return e.setDomain("catch-all", "@", domain)
	}

	address, err := newAddress(w.Key)
	if err != nil {
		return err
	}
	e.Kind, e.Name = "alias", address
	if v.accounts[address].ID != 0 {
		e.Kind = "forward"
	}
	e.setTargets(local, w.Targets)
	return nil
}

func isAddressLike(word string) bool { return strings.Contains(word, "@") }

// newAddress checks an address as a person has written it, and returns its canonical form.
func newAddress(written string) (string, error) {
	address, err := storage.WrittenAddress(written)
	if err != nil {
		return "", err
	}

	local, domain, err := storage.CanonicalAddress(address)
	return local + "@" + domain, err
}

func (e *virtualEntry) setDomain(kind, prefix, written string) error {
	domain, err := storage.CanonicalDomain(written)
	if err == nil {
		e.Kind, e.Name = kind, prefix+domain
	}
	return err
}

// take makes the change of an entry, once.
func (v *virtualImport) take(ctx context.Context, e *virtualEntry) {
	if e.problem != nil || e.Kind == "alias" && v.waiting[e.Name] != e {
		return
	}
	delete(v.waiting, e.Name)

	write, err := v.plan(ctx, e)
	if err == nil && write != nil && !v.dryRun {
		err = write()
		journal.New(v.Replica).NoteChange(journal.Actor(ctx), ImportAliases.Name, e.Name, err)
	}

	e.problem, e.changes = err, write != nil
	if err == nil && write != nil {
		v.remember(e)
	}
}

// plan returns the write that an entry needs, or nil if it is already so.
func (v *virtualImport) plan(ctx context.Context, e *virtualEntry) (write func() error, _ error) {
	name := textutil.DomainOf(e.Name)
	domain, hosted := v.domains[name]

	switch {
	case e.Kind == "domain" && hosted:
		return nil, nil
	case e.Kind == "domain":
		return func() error { _, err := v.addDomain(ctx, control.Named{Name: name}); return err }, nil
	case e.Kind == "alias-domain":
		return v.planAliasDomain(ctx, name, e.Targets[0])
	case e.Kind == "closed-account":
		return v.planClosing(ctx, e)
	case !hosted:
		return nil, fmt.Errorf("%s is not hosted here; add it with 'trivet domain add %[1]s'", name)
	}

	if err := v.checkTargets(ctx, e); err != nil {
		return nil, err
	}
	switch {
	case e.senders != storage.SendersAnyone:
		return v.planGroup(ctx, e)
	case e.Kind == "alias":
		return v.planAlias(ctx, e)
	case e.Kind == "forward":
		return v.planForward(ctx, e)
	}
	return v.planCatchAll(ctx, domain, e)
}

func sameAddresses(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func (v *virtualImport) planAliasDomain(ctx context.Context, name, target string) (func() error, error) {
	domain, hosted := v.domains[name]
	switch _, known := v.domains[target]; {
	case !known || target == name:
		return nil, fmt.Errorf("an alias domain must lead to another domain that is hosted here; see 'trivet domain add %s'", target)
	case domain.AliasOf == target:
		return nil, nil
	case domain.AliasOf != "":
		return nil, fmt.Errorf("it is an alias of %s here; change that with 'trivet domain set %s --alias-of %s'", domain.AliasOf, name, target)
	}

	return func() error {
		if !hosted { // without postmaster@ and abuse@ of its own, which would not follow the target's
			if _, err := v.Store.CreateDomain(ctx, name); err != nil {
				return err
			}
		}
		_, err := v.setDomain(ctx, DomainChange{Name: name, AliasOf: &target})
		return cmp.Or(err, v.zones.EnsureDKIMKey(ctx, name))
	}, nil
}

func (v *virtualImport) planAlias(ctx context.Context, e *virtualEntry) (func() error, error) {
	switch now := v.aliases[e.Name]; {
	case v.groups[e.Name]:
		return nil, errors.New("it is a group here; see 'trivet group set'")
	case len(e.Targets) > storage.MaxAliasTargets:
		return nil, fmt.Errorf("an alias has at most %d targets; use 'trivet group add'", storage.MaxAliasTargets)
	case now == nil:
	case sameAddresses(now, e.Targets):
		return nil, nil
	case v.isDefault(e.Name, now):
		return v.once(ctx, now[0], e, "alias set", func() error { _, err := v.Store.SetAlias(ctx, e.Name, e.Targets); return err })
	default:
		return nil, fmt.Errorf("it leads to %s here; change that with 'trivet alias set'", strings.Join(now, ", "))
	}

	return func() error { _, err := v.Store.CreateAlias(ctx, e.Name, e.Targets); return err }, nil
}

// planGroup keeps an alias closed that the old server refused to strangers.
func (v *virtualImport) planGroup(ctx context.Context, e *virtualEntry) (func() error, error) {
	if v.aliases[e.Name] != nil {
		return nil, errors.New("it is closed to strangers, but an open alias here; run 'trivet alias remove', and import the table again")
	}
	if !v.groups[e.Name] {
		g := storage.Group{Address: e.Name, Owner: "postmaster@" + textutil.DomainOf(e.Name), Senders: e.senders, Members: e.Targets}
		return func() error { return v.Store.CreateGroup(ctx, g) }, nil
	}

	g, err := v.Store.Group(ctx, e.Name)
	switch {
	case err != nil:
		return nil, err
	case g.Senders == storage.SendersAnyone:
		return nil, errors.New("it is closed to strangers, but an open group here; change that with 'trivet group set --senders'")
	case sameAddresses(g.Members, e.Targets):
		return nil, nil
	}
	return nil, fmt.Errorf("it has the members %s here; change that with 'trivet group set'", strings.Join(g.Members, ", "))
}

// once guards a write whose undoing leaves no trace, as the removal of a forward does. The record of the account that
// it concerns tells whether an import has made it before.
func (v *virtualImport) once(ctx context.Context, address string, e *virtualEntry, command string, write func() error) (func() error, error) {
	record, account := v.Store.Imported, v.accounts[address].ID
	if account == 0 || !record.Records() {
		return write, nil
	}

	digest := imported.Sum([]byte(e.Kind + "\x00" + e.Name))
	answers, err := record.Ask(ctx, account, []imported.Question{{Digest: digest}})
	switch {
	case err != nil:
		return nil, err
	case answers[0].Recorded > 0:
		return nil, fmt.Errorf("it was imported before, and undone here; to have it again, use 'trivet %s'", command)
	}

	return func() error {
		if err := write(); err != nil {
			return err
		}
		return record.Record(ctx, account, []imported.Item{{Digest: digest, Copies: 1}})
	}, nil
}

// planClosing keeps an account closed that the old server refused to strangers.
func (v *virtualImport) planClosing(ctx context.Context, e *virtualEntry) (func() error, error) {
	rule := state.Rule{Scope: e.Name, Sender: state.Strangers, Action: state.Reject}
	if rules, err := v.Store.Corrections.Rules(ctx, e.Name); err != nil || rules[rule.Sender].Action == rule.Action {
		return nil, err
	}

	lists := correction.Service{Store: v.Store, Now: v.Now}
	return v.once(ctx, e.Name, e, "spam sender reject", func() error { _, err := lists.Set(ctx, rule); return err })
}

// isDefault reports whether an alias is a postmaster@ or abuse@ that still leads to an administrator.
func (v *virtualImport) isDefault(alias string, targets []string) bool {
	return len(targets) == 1 && v.accounts[targets[0]].Admin && slices.Contains(operator.Addresses(textutil.DomainOf(alias)), alias)
}

func (v *virtualImport) planForward(ctx context.Context, e *virtualEntry) (func() error, error) {
	f := storage.Forward{Address: e.Name, Keep: e.piped || slices.Contains(e.Targets, e.Name),
		Targets: slices.DeleteFunc(slices.Clone(e.Targets), func(target string) bool { return target == e.Name })}

	switch now, forwarded := v.forwards[e.Name]; {
	case !forwarded && len(f.Targets) == 0, forwarded && now.Keep == f.Keep && sameAddresses(now.Targets, f.Targets):
		return nil, nil
	case forwarded:
		return nil, fmt.Errorf("it is forwarded to %s here; change that with 'trivet forward add'", strings.Join(now.Targets, ", "))
	case len(f.Targets) > storage.MaxForwards:
		return nil, fmt.Errorf("mail can be forwarded to at most %d addresses; forward it to a group", storage.MaxForwards)
	}

	switch suspended, err := mailpart.SuspendedForward(ctx, v.Store, v.accounts[e.Name].ID); {
	case err != nil:
		return nil, err
	case suspended != "":
		return nil, errors.New("a lockout has switched its forward off; set it with 'trivet forward add'")
	}
	return v.once(ctx, e.Name, e, "forward add", func() error { return mailpart.SetForward(ctx, v.Store, f) })
}

func (v *virtualImport) planCatchAll(ctx context.Context, domain storage.Domain, e *virtualEntry) (func() error, error) {
	targets := e.Targets
	switch {
	case len(targets) > 1:
		return nil, errors.New("a catch-all has one target; make an alias for these addresses, and name that")
	case domain.CatchAll == targets[0]:
		return nil, nil
	case domain.CatchAll != "":
		return nil, fmt.Errorf("the catch-all is %s here; change that with 'trivet domain set %s --catch-all'", domain.CatchAll, domain.Name)
	}

	return v.once(ctx, v.accountBehind(targets[0]), e, "domain set --catch-all", func() error {
		_, err := v.setDomain(ctx, DomainChange{Name: domain.Name, CatchAll: &targets[0]})
		return err
	})
}

// accountBehind returns the first account among the targets of an alias, or else the address itself.
func (v *virtualImport) accountBehind(address string) string {
	for _, target := range v.aliases[address] {
		if v.accounts[target].ID != 0 {
			return target
		}
	}
	return address
}

// remember records what later entries may lead to.
func (v *virtualImport) remember(e *virtualEntry) {
	switch name := textutil.DomainOf(e.Name); e.Kind {
	case "domain", "alias-domain":
		if _, hosted := v.domains[name]; !hosted {
			v.domains[name] = storage.Domain{Name: name}
		}
		if domain := v.domains[name]; e.Kind == "alias-domain" {
			domain.AliasOf = e.Targets[0]
			v.domains[name] = domain
		}
	case "alias":
		v.aliases[e.Name] = e.Targets
	}
}
