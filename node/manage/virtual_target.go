package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/machine"
	"trivet/internal/mail/virtual"
	"trivet/storage/directory"
)

var errNoLoginDomain = errors.New("write the full address, or name the domain with 'trivet policy set login-domain DOMAIN'")

func (v *virtualImport) loginDomain() string { return string(v.Effective().LoginDomain) }

// setTargets takes the targets as they are written. A first one of the form @domain means the same user there.
func (e *virtualEntry) setTargets(local string, written []string) {
	e.Targets = slices.Clone(written)
	if strings.HasPrefix(written[0], "@") {
		e.Targets[0] = local + written[0]
	}
}

// dropComment leaves out the words from a # on, as in "sales: bob # was ann", and says so.
func (e *virtualEntry) dropComment(w *virtual.Entry) {
	if i := slices.IndexFunc(w.Targets, func(word string) bool { return word[0] == '#' }); i >= 0 {
		e.dead = append(e.dead, fmt.Sprintf("%.80q is left out as a comment, though Postfix takes the words after a # for targets; "+
			"move it to a line of its own", strings.Join(w.Targets[i:], " ")))
		w.Targets = w.Targets[:i]
	}
}

// setSenders takes the rule of a closed address, if there is one.
func (e *virtualEntry) setSenders(written string) error {
	switch {
	case written == "":
		return nil
	case e.Kind != "alias" && e.Kind != "forward":
		return errors.New("only an alias or an account can be closed to strangers; take out the word senders=")
	}
	return e.senders.UnmarshalText([]byte(written))
}

// checkTargets replaces the written targets by the addresses that they mean here. It leaves out those that cannot get
// mail, and fails if that leaves none. It also fails for one whose meaning is unknown: that may be an account's own copy.
func (v *virtualImport) checkTargets(ctx context.Context, e *virtualEntry) error {
	living := []string{}
	for _, written := range e.Targets {
		addresses, err := v.meaning(ctx, e, written)
		if errors.Is(err, errNoLoginDomain) {
			return err
		}
		if err != nil {
			e.dead = append(e.dead, err.Error())
		}
		living = append(living, addresses...)
	}

	e.Targets = slices.Compact(slices.Sorted(slices.Values(living)))
	switch {
	case len(living) == 0:
		return errors.New(strings.Join(e.dead, "; "))
	case e.Kind == "alias" && slices.Contains(living, e.Name):
		return errors.New("it leads to its own mailbox, but there is no such account; import the accounts first")
	}
	return nil
}

// meaning returns the addresses for a target, or says why it gets no mail.
func (v *virtualImport) meaning(ctx context.Context, e *virtualEntry, written string) ([]string, error) {
	if strings.IndexAny(written, `|/"`) == 0 || strings.HasPrefix(written, ":include:") {
		e.piped = true
		return nil, fmt.Errorf("the target %.80q is no address, and mail cannot go to programs or files", written)
	}

	written = strings.TrimPrefix(written, `\`)
	local, domain, _ := strings.Cut(strings.ToLower(written), "@")
	_, hosted := v.domains[domain]
	switch {
	case strings.Contains(local, "#") && strings.HasPrefix(domain, "autoreply."):
		return nil, fmt.Errorf("the target %.80q is PostfixAdmin's automatic reply; see 'trivet vacation'", written)
	case !hosted && machine.IsLocalToPostfix(domain, v.Hostname()):
		return v.unixUser(ctx, e, written, local)
	}
	return v.holder(ctx, e, written)
}

// unixUser returns the addresses for a name on the old server's machine. As with sendmail, the administrators get the
// mail for root.
func (v *virtualImport) unixUser(ctx context.Context, e *virtualEntry, written, name string) ([]string, error) {
	if v.loginDomain() == "" {
		return nil, fmt.Errorf("the target %.80q is a user of the old machine; %w", written, errNoLoginDomain)
	}

	addresses, err := v.holder(ctx, e, name+"@"+v.loginDomain())
	if name == "root" && (err != nil || e.Kind == "alias" && addresses[0] == e.Name) {
		return v.Store.People.Administrators(ctx)
	}
	return addresses, err
}

// holder returns a remote address, or the account, alias or group that a local one stands for. It makes an alias of
// the table first.
func (v *virtualImport) holder(ctx context.Context, e *virtualEntry, written string) ([]string, error) {
	address, err := directory.NewRecipient(written)
	if err != nil {
		return nil, err
	}
	if _, hosted := v.domains[textutil.DomainOf(address)]; !hosted {
		return []string{address}, nil
	}

	for _, spelling := range v.spellings(address) {
		if alias := v.waiting[spelling]; alias != nil {
			v.take(ctx, alias)
		}
		if spelling == e.Name || v.accounts[spelling].ID != 0 || v.groups[spelling] || v.aliases[spelling] != nil {
			return []string{spelling}, nil
		}
	}
	return nil, fmt.Errorf("its target %s is no account, alias or group here; create that before the import, or add it afterwards", address)
}

// spellings returns the addresses for which one may stand, in the order of the resolver: bob+news@alias.example may be
// bob+news@example.org, bob@alias.example or bob@example.org.
func (v *virtualImport) spellings(address string) (all []string) {
	domain := v.domains[textutil.DomainOf(address)]
	local := strings.TrimSuffix(address, "@"+domain.Name)

	names := []string{local}
	if base, _, cut := strings.Cut(local, domain.Delimiter); cut && domain.Delimiter != "" {
		names = append(names, base)
	}

	for _, name := range names {
		all = append(all, name+"@"+domain.Name)
		if domain.AliasOf != "" {
			all = append(all, name+"@"+domain.AliasOf)
		}
	}
	return all
}
