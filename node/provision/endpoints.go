package provision

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

// The roles of tokens. None includes another.
const (
	roleRead     = "read"
	roleAccounts = "accounts"
	roleRemove   = "remove" // accounts, with their mail
	roleAliases  = "aliases"
	roleDomains  = "domains"
)

var roles = []string{roleRead, roleAccounts, roleRemove, roleAliases, roleDomains}

var endpoints = []endpoint{
	list(manage.ListAccounts),
	list(manage.ListAliases),
	list(manage.ListDomains),
	expose(manage.ShowAccount, roleRead, named),
	expose(manage.SetAccount, roleAccounts,
		func(in manage.AccountRequest) []string { return []string{in.Address} }),
	expose(manage.ImportAccounts, roleAccounts, imported),
	expose(manage.RenameAccount, roleAccounts, renamed),
	expose(manage.RemoveAccount, roleRemove, named),
	expose(manage.AddAlias, roleAliases, aliased),
	expose(manage.SetAlias, roleAliases, aliased),
	expose(manage.RemoveAlias, roleAliases, named),
	expose(manage.AddDomain, roleDomains, named),
	expose(manage.RenameDomain, roleDomains, renamed),
	expose(manage.RemoveDomain, roleDomains, named),
}

func named(in control.Named) []string        { return []string{in.Name} }
func aliased(in manage.AliasChange) []string { return []string{in.Address} }
func renamed(in manage.Rename) []string      { return []string{in.Name, in.To} }

func imported(in manage.ImportRequest) (names []string) {
	all, _ := in.Accounts() // the operation reports the same error
	for _, w := range all {
		names = append(names, w.Addresses()...)
	}
	return names
}

type endpoint struct {
	name, args, summary, role string
	in, out                   reflect.Type
	// subjects returns the addresses and domains that a request concerns.
	subjects func(body []byte) ([]string, error)
	list     bool // a paged list: the input is a [manage.Within], and the query chooses a page
}

const prefix = "/api/v1/admin/"

func (e endpoint) path() string { return prefix + strings.ReplaceAll(e.name, ".", "/") }

func expose[In, Out any](s control.Spec[In, Out], role string, about func(In) []string) endpoint {
	return endpoint{name: s.Name, args: s.Args, summary: s.Summary, role: role,
		in: reflect.TypeFor[In](), out: reflect.TypeFor[Out](),
		subjects: func(body []byte) ([]string, error) {
			var in In
			decoder := json.NewDecoder(bytes.NewReader(body))
			decoder.DisallowUnknownFields()
			if err := decoder.Decode(&in); err != nil {
				return nil, control.Invalid("read the request", "%w", err)
			}
			return about(in), nil
		}}
}

func list[T any](s control.Spec[manage.Within, []T]) endpoint {
	e := expose(s, roleRead, func(in manage.Within) []string { return in.Domains })
	e.list = true
	return e
}

// domainOf returns the canonical domain of an address or a domain, or "" if it is invalid.
func domainOf(name string) string {
	domain, _ := storage.CanonicalDomain(strings.TrimSpace(textutil.DomainOf(name)))
	return domain
}
