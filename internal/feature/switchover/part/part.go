// Package part declares the comparison of addresses that ends a switch from another mail server.
package part

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/virtual"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// Check is `switch check`.
var Check = control.Spec[Request, Comparison]{Name: "switch.check", Args: "FILE", Long: true,
	Summary: "Compare who got the mail of each address on the old server with who gets it here"}

// The request and the result of [Check].
type (
	Request struct {
		File    []byte `json:"file" cli:"file" help:"the file 'recipients' that the script has collected"`
		Charset string `json:"charset" help:"for a file that is not UTF-8: such as windows-1252"`
	}
	Comparison struct {
		Addresses []Address `json:"addresses"`
		OnlyHere  []Entry   `json:"only_here" help:"what the old server does not have"`
	}
	Address struct {
		Address string   `json:"address" help:"@DOMAIN stands for its unknown addresses"`
		Before  []string `json:"before"`
		Now     []string `json:"now"`
		Same    bool     `json:"same"`

		SendersBefore storage.GroupSenders `json:"senders_before" help:"who could write to it: anyone, local, members or listed"`
		SendersNow    storage.GroupSenders `json:"senders_now"`
	}
	Entry struct {
		Kind string `json:"kind" help:"account, alias or group"`
		Name string `json:"name"`
	}
)

// root stands in the file for root's Unix mailbox, whose mail the administrators get here.
const root = "root"

type checker struct{ store *storage.Store }

// Feature declares the comparison.
func Feature(store *storage.Store) feature.Part {
	return feature.Part{
		Name:       "switch",
		Operations: Check.Bind(checker{store}.check),
		Reads:      []string{Check.Name},
		None:       feature.Pages | feature.Findings | feature.Jobs,
	}
}

func (c checker) check(ctx context.Context, in Request) (out Comparison, _ error) {
	entries, err := virtual.Read(bytes.NewReader(in.File), in.Charset)
	if err = cmp.Or(err, checkForm(entries)); err != nil {
		return out, control.Invalid("compare the addresses", "%v; give the file 'recipients' that the script has collected", err)
	}
	administrators, err := c.store.People.Administrators(ctx)
	if err != nil {
		return out, err
	}

	old := map[string]bool{}
	for _, e := range entries {
		a, err := c.compare(ctx, e, administrators)
		if err != nil {
			return out, err
		}

		out.Addresses = append(out.Addresses, a)
		old[a.Address] = true
	}

	out.OnlyHere, err = c.onlyHere(ctx, old, administrators)
	return out, err
}

func (c checker) compare(ctx context.Context, e virtual.Entry, administrators []string) (a Address, err error) {
	a = Address{Address: canonical(e.Key), Before: canonicalSet(e.Targets)}
	if err := a.SendersBefore.UnmarshalText([]byte(cmp.Or(e.Senders, "anyone"))); err != nil {
		return a, err
	}

	to, err := c.resolve(ctx, a.Address)
	if err != nil {
		return a, err
	}
	a.Now = recipients(to)
	if a.SendersNow, err = c.senders(ctx, to); err != nil {
		return a, err
	}

	if a.SendersBefore == storage.SendersListed && len(a.Now) == 0 { // it is still refused
		a.Same = true
		return a, nil
	}
	a.Same, err = c.haveSameRecipients(ctx, a, administrators)
	a.Same = a.Same && hasSameSenders(a)
	return a, err
}

// hasSameSenders reports whether an open address is still open, and a closed one no less closed.
func hasSameSenders(a Address) bool {
	return a.SendersNow == a.SendersBefore || a.SendersBefore != storage.SendersAnyone && a.SendersNow > a.SendersBefore
}

// senders returns the widest rule under which somebody gets the mail for an address.
func (c checker) senders(ctx context.Context, to storage.Recipient) (storage.GroupSenders, error) {
	senders := storage.SendersAnyone
	switch closed, err := c.store.Corrections.Closed(ctx, to.Route); {
	case err != nil:
		return senders, err
	case closed:
		senders = storage.SendersDomain
	}

	for ; len(to.Groups) > 0; senders++ {
		var closed []string
		for _, g := range to.Groups {
			if g.Senders > senders {
				closed = append(closed, g.Address)
			}
		}
		if closed == nil {
			return senders, nil
		}

		left, err := c.store.ResolveAvoiding(ctx, to.Route[0].Address, closed)
		if err != nil || len(recipients(left)) > 0 {
			return senders, err
		}
	}
	return senders, nil
}

func checkForm(entries []virtual.Entry) error {
	lacksDomain := func(e virtual.Entry) bool { return !strings.Contains(e.Key, "@") || !e.Colon }
	if len(entries) == 0 || slices.ContainsFunc(entries, lacksDomain) {
		return errors.New("the file is no list of 'ADDRESS: RECIPIENTS'")
	}
	return nil
}

// canonical returns an address in the form in which it is stored, and any other word as it is.
func canonical(word string) string {
	if address, err := directory.CanonicalRecipient(word); err == nil {
		return address
	}
	return word
}

func canonicalSet(words []string) []string {
	set := []string{}
	for _, word := range words {
		set = append(set, canonical(word))
	}

	slices.Sort(set)
	return slices.Compact(set)
}

// resolve resolves an address, or the unknown addresses of @DOMAIN.
func (c checker) resolve(ctx context.Context, address string) (storage.Recipient, error) {
	if strings.HasPrefix(address, "@") {
		address = rand.Text() + address
	}
	return reach.Resolve(ctx, c.store, address)
}

// recipients returns the mailboxes and remote addresses that get the mail.
func recipients(to storage.Recipient) []string {
	accounts, all := to.Destinations()
	for _, a := range accounts {
		all = append(all, a.Address)
	}
	return canonicalSet(all)
}

func (c checker) haveSameRecipients(ctx context.Context, a Address, administrators []string) (bool, error) {
	if !slices.Contains(a.Before, root) {
		return slices.Equal(a.Before, a.Now), nil
	}

	wanted := slices.DeleteFunc(slices.Clone(a.Before), func(name string) bool { return name == root })
	for _, administrator := range administrators {
		reached, err := c.resolve(ctx, administrator)
		if err != nil {
			return false, err
		}
		wanted = append(wanted, recipients(reached)...)
	}
	return slices.Equal(canonicalSet(wanted), a.Now), nil
}

// onlyHere lists the addresses that the old server lacks. It leaves out what the set-up has made: the
// administrators, and postmaster@ and abuse@.
func (c checker) onlyHere(ctx context.Context, old map[string]bool, administrators []string) ([]Entry, error) {
	accounts, accountsErr := c.store.Accounts(ctx)
	aliases, aliasesErr := c.store.Aliases(ctx)
	groups, groupsErr := c.store.Groups(ctx)
	if err := cmp.Or(accountsErr, aliasesErr, groupsErr); err != nil {
		return nil, err
	}

	all := []Entry{}
	for _, a := range accounts {
		if !a.Service && !slices.Contains(administrators, a.Address) {
			all = append(all, Entry{"account", a.Address})
		}
	}
	for _, a := range aliases {
		if !strings.HasPrefix(a.Address, "postmaster@") && !strings.HasPrefix(a.Address, "abuse@") {
			all = append(all, Entry{"alias", a.Address})
		}
	}
	for _, g := range groups {
		all = append(all, Entry{"group", g.Address})
	}
	return slices.DeleteFunc(all, func(e Entry) bool { return old[e.Name] }), nil
}
